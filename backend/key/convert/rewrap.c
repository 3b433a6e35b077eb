/* Converts a key's seal from the old domain keys to the new ones, inside the token.
 *
 * Each conversion is proved in two steps. First, the unwrapped key is the sealed one: wrapping it
 * under the old domain gives the old seal again, byte for byte. Second, the new seal unwraps to an
 * equal key. The new seal then holds the same bytes as the old one, so the same tokens can open it.
 *
 * seal_conversion_check has already performed the first step. So the conversion itself usually just
 * makes the new seal, converts it back, and compares the result with the old seal.
 *
 * The first step needs other evidence for RSA-OAEP, which is randomised, and for a seal that
 * another vendor's token has encoded in a way that this token cannot reproduce. */
#include "backend/domain/domain_private.h"
#include "backend/key/convert/conversion_private.h"
#include "backend/key/format/rfc5649.h"
#include "backend/key/held.h"
#include "backend/key/transfer.h"
#include "backend/token/answer.h"
#include "common/messages/bytes.h"
#include <string.h>

/* The number of bytes that AES key wrap (RFC 5649) adds to a padded key, and the size of the length
 * prefix that seal_value puts before a value. */
#define WRAP_OVERHEAD 8
#define VALUE_OVERHEAD 8

/* The size in bytes of the longest secret that every tested token unwraps. */
#define COMMON_SECRET_MAX 256

#define REASON_UNWRAP "this token cannot unwrap it"
#define REASON_OTHER_PAIR REASON_UNWRAP "; another member's RSA pair may have sealed it"
#define REASON_NO_PAIR \
	"this token would append zeros to it without an RSA pair, which `cratond domain renew` " \
	"adds"
#define REASON_LENGTH "this token would append zeros to it, and has no way to keep its length"

/* The form in which a sealed secret is unwrapped. */
enum rewrap_form {
	/* A key with the object's class, type and uses. */
	FORM_KEY,

	/* A sensitive generic secret without uses, whose bytes the token does not interpret. */
	FORM_OPAQUE,
};

/* A sealed secret that has been unwrapped into the token. */
struct rewrap_key {
	enum rewrap_form form;
	CK_OBJECT_HANDLE handle;
};

static enum seal_kind get_kind(const struct seal_conversion *conversion)
{
	return (enum seal_kind)conversion->object->sealed->kind;
}

static uint64_t get_length(const struct seal_conversion *conversion)
{
	return object_number(conversion->object, CKA_VALUE_LEN, 0);
}

static enum rewrap_form get_form(const struct seal_conversion *conversion)
{
	if (get_kind(conversion) == SEAL_VALUE || object_class(conversion->object) == CKO_DATA)
		return FORM_OPAQUE;
	return FORM_KEY;
}

/* Returns true if the new domain has an RSA pair. During seal_conversion_check there is no new
 * domain yet, and it is assumed to get a pair if the old domain has one. */
static bool has_new_pair(const struct seal_conversion *conversion)
{
	if (conversion->new_domain)
		return domain_has_pair(conversion->new_domain);
	return domain_has_pair(conversion->old_domain);
}

/* ---- Unwrapping and wrapping */

/* Builds the template with which a seal is unwrapped in this `form`. The key is sensitive and can
 * be wrapped again, so a non-extractable key gets exactly the protection that it has in a running
 * node. */
static CK_RV build_template(const struct seal_conversion *conversion, struct domain *domain,
                            enum rewrap_form form, struct physical *out)
{
	struct plan_token token = seal_token(domain);
	if (form == FORM_KEY) {
		CK_RV rv = plan_opened_key(out, &token, conversion->object);
		physical_set_flag(out, CKA_SENSITIVE, true);
		physical_set_flag(out, CKA_EXTRACTABLE, true);
		return rv;
	}

	plan_opaque_key(out, &token, CKK_GENERIC_SECRET, get_kind(conversion));
	return CKR_OK;
}

/* Unwraps `part` in the form `key->form`. Any padding stays on the key, so that the new seal
 * contains the same bytes as the old one. */
static CK_RV unwrap_part(struct seal_conversion *conversion, struct domain *domain,
                         const Craton__Sealed *part, struct rewrap_key *key)
{
	struct physical template_ = { .count = 0 };
	CK_RV rv = build_template(conversion, domain, key->form, &template_);

	if (rv == CKR_OK && key->form == FORM_OPAQUE)
		rv = seal_unwrap(domain, conversion->session, part, &template_, &key->handle);
	else if (rv == CKR_OK)
		rv = seal_unwrap_sized(domain, conversion->session, part, get_length(conversion),
		                       &template_, &key->handle);

	rv = conversion_own_key(conversion, rv, &key->handle);
	return conversion_explain(conversion, rv, REASON_UNWRAP);
}

