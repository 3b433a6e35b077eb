#include "tools/cli/key/transfer/transport.h"
#include "common/base/array.h"
#include "common/base/id.h"
#include "common/cryptoki/key/key_types.h"
#include "common/messages/bytes.h"
#include "tools/cli/key/transfer/other_token.h"
#include <string.h>

#define RSA_BITS 3072

/* The length in bytes of the longest secret that such a key wraps with either hash. */
#define EXACT_SIZE_MAX (RSA_BITS / 8 - 2 * SHA256_SIZE - 2)

/* The attributes that make up the value of a key of some type. */
static const CK_ATTRIBUTE_TYPE value_parts[] = {
	CKA_VALUE,
	CKA_SEED,
	CKA_MODULUS,
	CKA_PUBLIC_EXPONENT,
	CKA_PRIVATE_EXPONENT,
	CKA_PRIME_1,
	CKA_PRIME_2,
	CKA_EXPONENT_1,
	CKA_EXPONENT_2,
	CKA_COEFFICIENT,
	CKA_EC_PARAMS,
	CKA_PRIME,
	CKA_SUBPRIME,
	CKA_BASE,
};

/* ---- Creating a key in the target */

static bool follows_from_value(CK_ATTRIBUTE_TYPE type)
{
	for (size_t i = 0; i < COUNT(value_parts); i++)
		if (value_parts[i] == type)
			return true;

	return type == CKA_VALUE_LEN || type == CKA_VALUE_BITS || type == CKA_MODULUS_BITS ||
	       type == CKA_CHECK_VALUE || type == CKA_EC_POINT;
}

static bool is_template_refusal(CK_RV rv)
{
	return rv == CKR_ATTRIBUTE_READ_ONLY || rv == CKR_ATTRIBUTE_TYPE_INVALID ||
	       rv == CKR_ATTRIBUTE_VALUE_INVALID || rv == CKR_TEMPLATE_INCONSISTENT;
}

/* `template` has space for one more attribute, the length of a secret key.
 *
 * A slot uses the length to remove the zeros with which SoftHSM pads a secret. Other tokens get it
 * only if they need it, because SoftHSM refuses it and then keeps a broken object. */
static CK_RV unwrap_key(const struct key_session *target, CK_MECHANISM mechanism,
                        CK_OBJECT_HANDLE unwrapping_key, const struct packed_key *key,
                        CK_ATTRIBUTE *template, size_t count, CK_OBJECT_HANDLE *out)
{
	const struct buf *wrapped = &key->wrapped;
	bool is_slot = key_session_is_slot(target);
	bool is_padded = key->format == WRAP_RFC3394 && key->length % 8;

	if (!key->length || (!is_slot && !is_padded)) {
		CK_RV rv = target->p11->C_UnwrapKey(target->handle, &mechanism, unwrapping_key,
		                                    wrapped->data, wrapped->size, template, count,
		                                    out);
		bool may_need_length = is_template_refusal(rv) || rv == CKR_TEMPLATE_INCOMPLETE;
		if (!key->length || !may_need_length)
			return rv;
	}

	template[count++] = (CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_VALUE_LEN, key->length);
	return target->p11->C_UnwrapKey(target->handle, &mechanism, unwrapping_key, wrapped->data,
	                                wrapped->size, template, count, out);
}

/* The key may also wrap, for transport_compare_wrapped. */
static CK_RV unwrap_helper_key(const struct key_session *target, CK_MECHANISM mechanism,
                               CK_OBJECT_HANDLE unwrapping_key, const struct packed_key *key,
                               CK_OBJECT_HANDLE *out)
{
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_SECRET_KEY),
		KEY_ATTRIBUTE_NUMBER(CKA_KEY_TYPE, CKK_AES),
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, false),
		KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true),
		KEY_ATTRIBUTE_BOOL(CKA_SENSITIVE, true),
		KEY_ATTRIBUTE_BOOL(CKA_EXTRACTABLE, false),
		KEY_ATTRIBUTE_BOOL(CKA_WRAP, true),
		KEY_ATTRIBUTE_BOOL(CKA_UNWRAP, true),
		KEY_ATTRIBUTE_BOOL(CKA_DECRYPT, false),
		KEY_ATTRIBUTE_BOOL(CKA_ENCRYPT, false),
		{ CKA_VALUE_LEN, NULL, 0 },
	};
	return unwrap_key(target, mechanism, unwrapping_key, key, template, COUNT(template) - 1,
	                  out);
}

