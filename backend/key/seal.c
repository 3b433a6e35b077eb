#include "backend/key/seal.h"
#include "backend/domain/domain_private.h"
#include "backend/token/answer.h"
#include "backend/key/length.h"
#include "backend/key/format/rfc5649.h"
#include "backend/key/seal_private.h"
#include "backend/key/trial.h"
#include "backend/token/unwrap.h"
#include "common/base/array.h"
#include "common/base/id.h"
#include "common/base/log/log.h"
#include "common/messages/bytes.h"
#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>

#define MAC_PURPOSE "sealed"

enum seal_kind seal_kind_for(const Craton__Object *object)
{
	if (object_class(object) == CKO_DATA)
		return SEAL_OPEN;

	bool open = object_flag(object, CKA_EXTRACTABLE, false) ||
	            !object_flag(object, CKA_SENSITIVE, true);
	return open ? SEAL_OPEN : SEAL_CLOSED;
}

bool seal_is_lasting(const Craton__Object *object)
{
	if (object_is_stored(object))
		return true;

	return attribute_bytes(object_get(object, CKA_ID)).size &&
	       object_class(object) == CKO_SECRET_KEY && object_flag(object, CKA_LOCAL, false) &&
	       object_flag(object, CKA_EXTRACTABLE, false);
}

struct plan_token seal_token(struct domain *domain)
{
	return (struct plan_token){ token_traits(domain_token(domain)), domain_is_trusted(domain),
		                    domain_seals_by_pair(domain), domain_cluster_level(domain) };
}

/* Writes the object's attributes as input for the MAC, in their stored order: sorted by type, and
 * each type once. The same attributes in another order would give another MAC. */
static void write_attributes(const Craton__Object *object, struct buf *out)
{
	for (size_t i = 0; i < object->n_attributes; i++) {
		const Craton__Attribute *attribute = object->attributes[i];
		buf_add_u64(out, attribute->type);
		buf_add_block(out, attribute->value.data, attribute->value.len);
	}
}

static bool well_formed(const Craton__Object *object)
{
	const Craton__Sealed *sealed = object->sealed;
	return sealed && object->id.len == ID_SIZE && sealed->kind >= SEAL_CLOSED &&
	       sealed->kind <= SEAL_RESIDENT && sealed->wrapped.len > 0;
}

/* Returns true if this release knows the seal's format and generation. Otherwise it logs a warning,
 * unless the previous warning had the same values. The cause need not be a newer release, because a
 * damaged seal can look the same. */
static bool is_known(const Craton__Sealed *sealed)
{
	static _Atomic uint64_t told;
	uint64_t both = (uint64_t)sealed->format << 32 | sealed->generation;
	if (sealed->format < SEAL_FORMAT_COUNT && sealed->generation < SEAL_GENERATION_COUNT)
		return true;

	if (atomic_exchange(&told, both) != both)
		log_warn("backend", "sealed key needs a newer cratond format=%u generation=%u",
		         sealed->format, sealed->generation);
	return false;
}

/* The bytes that a seal's MAC covers, as docs/disk-format.md describes them. */
struct mac_input {
	struct buf who, what;
	struct bytes parts[3];
};

/* Builds the input of the MAC of `object`. The caller calls mac_input_finish even after a failure.
 */
static CK_RV mac_input_init(struct mac_input *input, const Craton__Object *object)
{
	struct buf *who = &input->who, *what = &input->what;
	buf_init(who, 64);
	buf_init(what, SEALED_SIZE_MAX);

	buf_add_u32(who, object->sealed->kind);
	buf_add_u32(who, object->slot);
	buf_add(who, object->id.data, object->id.len);
	if (object->sealed->format || object->sealed->generation) {
		buf_add_u32(who, object->sealed->format);
		buf_add_u32(who, object->sealed->generation);
	}
	write_attributes(object, what);

	input->parts[0] = bytes_of_buf(who);
	input->parts[1] = bytes_of_field(object->sealed->wrapped);
	input->parts[2] = bytes_of_buf(what);
	return who->failed || what->failed ? CKR_HOST_MEMORY : CKR_OK;
}