/* Unwraps the old seal a second time, and compares the result with `key`. This check is for seals
 * that wrapping `key` again cannot reproduce. */
static CK_RV confirm_unwrapped(struct seal_conversion *conversion, struct rewrap_key key)
{
	struct rewrap_key again = { .form = key.form };
	CK_RV rv = unwrap_part(conversion, conversion->old_domain, conversion->object->sealed,
	                       &again);
	return rv == CKR_OK ? evidence_compare_keys(conversion, key.handle, again.handle) : rv;
}

/* Wraps `key` under `domain` and appends the result to `out`. It then unwraps those bytes again, to
 * prove that they hold the same key. */
static CK_RV add_part(struct seal_conversion *conversion, struct domain *domain,
                      enum seal_format format, struct rewrap_key key, struct buf *out)
{
	size_t start = out->size;
	const struct seal_way way = { get_kind(conversion), format };
	CK_RV rv = seal_wrap(domain, conversion->session, way, key.handle, out);
	if (rv != CKR_OK)
		return conversion_explain(conversion, rv, "this token cannot wrap it again");

	struct rewrap_key again = { .form = key.form };
	const Craton__Sealed part = {
		.kind = way.kind,
		.format = format,
		.wrapped = { out->size - start, out->data + start },
	};
	rv = unwrap_part(conversion, domain, &part, &again);
	if (rv != CKR_OK)
		return conversion_explain(conversion, rv, REASON_NEW_SEAL);

	rv = evidence_compare_keys(conversion, key.handle, again.handle);
	if (rv == CKR_OK && format == SEAL_OAEP)
		rv = evidence_compare_digests(conversion, key.handle, again.handle);
	return rv;
}

/* Makes the new seal in this `format`, and checks that it unwraps to the same key. `key` goes into
 * the seal's AES key wrap part. `exact`, the same key without zero padding, goes into its RSA-OAEP
 * part. Does nothing if there is no new domain, as during seal_conversion_check. */
static CK_RV make_seal(struct seal_conversion *conversion, enum seal_format format,
                       struct rewrap_key key, struct rewrap_key exact)
{
	struct domain *domain = conversion->new_domain;
	if (!domain)
		return CKR_OK;
	if (format != SEAL_KEY_WRAP && !domain_has_pair(domain))
		return conversion_refuse(conversion,
		                         "its length needs an RSA pair among the domain "
		                         "keys, and the new domain has none");

	struct buf wrapped;
	buf_init(&wrapped, SEALED_SIZE_MAX);

	CK_RV rv = CKR_OK;
	if (format != SEAL_OAEP)
		rv = add_part(conversion, domain, SEAL_KEY_WRAP, key, &wrapped);
	if (rv == CKR_OK && format != SEAL_KEY_WRAP)
		rv = add_part(conversion, domain, SEAL_OAEP, exact, &wrapped);
	if (rv == CKR_OK)
		rv = seal_set_wrapped(domain, conversion->session,
		                      (struct seal_way){ get_kind(conversion), format },
		                      bytes_of_buf(&wrapped), &conversion->converted);

	buf_finish(&wrapped);
	return rv;
}

/* Sets `*is_same` if wrapping `key` under the old domain gives the bytes of the old `part`. */
static CK_RV compare_with_old(struct seal_conversion *conversion, const Craton__Sealed *part,
                              CK_OBJECT_HANDLE key, bool *is_same)
{
	uint8_t stored[SHA256_SIZE], repeated[SHA256_SIZE];
	sha256(&(struct bytes){ part->wrapped.data, part->wrapped.len }, 1, stored);

	CK_RV rv = evidence_hash_wrapping(conversion, conversion->old_domain, get_kind(conversion),
	                                  key, repeated);
	*is_same = rv == CKR_OK && memcmp(stored, repeated, SHA256_SIZE) == 0;
	return rv;
}

/* Unwraps `part`, and sets `*is_faithful` if wrapping the key gives the same bytes again. */
static CK_RV try_form(struct seal_conversion *conversion, const Craton__Sealed *part,
                      struct rewrap_key *key, bool *is_faithful)
{
	*is_faithful = false;
	CK_RV rv = unwrap_part(conversion, conversion->old_domain, part, key);
	if (rv != CKR_OK)
		return rv;