CK_RV transport_unpack_key(const struct transport *transport, const struct packed_key *key,
                           const CK_ATTRIBUTE *template, size_t count, CK_OBJECT_HANDLE *out)
{
	const struct key_session *target = transport->target;
	CK_ATTRIBUTE list[ATTRIBUTES_MAX + PACKED_PARTS_MAX];
	size_t kept = 0;
	if (count > ATTRIBUTES_MAX)
		return CKR_ARGUMENTS_BAD;

	for (size_t i = 0; i < count; i++)
		if (!follows_from_value(template[i].type))
			list[kept++] = template[i];

	if (key->value) {
		memcpy(list + kept, key->parts, key->part_count * sizeof *list);
		return target->p11->C_CreateObject(target->handle, list, kept + key->part_count,
		                                   out);
	}

	if (key->exact.size) {
		const struct packed_key exact = { .wrapped = key->exact, .length = key->length };
		CK_RV rv = unwrap_key(target, wrapping_make_oaep(transport->hash),
		                      transport->exact_pair.private_in_target, &exact, list, kept,
		                      out);

		/* After CKR_FUNCTION_FAILED, a slot may have stored the key. */
		if (rv == CKR_OK || rv == CKR_FUNCTION_FAILED || other_token_is_failure(rv))
			return rv;
	}

	CK_MECHANISM mechanism = wrapping_make_aes(transport->formats[key->format].in_target,
	                                           key->iv);
	return unwrap_key(target, mechanism, transport->target_key, key, list, kept, out);
}

void packed_key_finish(struct packed_key *key)
{
	buf_finish(&key->wrapped);
	buf_finish(&key->exact);
	secret_destroy(key->value);
	*key = (struct packed_key){ .value = NULL };
}

/* ---- The formats that both tokens have */

static CK_RV find_in_target(struct transport *transport, const struct packed_key *sample)
{
	const struct key_session *target = transport->target;
	CK_OBJECT_HANDLE key = 0;
	CK_RV rv = CKR_MECHANISM_INVALID;

	for (const CK_MECHANISM_TYPE *type = wrapping_list_mechanisms(sample->format);
	     *type && rv != CKR_OK && !other_token_is_failure(rv); type++) {
		transport->formats[sample->format].in_target = *type;
		rv = unwrap_helper_key(target, wrapping_make_aes(*type, sample->iv),
		                       transport->target_key, sample, &key);
	}

	if (rv == CKR_OK)
		target->p11->C_DestroyObject(target->handle, key);
	return rv;
}

/* Sends a sample key the first time. Returns CKR_MECHANISM_INVALID if a token lacks the format. */
static CK_RV test_format(struct transport *transport, enum wrap_format which)
{
	struct transport_format *format = &transport->formats[which];

	if (!format->is_tested && transport->target_key) {
		struct packed_key sample = { .format = which, .length = WRAPPING_KEY_SIZE };
		CK_RV rv = wrapping_find_mechanism(transport->source, transport->source_key, which,
		                                   &format->in_source, &sample.wrapped);
		if (rv == CKR_OK)
			rv = find_in_target(transport, &sample);
		packed_key_finish(&sample);
		if (other_token_is_failure(rv))
			return rv;

		format->is_tested = true;
		format->is_usable = rv == CKR_OK;
	}

	return format->is_usable ? CKR_OK : CKR_MECHANISM_INVALID;
}

static enum err require_format(struct transport *transport, struct complaint *complaint)
{
	CK_RV rv = CKR_MECHANISM_INVALID;
	for (enum wrap_format i = 0; rv == CKR_MECHANISM_INVALID && i < WRAP_FORMAT_COUNT; i++)
		rv = test_format(transport, i);