static void mac_input_finish(struct mac_input *input)
{
	buf_finish(&input->who);
	buf_finish(&input->what);
}

CK_RV seal_compute_mac(struct domain *domain, CK_SESSION_HANDLE session,
                       const Craton__Object *object, uint8_t out[SHA256_SIZE])
{
	struct mac_input input;
	CK_RV rv = mac_input_init(&input, object);
	if (rv == CKR_OK && seal_is_lasting(object))
		rv = domain_mac_confirmed_on(domain, session, MAC_PURPOSE, input.parts,
		                             COUNT(input.parts), out);
	else if (rv == CKR_OK)
		rv = domain_mac_on(domain, session, MAC_PURPOSE, input.parts, COUNT(input.parts),
		                   out);

	mac_input_finish(&input);
	return rv;
}

CK_RV seal_put_mac(const uint8_t mac[SHA256_SIZE], Craton__Object *object)
{
	uint8_t *before = object->sealed->mac.data;
	if (!wire_set_bytes(&object->sealed->mac, mac, SHA256_SIZE))
		return CKR_HOST_MEMORY;

	free(before);
	return CKR_OK;
}

CK_RV seal_set_mac(struct domain *domain, CK_SESSION_HANDLE session, Craton__Object *object)
{
	uint8_t mac[SHA256_SIZE];
	CK_RV rv = seal_compute_mac(domain, session, object, mac);
	return rv == CKR_OK ? seal_put_mac(mac, object) : rv;
}

CK_RV seal_check_on(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object)
{
	if (!well_formed(object) || object->sealed->mac.len != SHA256_SIZE)
		return CKR_ENCRYPTED_DATA_INVALID;
	if (!is_known(object->sealed))
		return CKR_FUNCTION_NOT_SUPPORTED;

	struct mac_input input;
	CK_RV rv = mac_input_init(&input, object);
	if (rv == CKR_OK)
		rv = domain_mac_check_on(domain, session, MAC_PURPOSE, input.parts,
		                         COUNT(input.parts), object->sealed->mac.data);

	mac_input_finish(&input);
	return rv == CKR_SIGNATURE_INVALID ? CKR_ENCRYPTED_DATA_INVALID : rv;
}

/* Returns true for the codes with which the node itself rejects a seal. The token's calls have then
 * succeeded, so the session can be used again. */
static bool is_refused(CK_RV rv)
{
	return rv == CKR_ENCRYPTED_DATA_INVALID || rv == CKR_FUNCTION_NOT_SUPPORTED;
}

CK_RV seal_check(struct domain *domain, const Craton__Object *object)
{
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow(domain_token(domain), &session);
	if (rv != CKR_OK)
		return rv;

	rv = seal_check_on(domain, session, object);
	token_return(domain_token(domain), session, is_refused(rv) ? CKR_OK : rv);
	return rv;
}

/* The mechanism and the keys that wrap and unwrap one kind of seal. */
struct sealer {
	CK_MECHANISM mechanism;
	CK_OBJECT_HANDLE wrapping, unwrapping;
};

static CK_RV find_pair(struct domain *domain, CK_SESSION_HANDLE session, struct sealer *out)
{
	struct domain_pair pair;
	CK_RV rv = domain_pair_handles(domain, session, &pair);
	*out = (struct sealer){ domain_pair_mechanism, pair.public_half, pair.private_half };

	if (rv == CKR_OK && !pair.private_half)
		return CKR_FUNCTION_NOT_SUPPORTED;
	return rv;
}

static CK_RV find_sealer(struct domain *domain, CK_SESSION_HANDLE session, struct seal_way way,
                         struct sealer *out)
{
	if (way.format == SEAL_OAEP)
		return find_pair(domain, session, out);

	CK_OBJECT_HANDLE key;
	CK_RV rv = domain_key_handle(domain, session,
	                             way.kind == SEAL_CLOSED ? DOMAIN_CLOSED : DOMAIN_OPEN, &key);
	*out = (struct sealer){ { token_traits(domain_token(domain)).key_wrap, NULL, 0 },
		                key,
		                key };
	return rv;
}