	return compare_with_old(conversion, part, key->handle, is_faithful);
}

/* Unwraps `part`, the AES key wrap part of the old seal, into `key`. Sets `*is_faithful` if
 * wrapping the key again gives the same bytes. The key is first unwrapped with its real type. If
 * that gives other bytes, it is unwrapped as a generic secret. This second attempt is not made
 * after a refusal, so it never evades the token's policy for the real type. */
static CK_RV load_old_part(struct seal_conversion *conversion, const Craton__Sealed *part,
                           struct rewrap_key *key, bool *is_faithful)
{
	*key = (struct rewrap_key){ .form = get_form(conversion) };

	CK_RV rv = try_form(conversion, part, key, is_faithful);
	if (rv != CKR_OK || *is_faithful || key->form == FORM_OPAQUE)
		return rv;

	struct rewrap_key opaque = { .form = FORM_OPAQUE };
	rv = try_form(conversion, part, &opaque, is_faithful);
	if (*is_faithful)
		*key = opaque;

	conversion->reason = NULL;
	return answer_ignore_refusal(rv);
}

/* ---- Seals whose bytes this token cannot reproduce */

static CK_RV refuse_changed(struct seal_conversion *conversion)
{
	return conversion_refuse(conversion, REASON_DIFFERS);
}

/* Returns true if this token may append zeros to the object's secret. That would explain why
 * wrapping it again does not give the old seal. */
static bool may_get_padded(const struct seal_conversion *conversion)
{
	const struct traits *traits = &conversion->module->traits;
	if (traits->keeps_length && !traits->extends_secrets)
		return false;

	return object_class(conversion->object) == CKO_DATA ||
	       held_kind(conversion->object) == HELD_ED448 || get_length(conversion) % 8 != 0;
}

/* Reads the value of a secret key that may leave the token (SEAL_OPEN). It unseals a readable copy
 * for that, and checks that the copy equals `key`. */
static CK_RV read_open_secret(struct seal_conversion *conversion, struct rewrap_key key,
                              struct secret **out)
{
	struct physical template_ = { .count = 0 };
	physical_secret(&template_, object_key_type(conversion->object), false);

	CK_OBJECT_HANDLE readable = 0;
	CK_RV rv = seal_open(conversion->old_domain, conversion->session, conversion->object,
	                     &template_, &readable);
	rv = conversion_own_key(conversion, rv, &readable);
	if (rv == CKR_OK)
		rv = transfer_read_twice(conversion->module, conversion->session, readable,
		                         CKA_VALUE, out);
	if (rv != CKR_OK)
		return conversion_explain(conversion, rv, REASON_LENGTH);

	if ((*out)->size < get_length(conversion))
		return refuse_changed(conversion);
	return evidence_compare_keys(conversion, key.handle, readable);
}

/* Seals a secret key as a plain value with a length prefix, so that this token's padding cannot
 * change the key. */
static CK_RV reseal_as_value(struct seal_conversion *conversion, struct rewrap_key key)
{
	/* Refuse if the length prefix would make the secret longer than all tokens can unwrap.
	 * Tokens that open the old seal might then fail to open the new one. */
	size_t length = get_length(conversion);
	if (length <= COMMON_SECRET_MAX && length + VALUE_OVERHEAD > COMMON_SECRET_MAX)
		return conversion_refuse(conversion, REASON_LENGTH);

	struct secret *secret = NULL;
	CK_RV rv = read_open_secret(conversion, key, &secret);
	if (rv == CKR_OK && conversion->new_domain) {
		const struct bytes value = { secret->data, length };
		rv = seal_value(conversion->new_domain, conversion->session, SEAL_VALUE, &value,
		                &conversion->converted);
		if (rv == CKR_OK)
			rv = evidence_compare_value(conversion, value);
	}

	secret_destroy(secret);
	return rv;
}

/* Converts the seal of a secret key whose length is no multiple of 8 bytes. Another token has
 * wrapped the key without padding, but this token's AES key wrap would append zeros. So the key is
 * sealed in the way that this token uses for its own keys of that length. */