	if (rv == CKR_MECHANISM_INVALID)
		return complain(
			complaint, ERR_TOKEN,
			"the slot and the other token have no common way to wrap a key; both "
			"need AES key wrap, with or without padding, or CKM_AES_CBC_PAD");
	return key_explain(rv, complaint, "the slot or the other token has failed on a test key");
}

/* ---- The transport key */

static CK_RV generate_pair(const struct key_session *target, CK_OBJECT_HANDLE *private_key,
                           struct attribute_list *numbers)
{
	static const CK_ATTRIBUTE_TYPE types[] = { CKA_MODULUS, CKA_PUBLIC_EXPONENT };
	static const uint8_t exponent[] = { 1, 0, 1 };
	CK_MECHANISM mechanism = { CKM_RSA_PKCS_KEY_PAIR_GEN, NULL, 0 };
	CK_ATTRIBUTE public_template[] = {
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, false),
		KEY_ATTRIBUTE_NUMBER(CKA_MODULUS_BITS, RSA_BITS),
		KEY_ATTRIBUTE(CKA_PUBLIC_EXPONENT, exponent),
	};
	CK_ATTRIBUTE private_template[] = {
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, false),
		KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true),
		KEY_ATTRIBUTE_BOOL(CKA_SENSITIVE, true),
		KEY_ATTRIBUTE_BOOL(CKA_EXTRACTABLE, false),
		KEY_ATTRIBUTE_BOOL(CKA_UNWRAP, true),
		KEY_ATTRIBUTE_BOOL(CKA_DECRYPT, false),
		KEY_ATTRIBUTE_BOOL(CKA_SIGN, false),
		KEY_ATTRIBUTE_BOOL(CKA_SIGN_RECOVER, false),
	};

	/* CloudHSM refuses the last attribute. */
	CK_OBJECT_HANDLE public_key = 0;
	CK_RV rv = CKR_ATTRIBUTE_TYPE_INVALID;
	for (size_t omitted = 0; is_template_refusal(rv) && omitted <= 1; omitted++)
		rv = target->p11->C_GenerateKeyPair(
			target->handle, &mechanism, KEY_TEMPLATE(public_template), private_template,
			COUNT(private_template) - omitted, &public_key, private_key);
	if (rv != CKR_OK)
		return rv;

	rv = key_session_read(target, public_key, KEY_TEMPLATE(types), numbers);
	target->p11->C_DestroyObject(target->handle, public_key);
	return rv;
}

static enum err create_pair(const struct transport *transport, struct transport_pair *pair,
                            struct complaint *complaint)
{
	const struct key_session *source = transport->source;
	struct attribute_list numbers = { 0 };
	CK_RV rv = generate_pair(transport->target, &pair->private_in_target, &numbers);
	if (rv != CKR_OK)
		return other_token_explain_side(transport->target, rv,
		                                "cannot generate an RSA key for the transport",
		                                complaint);

	rv = wrapping_import_rsa(source, attribute_list_bytes(&numbers, CKA_MODULUS),
	                         attribute_list_bytes(&numbers, CKA_PUBLIC_EXPONENT),
	                         &pair->public_in_source);
	attribute_list_finish(&numbers);
	return other_token_explain_side(source, rv, "takes no RSA public key for wrapping",
	                                complaint);
}

static enum err create_keys(struct transport *transport, struct transport_pair *pair,
                            struct complaint *complaint)
{
	const struct key_session *source = transport->source;
	enum err err = create_pair(transport, pair, complaint);
	if (err != ERR_OK)
		return err;

	CK_RV rv = wrapping_generate_aes(source, &transport->source_key);
	return other_token_explain_side(source, rv, "cannot generate an AES key for the transport",
	                                complaint);
}

/* SoftHSM has OAEP only with SHA-1, and a token in FIPS mode may have it only with SHA-2. */
static enum err move_transport_key(struct transport *transport, const struct transport_pair *pair,
                                   struct complaint *complaint)
{
	static const size_t hashes[] = { OAEP_SHA256, OAEP_SHA1 };
	CK_RV source_rv = CKR_OK, target_rv = CKR_OK;