/* Wraps `key` under the domain key that `way` selects, and appends the result to `out`. Returns
 * CKR_DEVICE_ERROR if the token reports success but returns no bytes. */
static CK_RV add_wrapped(struct domain *domain, CK_SESSION_HANDLE session, struct seal_way way,
                         CK_OBJECT_HANDLE key, struct buf *out)
{
	CK_FUNCTION_LIST *p11 = token_functions(domain_token(domain));
	CK_ULONG size = WRAPPED_FIRST_TRY;
	struct sealer sealer;
	CK_RV rv = find_sealer(domain, session, way, &sealer);
	if (rv != CKR_OK)
		return rv;

	rv = wrap_into(p11, session, &sealer.mechanism, sealer.wrapping, key, &size, out);
	if (rv == CKR_BUFFER_TOO_SMALL) {
		/* The key is too long for the first buffer. Ask for its size, and retry. */
		size = 0;
		rv = p11->C_WrapKey(session, &sealer.mechanism, sealer.wrapping, key, NULL, &size);
		if (rv == CKR_OK && size)
			rv = wrap_into(p11, session, &sealer.mechanism, sealer.wrapping, key, &size,
			               out);
	}

	if (rv == CKR_OK && !size)
		return CKR_DEVICE_ERROR;
	return rv;
}

static CK_RV put_copy(const Craton__Sealed *from, Craton__Object *object)
{
	assert(object->id.len == ID_SIZE);

	Craton__Sealed *sealed = calloc(1, sizeof *sealed);
	if (!sealed)
		return CKR_HOST_MEMORY;

	craton__sealed__init(sealed);
	sealed->kind = from->kind;
	sealed->format = from->format;
	sealed->generation = from->generation;
	if (!wire_set_bytes(&sealed->wrapped, from->wrapped.data, from->wrapped.len)) {
		free(sealed);
		return CKR_HOST_MEMORY;
	}

	craton__sealed__free_unpacked(object->sealed, NULL);
	object->sealed = sealed;
	return CKR_OK;
}

CK_RV seal_set_copy(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Sealed *from,
                    Craton__Object *object)
{
	CK_RV rv = put_copy(from, object);
	return rv == CKR_OK ? seal_set_mac(domain, session, object) : rv;
}

CK_RV seal_put_wrapped(struct seal_way way, struct bytes wrapped, Craton__Object *object)
{
	const Craton__Sealed from = { .kind = way.kind,
		                      .format = way.format,
		                      .wrapped = { wrapped.size,
		                                   (uint8_t *)(uintptr_t)wrapped.data } };
	return put_copy(&from, object);
}

CK_RV seal_set_wrapped(struct domain *domain, CK_SESSION_HANDLE session, struct seal_way way,
                       struct bytes wrapped, Craton__Object *object)
{
	CK_RV rv = seal_put_wrapped(way, wrapped, object);
	return rv == CKR_OK ? seal_set_mac(domain, session, object) : rv;
}

CK_RV seal_resident(struct domain *domain, const Craton__ResidentRecord *record,
                    Craton__Object *object)
{
	Craton__Sealed from = { .kind = SEAL_RESIDENT };
	if (!wire_pack(&record->base, &from.wrapped))
		return CKR_HOST_MEMORY;

	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow(domain_token(domain), &session);
	if (rv == CKR_OK) {
		rv = seal_set_copy(domain, session, &from, object);
		token_return(domain_token(domain), session, rv);
	}

	free(from.wrapped.data);
	return rv;
}

CK_RV seal_wrap(struct domain *domain, CK_SESSION_HANDLE session, struct seal_way way,
                CK_OBJECT_HANDLE key, struct buf *out)
{
	CK_RV rv = add_wrapped(domain, session, way, key, out);
	if (rv == CKR_OK && way.format == SEAL_KEY_WRAP_AND_OAEP)
		rv = add_wrapped(domain, session, (struct seal_way){ way.kind, SEAL_OAEP }, key,
		                 out);
	return rv;
}