static CK_RV reseal_odd_secret(struct seal_conversion *conversion, struct rewrap_key key)
{
	bool is_confirmed;
	CK_RV rv = evidence_test_check_value(conversion, key.handle, &is_confirmed);
	if (rv != CKR_OK)
		return rv;

	struct plan_token token = seal_token(conversion->old_domain);
	token.has_pair = true;
	if (token.traits.keeps_length)
		return refuse_changed(conversion);
	if (get_kind(conversion) == SEAL_OPEN)
		return reseal_as_value(conversion, key);

	struct seal_way way;
	if (plan_seal(&token, conversion->object, &way) != CKR_OK || way.kind != SEAL_CLOSED)
		return conversion_refuse(conversion, REASON_LENGTH);
	if (!has_new_pair(conversion))
		return conversion_refuse(conversion, REASON_NO_PAIR);

	conversion->change = SEAL_CHANGE_NEEDS_PAIR;
	return make_seal(conversion, way.format, key, key);
}

/* Converts a seal that this token can unwrap, but cannot reproduce. That is acceptable for a
 * private key in another vendor's encoding, and for a secret that this token pads. */
static CK_RV reseal_foreign(struct seal_conversion *conversion, struct rewrap_key key)
{
	if (key.form == FORM_KEY && object_class(conversion->object) == CKO_PRIVATE_KEY) {
		conversion->change = SEAL_CHANGE_ENCODING;
		CK_RV rv = evidence_test_public_key(conversion);
		return rv == CKR_OK ? make_seal(conversion, SEAL_KEY_WRAP, key, key) : rv;
	}

	if (!may_get_padded(conversion))
		return refuse_changed(conversion);
	if (key.form == FORM_KEY)
		return reseal_odd_secret(conversion, key);

	/* Here the unwrapped secret is no key, but a value that seal_value has prefixed with its
	 * length. So zeros that the token appends do no harm. */
	return make_seal(conversion, SEAL_KEY_WRAP, key, key);
}

/* ---- Converting each of the three seal formats */

/* Tries the quick conversion, which works for most keys. It makes the new seal, unwraps it, and
 * wraps that key under the old domain. Sets `*is_proved` if the result equals the old seal. Only a
 * transient failure is returned as an error. After any other, `*is_proved` stays false, and the
 * caller converts the key step by step. */
static CK_RV try_round_trip(struct seal_conversion *conversion, bool *is_proved)
{
	const Craton__Sealed *old = conversion->object->sealed;
	const struct seal_way way = { get_kind(conversion), SEAL_KEY_WRAP };
	struct rewrap_key key = { .form = get_form(conversion) }, again = key;

	CK_RV rv = unwrap_part(conversion, conversion->old_domain, old, &key);
	if (rv == CKR_OK)
		rv = seal_as(conversion->new_domain, conversion->session, way, key.handle,
		             &conversion->converted);
	if (rv == CKR_OK)
		rv = unwrap_part(conversion, conversion->new_domain, conversion->converted.sealed,
		                 &again);
	if (rv == CKR_OK)
		rv = compare_with_old(conversion, old, again.handle, is_proved);

	conversion->reason = NULL;
	return answer_is_transient(rv) ? rv : CKR_OK;
}

static CK_RV convert_key_wrap(struct seal_conversion *conversion)
{
	if (conversion->new_domain) {
		bool is_proved = false;
		CK_RV rv = try_round_trip(conversion, &is_proved);
		if (rv != CKR_OK || is_proved)
			return rv;
	}

	struct rewrap_key key;
	bool is_faithful;
	CK_RV rv = load_old_part(conversion, conversion->object->sealed, &key, &is_faithful);
	if (rv != CKR_OK)
		return rv;

	if (is_faithful)
		return make_seal(conversion, SEAL_KEY_WRAP, key, key);

	rv = confirm_unwrapped(conversion, key);
	return rv == CKR_OK ? reseal_foreign(conversion, key) : rv;
}

/* Tests that a random key of the object's length is unchanged after wrapping and unwrapping with
 * the old domain's RSA pair. */
static CK_RV test_old_pair(struct seal_conversion *conversion)
{
	struct rewrap_key key = { .form = FORM_KEY };
	struct buf wrapped;
	buf_init(&wrapped, SEALED_SIZE_MAX);

	CK_RV rv = evidence_generate_key(conversion, CKK_GENERIC_SECRET, get_length(conversion),
	                                 &key.handle);
	if (rv == CKR_OK)
		rv = add_part(conversion, conversion->old_domain, SEAL_OAEP, key, &wrapped);

	buf_finish(&wrapped);
	return rv;
}

