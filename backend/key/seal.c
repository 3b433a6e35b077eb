/* Seals keys: wraps a key under a domain key, and computes and checks the MAC over the wrapped key
 * and its attributes. unseal.c unwraps the keys again. */
#include "backend/key/seal.h"
#include "backend/domain/domain_private.h"
#include "backend/token/answer.h"
#include "backend/key/seal_private.h"
#include "backend/key/trial.h"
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

bool seal_is_checked(const struct domain *domain, const Craton__Object *object)
{
	return object_is_stored(object) || domain_checks_results(domain);
}

struct plan_token seal_token(struct domain *domain)
{
	return (struct plan_token){ token_traits(domain_token(domain)), domain_is_trusted(domain),
		                    domain_seals_by_pair(domain) };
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
                       const Craton__Object *object, bool must_confirm, uint8_t out[SHA256_SIZE])
{
	struct mac_input input;
	CK_RV rv = mac_input_init(&input, object);
	if (rv == CKR_OK && must_confirm)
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
	bool must_confirm = seal_is_lasting(object) || domain_checks_results(domain);
	CK_RV rv = seal_compute_mac(domain, session, object, must_confirm, mac);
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

static CK_RV find_pair(struct domain *domain, CK_SESSION_HANDLE session, struct sealer *out)
{
	struct domain_pair pair;
	CK_RV rv = domain_pair_handles(domain, session, &pair);
	*out = (struct sealer){ domain_pair_mechanism, pair.public_half, pair.private_half };

	if (rv == CKR_OK && !pair.private_half)
		return CKR_FUNCTION_NOT_SUPPORTED;
	return rv;
}

CK_RV seal_find_sealer(struct domain *domain, CK_SESSION_HANDLE session, struct seal_way way,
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
	CK_RV rv = seal_find_sealer(domain, session, way, &sealer);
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

/* Checks that the token can unseal a new key, if the survey (the node's test of its token) has not
 * tried the key's curve. Some tokens generate and wrap keys on a curve that they cannot unwrap, as
 * SoftHSM does with SM2. Such a key would stop working once it leaves the token's memory. A key
 * that may be stored (seal_is_lasting) is skipped here, because new_seal_prove tests its seal more
 * thoroughly. */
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

void seal_session_return(struct domain *domain, CK_SESSION_HANDLE session, CK_RV rv,
                         const CK_OBJECT_HANDLE *made, size_t count)
{
	background_return_session(domain_background(domain), session, rv, made, count);
}