CK_RV seal_as(struct domain *domain, CK_SESSION_HANDLE session, struct seal_way way,
              CK_OBJECT_HANDLE key, Craton__Object *object)
{
	struct buf wrapped;
	buf_init(&wrapped, SEALED_SIZE_MAX);

	CK_RV rv = seal_wrap(domain, session, way, key, &wrapped);
	if (rv == CKR_OK)
		rv = seal_set_wrapped(domain, session, way,
		                      (struct bytes){ wrapped.data, wrapped.size }, object);

	buf_finish(&wrapped);
	return rv;
}

bool seal_has_untried_curve(const Craton__Object *object)
{
	const Craton__Attribute *params = object_get(object, CKA_EC_PARAMS);
	if (object_class(object) == CKO_SECRET_KEY || !params)
		return false;

	size_t count;
	const struct trial_key *keys = trial_keys(&count);
	for (size_t i = 0; i < count; i++)
		if (bytes_equal((struct bytes){ keys[i].curve, keys[i].curve_size },
		                attribute_bytes(params)))
			return false;
	return true;
}

/* Some tokens generate and wrap keys on a curve that they cannot unwrap, as SoftHSM does with SM2.
 * Such a key would stop working once it leaves the token's memory. So a key on a curve that the
 * survey has not tried is unsealed once before its creation is reported. A lasting seal is skipped,
 * because new_seal_prove tests it more thoroughly. */
CK_RV seal_check_curve(struct domain *domain, CK_SESSION_HANDLE session,
                       const Craton__Object *object)
{
	CK_OBJECT_HANDLE key;
	if (seal_is_lasting(object) || !seal_has_untried_curve(object))
		return CKR_OK;

	CK_RV rv = unseal_checked(domain, session, object, &key);
	if (rv == CKR_OK)
		return token_functions(domain_token(domain))->C_DestroyObject(session, key);
	return answer_is_inconclusive(rv) ? rv : CKR_CURVE_NOT_SUPPORTED;
}

CK_RV seal_known_key(struct domain *domain, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                     Craton__Object *object)
{
	struct plan_token token = seal_token(domain);
	struct seal_way way;
	CK_RV rv = plan_seal(&token, object, &way);
	if (rv != CKR_OK)
		return rv;

	if (way.kind == SEAL_VALUE)
		rv = seal_value_of(domain, session, key, object);
	else
		rv = seal_as(domain, session, way, key, object);
	if (rv != CKR_OK)
		return rv;

	return seal_check_curve(domain, session, object);
}

CK_RV seal_again(struct domain *domain, const Craton__Object *before, Craton__Object *after)
{
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow(domain_token(domain), &session);
	if (rv != CKR_OK)
		return rv;

	rv = seal_check_on(domain, session, before);

	/* Only the attributes may differ. The new MAC must not authenticate a wrapped key that was
	 * never checked. */
	if (rv == CKR_OK &&
	    (!well_formed(after) || after->sealed->kind != before->sealed->kind ||
	     after->sealed->format != before->sealed->format ||
	     after->sealed->generation != before->sealed->generation ||
	     !secret_equal(after->sealed->wrapped.data, after->sealed->wrapped.len,
	                   before->sealed->wrapped.data, before->sealed->wrapped.len)))
		rv = CKR_ENCRYPTED_DATA_INVALID;

	if (rv == CKR_OK)
		rv = seal_set_mac(domain, session, after);

	token_return(domain_token(domain), session, is_refused(rv) ? CKR_OK : rv);
	return rv;
}

/* The arguments with which C_UnwrapKey opens one wrapped key from a seal. */
struct opening {
	struct sealer sealer;
	struct unwrap_source from;
};

/* Prepares `out` for unwrapping `sealed`. `length` is the secret key's length in bytes, or 0 if it
 * is unknown or the key is no secret key. A SEAL_KEY_WRAP_AND_OAEP seal has two parts, of which
 * `prefers_pair` selects the exact RSA-OAEP part instead of the padded one. */