static CK_RV convert_oaep(struct seal_conversion *conversion)
{
	if (!domain_has_pair(conversion->old_domain))
		return conversion_refuse(conversion, "it is sealed under the domain's RSA pair, "
		                                     "which this token lacks");

	struct rewrap_key key = { .form = FORM_KEY };
	CK_RV rv = unwrap_part(conversion, conversion->old_domain, conversion->object->sealed,
	                       &key);
	if (rv != CKR_OK)
		return conversion_explain(conversion, rv, REASON_OTHER_PAIR);

	/* A wrong check value stops the conversion only for a generated key. For a derived key,
	 * early releases stored the check value that the token reported, which can be wrong. */
	bool is_confirmed;
	rv = evidence_test_check_value(conversion, key.handle, &is_confirmed);
	if (rv == CONVERSION_REFUSED && !object_flag(conversion->object, CKA_LOCAL, false))
		rv = CKR_OK;
	if (rv == CKR_OK && !is_confirmed)
		rv = test_old_pair(conversion);
	if (rv == CKR_OK && !is_confirmed)
		rv = confirm_unwrapped(conversion, key);
	if (rv != CKR_OK)
		return rv;

	return make_seal(conversion, SEAL_OAEP, key, key);
}

/* Loads the key of a SEAL_KEY_WRAP_AND_OAEP seal into `exact`, without zero padding. It either
 * unwraps the RSA-OAEP part, or has the token cut the padding off. `exact->handle` is 0 if this
 * token can do neither. The loaded key is compared with `padded`, the key from the AES key wrap
 * part, or with the check value. */
static CK_RV load_exact(struct seal_conversion *conversion, struct rewrap_key padded,
                        struct rewrap_key *exact)
{
	struct physical template_ = { .count = 0 };
	bool is_padded = false;
	CK_RV rv = build_template(conversion, conversion->old_domain, FORM_KEY, &template_);
	if (rv == CKR_OK)
		rv = seal_open_exact(conversion->old_domain, conversion->session,
		                     conversion->object, &template_, &exact->handle, &is_padded);
	if (conversion_own_key(conversion, rv, &exact->handle) != CKR_OK)
		return conversion_explain(conversion, rv, REASON_OTHER_PAIR);

	if (is_padded) {
		exact->handle = 0;
		return CKR_OK;
	}

	/* A token that pads keys when it wraps them gives the same bytes for the unpadded and the
	 * padded key. So on such a token the two can be compared by wrapping them. */
	if (!conversion->module->traits.keeps_length)
		return evidence_compare_keys(conversion, padded.handle, exact->handle);

	bool is_confirmed;
	return evidence_test_check_value(conversion, exact->handle, &is_confirmed);
}

static CK_RV convert_both(struct seal_conversion *conversion)
{
	Craton__Sealed first = *conversion->object->sealed;
	first.format = SEAL_KEY_WRAP;
	first.wrapped.len = rfc5649_pad_size(get_length(conversion)) + WRAP_OVERHEAD;
	if (first.wrapped.len >= conversion->object->sealed->wrapped.len)
		return conversion_refuse(conversion, "its seal is too short for its length");

	struct rewrap_key padded, exact = { .form = FORM_KEY };
	bool is_faithful;
	CK_RV rv = load_old_part(conversion, &first, &padded, &is_faithful);
	if (rv == CKR_OK && !is_faithful)
		rv = refuse_changed(conversion);
	if (rv == CKR_OK)
		rv = load_exact(conversion, padded, &exact);
	if (rv != CKR_OK)
		return rv;

	if (exact.handle && (has_new_pair(conversion) || domain_has_pair(conversion->old_domain)))
		return make_seal(conversion, SEAL_KEY_WRAP_AND_OAEP, padded, exact);

	/* The new seal can hold only the key with zero padding, and no RSA-OAEP part. The padded
	 * key contains the whole value, and gives the same HMACs. But it would derive different
	 * keys. So refuse a key with CKA_DERIVE if this token cannot recover the unpadded key. */
	if (!exact.handle && object_flag(conversion->object, CKA_DERIVE, false))
		return conversion_refuse(conversion, "its exact length is sealed under an RSA pair "
		                                     "that this token lacks");

	conversion->change = SEAL_CHANGE_ONLY_PADDED;
	return make_seal(conversion, SEAL_KEY_WRAP, padded, padded);
}

CK_RV rewrap_seal(struct seal_conversion *conversion)
{
	switch (conversion->object->sealed->format) {
	case SEAL_OAEP:
		return convert_oaep(conversion);
	case SEAL_KEY_WRAP_AND_OAEP:
		return convert_both(conversion);
	default:
		return convert_key_wrap(conversion);
	}
}
