/* Unseals keys: unwraps the key in a seal into a session object of the token. This file chooses the
 * part of the seal to open, and removes the padding that a token may have added to a secret key. */
#include "backend/key/seal.h"
#include "backend/token/answer.h"
#include "backend/key/length.h"
#include "backend/key/format/rfc5649.h"
#include "backend/key/seal_private.h"
#include "backend/token/unwrap.h"

/* The arguments with which C_UnwrapKey opens one wrapped key from a seal. */
struct opening {
	struct sealer sealer;
	struct unwrap_source from;
};

/* Prepares `out` for unwrapping `sealed`. `length` is the secret key's length in bytes, or 0 if it
 * is unknown or the key is not a secret key. A SEAL_KEY_WRAP_AND_OAEP seal holds the key twice:
 * first under AES key wrap, which may have padded it, and then under RSA-OAEP, which keeps its
 * length. `prefers_pair` selects the RSA-OAEP part. */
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

	CK_RV rv = seal_find_sealer(domain, session, way, &out->sealer);
	out->from = (struct unwrap_source){ &out->sealer.mechanism, out->sealer.unwrapping, wrapped,
		                            length };
	return rv;
}

/* Unwraps a value that was sealed as a generic secret. Some tokens must be told the length of the
 * secret (traits.extends_secrets). They get the padded length, which is the size of the wrapping
 * minus 8. The padding does no harm, because the sealed value begins with its real length. */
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

/* Shortens the unwrapped `*key` to its real length, because the token that sealed it may have
 * padded it with zeros. If this token cannot shorten keys, `*is_padded` tells whether the key has
 * padding. The seal does not show that, so the length that this token reports decides. If it
 * reports none, the key counts as padded only if this token itself pads keys when it wraps them. */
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

	/* A seal may hold the key twice: under AES key wrap, which may pad it, and under RSA-OAEP,
	 * which keeps its length. The RSA-OAEP part takes fifty times as long to unwrap. So it is
	 * used only if the key has CKA_DERIVE, or if the caller insists on the key's real length
	 * (`is_lasting`). */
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

	/* If the seal's RSA-OAEP part does not unwrap, use its AES key wrap part, in which the key
	 * may be padded. This token's RSA pair may differ from the pair under which the key was
	 * sealed. */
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