static CK_RV find_opening(struct domain *domain, CK_SESSION_HANDLE session,
                          const Craton__Sealed *sealed, size_t length, bool prefers_pair,
                          struct opening *out)
{
	struct seal_way way = { (enum seal_kind)sealed->kind, (enum seal_format)sealed->format };
	struct bytes wrapped = { sealed->wrapped.data, sealed->wrapped.len };

	if (way.format == SEAL_KEY_WRAP_AND_OAEP) {
		size_t first = rfc5649_pad_size(length) + 8;
		if (first >= wrapped.size)
			return CKR_ENCRYPTED_DATA_INVALID;

		if (prefers_pair) {
			way.format = SEAL_OAEP;
			wrapped = (struct bytes){ sealed->wrapped.data + first,
				                  wrapped.size - first };
		} else {
			way.format = SEAL_KEY_WRAP;
			wrapped.size = first;
		}
	}

	CK_RV rv = find_sealer(domain, session, way, &out->sealer);
	out->from = (struct unwrap_source){ &out->sealer.mechanism, out->sealer.unwrapping, wrapped,
		                            length };
	return rv;
}

/* Some tokens must be told the length of the key to unwrap (traits.extends_secrets). They get the
 * padded length. The sealed value begins with its own length, so zeros at its end do no harm. */
CK_RV seal_unwrap(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Sealed *sealed,
                  struct physical *physical, CK_OBJECT_HANDLE *out)
{
	const struct module *module = token_module(domain_token(domain));
	size_t length = 0;
	if (module->traits.extends_secrets && sealed->wrapped.len > 8)
		length = sealed->wrapped.len - 8;

	return seal_unwrap_sized(domain, session, sealed, length, physical, out);
}

CK_RV seal_unwrap_sized(struct domain *domain, CK_SESSION_HANDLE session,
                        const Craton__Sealed *sealed, size_t length, struct physical *physical,
                        CK_OBJECT_HANDLE *out)
{
	const struct module *module = token_module(domain_token(domain));
	struct opening opening;
	CK_RV rv = find_opening(domain, session, sealed, length, false, &opening);
	if (rv != CKR_OK)
		return rv;

	return unwrap_key_as(module, session, &opening.from, physical->list, physical->count, out);
}

/* Shortens the unwrapped `*key` to its real length, and sets `*is_padded` if this token cannot. The
 * seal does not show whether the token that made it has padded the key. If this token does not
 * report the length either, the node assumes padding exactly if this token pads keys itself. */
static CK_RV cut_padded(const struct module *module, CK_SESSION_HANDLE session,
                        const struct unwrap_source *from, const struct physical *physical,
                        CK_OBJECT_HANDLE *key, bool *is_padded)
{
	CK_ULONG told = module_read_length(module, session, *key);
	CK_RV rv = CKR_OK;
	if (told != from->length)
		rv = length_cut(module, session, from, physical, from->length, key);

	*is_padded = rv == CKR_FUNCTION_NOT_SUPPORTED && (told || !module->traits.keeps_length);
	if (rv == CKR_OK || rv == CKR_FUNCTION_NOT_SUPPORTED)
		return CKR_OK;

	module->p11->C_DestroyObject(session, *key);
	*key = 0;
	return rv;
}

static CK_RV open_sealed(struct domain *domain, CK_SESSION_HANDLE session,
                         const Craton__Object *object, struct physical *physical, bool is_lasting,
                         CK_OBJECT_HANDLE *out, bool *is_padded)
{
	*is_padded = false;
	if (object_is_resident(object))
		return CKR_KEY_UNEXTRACTABLE;
	if (object->sealed->kind == SEAL_VALUE)
		return value_import(domain, session, object, physical, out);

	const struct module *module = token_module(domain_token(domain));

	/* If the seal has both parts, choose one. The exact RSA-OAEP part takes fifty times as long
	 * to unwrap. So it is used only for keys that derive, and if the caller insists on the
	 * exact length (`is_lasting`). */
	bool prefers_pair = domain_has_pair(domain) &&
	                    (is_lasting || object_flag(object, CKA_DERIVE, false));
	struct opening opening;
	CK_RV rv = find_opening(domain, session, object->sealed,
	                        object_number(object, CKA_VALUE_LEN, 0), prefers_pair, &opening);
	if (rv != CKR_OK)
		return rv;

	rv = unwrap_key_as(module, session, &opening.from, physical->list, physical->count, out);
	if (rv != CKR_OK)
		return rv;

	if (!plan_may_be_padded(object) ||
	    opening.sealer.mechanism.mechanism != module->traits.key_wrap)
		return CKR_OK;
	return cut_padded(module, session, &opening.from, physical, out, is_padded);
}