	for (size_t i = 0; i < COUNT(hashes); i++) {
		struct packed_key key = { .length = WRAPPING_KEY_SIZE };
		transport->hash = &oaep_hashes[hashes[i]];
		CK_MECHANISM oaep = wrapping_make_oaep(transport->hash);
		source_rv = wrapping_wrap_key(transport->source, oaep, pair->public_in_source,
		                              transport->source_key, &key.wrapped);
		if (source_rv == CKR_OK)
			target_rv = unwrap_helper_key(transport->target, oaep,
			                              pair->private_in_target, &key,
			                              &transport->target_key);
		packed_key_finish(&key);
		if (source_rv == CKR_OK && target_rv == CKR_OK)
			return ERR_OK;
	}

	transport->target_key = 0;
	if (target_rv != CKR_OK)
		return other_token_explain_side(transport->target, target_rv,
		                                "cannot unwrap the transport key with RSA-OAEP",
		                                complaint);
	return other_token_explain_side(transport->source, source_rv,
	                                "cannot wrap a key with RSA-OAEP", complaint);
}

enum err transport_open(const struct key_session *source, const struct key_session *target,
                        struct transport *out, struct complaint *complaint)
{
	struct transport_pair pair = { 0, 0 };
	*out = (struct transport){ .source = source, .target = target };

	enum err err = create_keys(out, &pair, complaint);
	if (err == ERR_OK)
		err = move_transport_key(out, &pair, complaint);
	if (err == ERR_OK)
		err = require_format(out, complaint);

	if (pair.public_in_source)
		source->p11->C_DestroyObject(source->handle, pair.public_in_source);
	if (pair.private_in_target)
		target->p11->C_DestroyObject(target->handle, pair.private_in_target);
	return err;
}

/* ---- Taking a key from the source */

/* Returns 0 if the attribute is missing or sensitive. */
static CK_ULONG read_size(const struct key_session *session, CK_OBJECT_HANDLE key,
                          CK_ATTRIBUTE_TYPE type)
{
	CK_ATTRIBUTE attribute = { type, NULL, 0 };
	CK_RV rv = session->p11->C_GetAttributeValue(session->handle, key, &attribute, 1);
	if (rv != CKR_OK || attribute.ulValueLen > ATTRIBUTE_SIZE_MAX)
		return 0;
	return attribute.ulValueLen;
}

static CK_RV pack_value(const struct key_session *source, CK_OBJECT_HANDLE key,
                        struct packed_key *out)
{
	if (!read_size(source, key, CKA_VALUE) && !read_size(source, key, CKA_PRIVATE_EXPONENT))
		return CKR_KEY_NOT_WRAPPABLE;

	size_t total = 0;
	for (size_t i = 0; i < COUNT(value_parts) && out->part_count < PACKED_PARTS_MAX; i++) {
		CK_ULONG size = read_size(source, key, value_parts[i]);
		if (size)
			out->parts[out->part_count++] = (CK_ATTRIBUTE){ value_parts[i], NULL,
				                                        size };
		total += size;
	}

	out->value = secret_create(NULL, total);
	if (!out->value)
		return CKR_HOST_MEMORY;

	uint8_t *next = out->value->data;
	for (size_t i = 0; i < out->part_count; i++) {
		out->parts[i].pValue = next;
		next += out->parts[i].ulValueLen;
	}
	return source->p11->C_GetAttributeValue(source->handle, key, out->parts, out->part_count);
}