CK_RV unseal_key(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object,
                 CK_OBJECT_HANDLE *out)
{
	CK_RV rv = seal_check_on(domain, session, object);
	if (rv != CKR_OK)
		return rv;

	return unseal_checked(domain, session, object, out);
}

CK_RV unseal_checked(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object,
                     CK_OBJECT_HANDLE *out)
{
	bool is_padded;
	return unseal_for_use(domain, session, object, out, &is_padded);
}

CK_RV unseal_for_use(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object,
                     CK_OBJECT_HANDLE *out, bool *is_padded)
{
	CK_OBJECT_CLASS class = object_class(object);
	if (class != CKO_PRIVATE_KEY && class != CKO_SECRET_KEY)
		return CKR_KEY_HANDLE_INVALID;

	struct plan_token token = seal_token(domain);
	struct physical physical = { .count = 0 };
	CK_RV rv = plan_opened_key(&physical, &token, object);
	if (rv != CKR_OK)
		return rv;

	return open_sealed(domain, session, object, &physical, false, out, is_padded);
}

CK_RV unseal_for_encryption(struct domain *domain, CK_SESSION_HANDLE session,
                            const Craton__Object *object, CK_OBJECT_HANDLE *out)
{
	struct plan_token token = seal_token(domain);
	struct physical physical = { .count = 0 };
	CK_RV rv = plan_opened_key(&physical, &token, object);
	physical_set_flag(&physical, CKA_ENCRYPT, true);

	/* Strict tokens refuse a key that can both encrypt and wrap. */
	physical_set_flag(&physical, CKA_WRAP, false);
	physical_set_flag(&physical, CKA_UNWRAP, false);
	if (rv != CKR_OK)
		return rv;

	return seal_open(domain, session, object, &physical, out);
}

void seal_session_return(struct domain *domain, CK_SESSION_HANDLE session, CK_RV rv,
                         const CK_OBJECT_HANDLE *made, size_t count)
{
	background_return_session(domain_background(domain), session, rv, made, count);
}

CK_RV seal_open(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object,
                struct physical *physical, CK_OBJECT_HANDLE *out)
{
	bool is_padded;
	return open_sealed(domain, session, object, physical, false, out, &is_padded);
}

CK_RV seal_open_exact(struct domain *domain, CK_SESSION_HANDLE session,
                      const Craton__Object *object, struct physical *physical,
                      CK_OBJECT_HANDLE *out, bool *is_padded)
{
	CK_RV rv = open_sealed(domain, session, object, physical, true, out, is_padded);

	/* If the RSA-OAEP part does not open, fall back on the padded part. This token's RSA pair
	 * may differ from the one that has sealed the key. */
	if (answer_is_refusal(rv) && object->sealed->format == SEAL_KEY_WRAP_AND_OAEP)
		return open_sealed(domain, session, object, physical, false, out, is_padded);
	return rv;
}

CK_RV seal_open_part(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object,
                     bool is_exact, CK_OBJECT_HANDLE *out)
{
	struct plan_token token = seal_token(domain);
	struct physical physical = { .count = 0 };
	struct opening opening;

	CK_RV rv = plan_opened_key(&physical, &token, object);
	if (rv == CKR_OK)
		rv = find_opening(domain, session, object->sealed,
		                  object_number(object, CKA_VALUE_LEN, 0), is_exact, &opening);
	if (rv != CKR_OK)
		return rv;

	return unwrap_key_as(token_module(domain_token(domain)), session, &opening.from,
	                     physical.list, physical.count, out);
}