/* Tokens have no common code for a key that they cannot wrap. */
static CK_RV pack_wrapped(struct transport *transport, CK_OBJECT_HANDLE key, struct packed_key *out)
{
	random_bytes(out->iv, sizeof out->iv);

	for (enum wrap_format i = 0; i < WRAP_FORMAT_COUNT; i++) {
		CK_RV rv = test_format(transport, i);
		CK_MECHANISM mechanism = wrapping_make_aes(transport->formats[i].in_source,
		                                           out->iv);
		out->format = i;
		if (rv == CKR_OK)
			rv = wrapping_wrap_key(transport->source, mechanism, transport->source_key,
			                       key, &out->wrapped);
		if (rv == CKR_OK || rv == CKR_KEY_UNEXTRACTABLE || other_token_is_failure(rv))
			return rv;
	}
	return CKR_KEY_NOT_WRAPPABLE;
}

/* After a failure, the key travels only under the transport key. */
static void pack_exact(struct transport *transport, CK_OBJECT_HANDLE key, struct packed_key *out)
{
	struct transport_pair *pair = &transport->exact_pair;
	if (out->length % 8 == 0 || out->length > EXACT_SIZE_MAX || !transport->target_key ||
	    !key_session_is_slot(transport->target))
		return;

	if (!pair->private_in_target)
		/* Without a pair, the handle stays 0. */
		(void)create_pair(transport, pair, &(struct complaint){ "" });
	if (pair->public_in_source)
		wrapping_wrap_key(transport->source, wrapping_make_oaep(transport->hash),
		                  pair->public_in_source, key, &out->exact);
}

static CK_RV pack_described(struct transport *transport, CK_OBJECT_HANDLE key,
                            const struct attribute_list *attributes, struct packed_key *out)
{
	const struct key_type *type = key_type_of(attributes);
	bool is_readable = attribute_list_bool(attributes, CKA_EXTRACTABLE, false) &&
	                   !attribute_list_bool(attributes, CKA_SENSITIVE, true);

	/* Tokens that wrap keys on these curves disagree about the encoding. */
	if (is_readable && (type->type == CKK_EC_EDWARDS || type->type == CKK_EC_MONTGOMERY)) {
		CK_RV rv = pack_value(transport->source, key, out);
		if (rv != CKR_KEY_NOT_WRAPPABLE)
			return rv;
	}

	/* SoftHSM reports the length 0 for a secret that it has unwrapped or derived. */
	if (type->layout == KEY_LAYOUT_SIZED_SECRET) {
		out->length = attribute_list_ulong(attributes, CKA_VALUE_LEN, 0);
		if (!out->length && is_readable)
			out->length = read_size(transport->source, key, CKA_VALUE);
	}

	pack_exact(transport, key, out);
	CK_RV rv = pack_wrapped(transport, key, out);
	if (rv == CKR_KEY_NOT_WRAPPABLE && is_readable)
		return pack_value(transport->source, key, out);
	return rv;
}

CK_RV transport_pack_key(struct transport *transport, CK_OBJECT_HANDLE key, struct packed_key *out)
{
	static const CK_ATTRIBUTE_TYPE types[] = { CKA_KEY_TYPE, CKA_EXTRACTABLE, CKA_SENSITIVE,
		                                   CKA_VALUE_LEN };
	struct attribute_list attributes = { 0 };
	*out = (struct packed_key){ .value = NULL };

	CK_RV rv = key_session_read_each(transport->source, key, KEY_TEMPLATE(types), &attributes);
	if (rv == CKR_OK)
		rv = pack_described(transport, key, &attributes, out);

	attribute_list_finish(&attributes);
	return rv;
}

CK_RV transport_compare_wrapped(struct transport *transport, CK_OBJECT_HANDLE original,
                                CK_OBJECT_HANDLE copy, bool *is_equal)
{
	struct packed_key first = { .value = NULL };
	struct buf second = { .data = NULL };

	CK_RV rv = pack_wrapped(transport, original, &first);
	CK_MECHANISM mechanism = wrapping_make_aes(transport->formats[first.format].in_target,
	                                           first.iv);
	if (rv == CKR_OK)
		rv = wrapping_wrap_key(transport->target, mechanism, transport->target_key, copy,
		                       &second);
	*is_equal = rv == CKR_OK &&
	            bytes_equal(bytes_of_buf(&first.wrapped), bytes_of_buf(&second));

	packed_key_finish(&first);
	buf_finish(&second);
	return rv;
}
