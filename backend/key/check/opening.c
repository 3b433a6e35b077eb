#include "backend/key/check/opening.h"
#include "backend/domain/domain_private.h"
#include "backend/key/check_value.h"
#include "backend/key/format/rfc5649.h"
#include "backend/key/seal_private.h"
#include "backend/token/adapt.h"
#include "backend/token/answer.h"
#include "common/messages/bytes.h"
#include <string.h>

/* The bytes that AES key wrap adds to a padded key, and the size in bytes of the AES test key. */
#define WRAP_OVERHEAD 8
#define CONTROL_KEY_SIZE 32

static const struct module *get_module(const struct sealed_key *sealed)
{
	return token_module(domain_token(sealed->domain));
}

/* Destroys `key` after a step whose result was `rv`. Returns `rv` if that step has failed, and
 * otherwise the result of C_DestroyObject. */
static CK_RV destroy_after(const struct sealed_key *sealed, CK_OBJECT_HANDLE key, CK_RV rv)
{
	CK_RV destroyed = get_module(sealed)->p11->C_DestroyObject(sealed->session, key);
	return rv == CKR_OK ? destroyed : rv;
}

/* Returns the part of the object's seal that was made by AES key wrap. The result is empty if the
 * seal's format has no such part, as with RSA-OAEP alone. */
static struct bytes find_key_wrap(const Craton__Object *object)
{
	struct bytes part = bytes_of_field(object->sealed->wrapped);
	if (object->sealed->format == SEAL_KEY_WRAP)
		return part;

	size_t size = rfc5649_pad_size(object_number(object, CKA_VALUE_LEN, 0)) + WRAP_OVERHEAD;
	if (object->sealed->format == SEAL_KEY_WRAP_AND_OAEP && size < part.size)
		return (struct bytes){ part.data, size };
	return (struct bytes){ NULL, 0 };
}

static CK_RV wrap_like_seal(const struct sealed_key *sealed, CK_OBJECT_HANDLE key, struct buf *out)
{
	const struct seal_way way = { (enum seal_kind)sealed->object->sealed->kind, SEAL_KEY_WRAP };
	return seal_wrap(sealed->domain, sealed->session, way, key, out);
}

/* ---- Prints. A key's print is the hash of the key wrapped under a domain key. AES key wrap is
 * deterministic, so equal keys have equal prints. */

static struct key_print hash_wrapping(struct bytes wrapped)
{
	struct key_print print = { .is_known = wrapped.size > 0 };
	if (print.is_known)
		sha256(&wrapped, 1, print.hash);
	return print;
}

bool key_prints_differ(const struct key_print *first, const struct key_print *second)
{
	return first->is_known && second->is_known &&
	       memcmp(first->hash, second->hash, SHA256_SIZE) != 0;
}

/* Returns true for a private key whose bare value the node has sealed, because tokens cannot wrap
 * such a key (held.h). For the same reason, it cannot be wrapped to compare it with another key. */
static bool is_held(const Craton__Object *object)
{
	return object->sealed->kind == SEAL_VALUE && object_class(object) == CKO_PRIVATE_KEY;
}

bool key_print_is_possible(const Craton__Object *object)
{
	if (object->sealed->kind == SEAL_CLOSED)
		return true;
	return !is_held(object) && object_flag(object, CKA_EXTRACTABLE, false);
}

struct key_print key_print_of_seal(const Craton__Object *object)
{
	if (object->sealed->kind == SEAL_VALUE)
		return (struct key_print){ .is_known = false };
	return hash_wrapping(find_key_wrap(object));
}

CK_RV key_print_compute(const struct sealed_key *sealed, CK_OBJECT_HANDLE key,
                        struct key_print *out)
{
	*out = (struct key_print){ .is_known = false };
	if (is_held(sealed->object))
		return CKR_OK;

	struct buf wrapped;
	buf_init(&wrapped, SEALED_SIZE_MAX);

	CK_RV rv = wrap_like_seal(sealed, key, &wrapped);
	if (rv == CKR_OK)
		*out = hash_wrapping(bytes_of_buf(&wrapped));

	buf_finish(&wrapped);
	return answer_ignore_refusal(rv);
}

CK_RV key_print_unseal(const struct sealed_key *sealed, struct key_print *out)
{
	CK_OBJECT_HANDLE key = 0;
	CK_RV rv = unseal_checked(sealed->domain, sealed->session, sealed->object, &key);
	if (rv != CKR_OK)
		return answer_is_refusal(rv) ? CKR_WRONG_RESULT : rv;

	return destroy_after(sealed, key, key_print_compute(sealed, key, out));
}

/* ---- Seals that do not open */

/* Tests whether `wrapped` passes the integrity check of AES key wrap. It is unwrapped as a secret
 * key without uses, so the token need not support the sealed key's real type. */
static CK_RV try_unwrapping(const struct sealed_key *sealed, CK_KEY_TYPE type, struct bytes wrapped)
{
	const Craton__Sealed part = {
		.kind = sealed->object->sealed->kind,
		.wrapped = { wrapped.size, (uint8_t *)(uintptr_t)wrapped.data },
	};
	struct plan_token token = seal_token(sealed->domain);
	struct physical template_ = { .count = 0 };
	plan_opaque_key(&template_, &token, type, (enum seal_kind)part.kind);

	CK_OBJECT_HANDLE key = 0;
	CK_RV rv = seal_unwrap(sealed->domain, sealed->session, &part, &template_, &key);
	return rv == CKR_OK ? destroy_after(sealed, key, rv) : rv;
}

/* Tests that the token can seal and unseal a key at all: generates an AES key or generic secret of
 * `size` bytes, wraps it and unwraps it. */
static CK_RV try_control_key(const struct sealed_key *sealed, CK_KEY_TYPE type, CK_ULONG size)
{
	CK_MECHANISM mechanism = { CKM_GENERIC_SECRET_KEY_GEN, NULL, 0 };
	if (type == CKK_AES)
		mechanism.mechanism = CKM_AES_KEY_GEN;

	struct plan_token token = seal_token(sealed->domain);
	struct physical template_ = { .count = 0 };
	plan_opaque_key(&template_, &token, type, (enum seal_kind)sealed->object->sealed->kind);
	physical_number(&template_, CKA_VALUE_LEN, size);

	CK_OBJECT_HANDLE key = 0;
	CK_RV rv = module_generate_key(get_module(sealed), sealed->session, &mechanism,
	                               template_.list, template_.count, &key);
	if (rv != CKR_OK)
		return rv;

	struct buf wrapped;
	buf_init(&wrapped, SEALED_SIZE_MAX);
	rv = destroy_after(sealed, key, wrap_like_seal(sealed, key, &wrapped));
	if (rv == CKR_OK)
		rv = try_unwrapping(sealed, type, bytes_of_buf(&wrapped));

	buf_finish(&wrapped);
	return rv;
}

/* Finds out why the token has refused to unwrap a seal, because tokens return the same codes for a
 * damaged seal as for a key that they do not support. It unwraps the seal as a generic secret. If
 * that fails too, it wraps and unwraps a new test key of the same size. If the test key works, the
 * seal is damaged, and the result is CKR_ENCRYPTED_DATA_INVALID. */
CK_RV opening_explain_refusal(const struct sealed_key *sealed, CK_RV refusal)
{
	if (sealed->object->sealed->format == SEAL_ENCRYPTED)
		return refusal;
	if (refusal == CKR_ENCRYPTED_DATA_INVALID)
		refusal = CKR_WRAPPED_KEY_INVALID;

	struct bytes wrapped = find_key_wrap(sealed->object);
	if (wrapped.size <= WRAP_OVERHEAD)
		return refusal;
	if (!answer_is_refusal(try_unwrapping(sealed, CKK_GENERIC_SECRET, wrapped)))
		return refusal;

	/* Give the test key the sealed key's real length, not its padded length. A token may refuse
	 * short secrets, and a longer test key would then pass and make a sound seal look damaged.
	 */
	CK_ULONG size = wrapped.size - WRAP_OVERHEAD;
	if (sealed->object->sealed->kind != SEAL_VALUE)
		size = object_number(sealed->object, CKA_VALUE_LEN, size);
	if (try_control_key(sealed, CKK_GENERIC_SECRET, size) == CKR_OK)
		return CKR_ENCRYPTED_DATA_INVALID;

	/* Every token of a domain can seal AES keys. If even that fails, the token is at fault. */
	CK_RV rv = try_control_key(sealed, CKK_AES, CONTROL_KEY_SIZE);
	if (rv == CKR_OK)
		return refusal;
	return answer_is_refusal(rv) ? CKR_WRONG_RESULT : rv;
}

/* ---- Opening */

CK_RV opening_unseal(const struct sealed_key *sealed, struct token_key *out, bool *is_padded)
{
	struct token *token = domain_token(sealed->domain);
	CK_SESSION_HANDLE keeper;
	*out = (struct token_key){ .generation = token_generation(token) };
	CK_RV rv = token_keeper_enter_any(token, &keeper);
	if (rv != CKR_OK)
		return rv;

	CK_OBJECT_HANDLE key = 0;
	rv = unseal_for_use(sealed->domain, keeper, sealed->object, &key, is_padded);
	if (answer_is_refusal(rv))
		rv = unseal_for_use(sealed->domain, keeper, sealed->object, &key, is_padded);
	token_keeper_leave(token);

	if (rv == CKR_OK)
		out->handle = key;
	return answer_is_refusal(rv) ? opening_explain_refusal(sealed, rv) : rv;
}

CK_RV opening_confirm(const struct sealed_key *sealed, CK_OBJECT_HANDLE key)
{
	struct key_print print = { .is_known = false },
			 expected = key_print_of_seal(sealed->object);
	CK_RV rv = CKR_OK;
	if (key_print_is_possible(sealed->object))
		rv = key_print_compute(sealed, key, &print);

	bool has_both = print.is_known && expected.is_known;
	if (rv != CKR_OK || (has_both && !key_prints_differ(&print, &expected)))
		return rv;

	enum key_match match;
	rv = check_value_compare(sealed->domain, sealed->session, key, sealed->object, &match);
	if (rv != CKR_OK || match == KEY_MATCHES)
		return rv;

	/* If `has_both` is true here, wrapping `key` has given other bytes than the seal has. An
	 * AES key has only one encoding, so `key` is then wrong. A key of another type may just be
	 * encoded differently by this token, so it is compared below with a second copy from the
	 * seal. */
	if (has_both && object_key_type(sealed->object) == CKK_AES)
		return CKR_WRONG_RESULT;
	bool has_later_check_value = check_value_is_deferred(sealed->object) &&
	                             !check_value_needs_seal(sealed->object);
	if (!print.is_known && match == KEY_UNTESTED && !has_later_check_value)
		return CKR_OK;
	if (!print.is_known)
		return check_value_compare_copy(sealed->domain, sealed->session, key,
		                                sealed->object);

	rv = key_print_unseal(sealed, &expected);
	if (rv == CKR_OK && key_prints_differ(&print, &expected))
		return CKR_WRONG_RESULT;
	return rv;
}

static CK_RV load_once(const struct sealed_key *sealed, struct token_key *out, bool *is_padded)
{
	CK_RV rv = opening_unseal(sealed, out, is_padded);
	if (rv == CKR_OK)
		rv = opening_confirm(sealed, out->handle);

	if (rv != CKR_OK) {
		token_key_destroy(domain_token(sealed->domain), out);
		out->handle = 0;
	}
	return rv;
}

CK_RV opening_load(const struct sealed_key *sealed, struct token_key *out, bool *is_padded)
{
	CK_RV rv = load_once(sealed, out, is_padded);
	if (rv != CKR_WRONG_RESULT)
		return rv;

	rv = load_once(sealed, out, is_padded);
	if (rv == CKR_OK)
		domain_note_wrong_result(sealed->domain);
	return rv;
}

/* ---- Attributes */

/* Returns CKR_WRONG_RESULT if `key` contradicts the modulus or the check value in its object. The
 * check value is compared only for a generated AES key. For a derived key, early releases stored
 * the check value that the token reported, which can be wrong. For other key types, tokens compute
 * different check values. */
static CK_RV compare_attributes(const struct sealed_key *sealed, CK_OBJECT_HANDLE key)
{
	const Craton__Object *object = sealed->object;
	struct bytes modulus = attribute_bytes(object_get(object, CKA_MODULUS));
	if (modulus.size)
		return module_confirm_attribute(get_module(sealed), sealed->session, key,
		                                CKA_MODULUS, modulus);
	if (object_key_type(object) != CKK_AES || !object_flag(object, CKA_LOCAL, false))
		return CKR_OK;

	CK_RV rv = check_value_confirm(sealed->domain, sealed->session, key, object);
	if (rv == CKR_WRONG_RESULT && !check_value_is_reliable(sealed->domain, sealed->session))
		return CKR_OK;
	return rv;
}

CK_RV opening_compare_attributes(const struct sealed_key *sealed, CK_OBJECT_HANDLE key)
{
	CK_RV rv = compare_attributes(sealed, key);
	if (rv == CKR_WRONG_RESULT)
		rv = compare_attributes(sealed, key);
	return rv == CKR_WRONG_RESULT ? CKR_ENCRYPTED_DATA_INVALID : rv;
}

/* ---- Verifying */

static CK_RV verify_data(const struct sealed_key *sealed)
{
	struct secret *value = NULL;
	CK_RV rv = unseal_data_confirmed(sealed->domain, sealed->session, sealed->object, &value);
	secret_destroy(value);
	return answer_is_refusal(rv) ? opening_explain_refusal(sealed, rv) : rv;
}

static CK_RV verify_object(const struct sealed_key *sealed)
{
	CK_RV rv = seal_check_on(sealed->domain, sealed->session, sealed->object);
	if (rv != CKR_OK || object_is_resident(sealed->object))
		return rv;
	if (object_class(sealed->object) == CKO_DATA)
		return verify_data(sealed);

	struct token_key key;
	bool is_padded;
	rv = opening_load(sealed, &key, &is_padded);
	if (rv != CKR_OK)
		return rv;

	rv = opening_compare_attributes(sealed, key.handle);
	token_key_destroy(domain_token(sealed->domain), &key);
	return rv;
}

enum seal_verdict opening_verify(struct domain *domain, const Craton__Object *object, CK_RV *rv)
{
	*rv = CKR_OK;
	if (!object->sealed)
		return SEAL_SOUND;

	struct sealed_key sealed = { .domain = domain, .object = object };
	*rv = token_borrow(domain_token(domain), &sealed.session);
	if (*rv != CKR_OK)
		return SEAL_TOKEN_FAILED;

	*rv = verify_object(&sealed);
	token_return(domain_token(domain), sealed.session, *rv);

	if (*rv == CKR_OK)
		return SEAL_SOUND;
	if (*rv == CKR_ENCRYPTED_DATA_INVALID)
		return SEAL_DAMAGED;
	if (answer_is_inconclusive(*rv))
		return SEAL_TOKEN_FAILED;
	if (answer_classify(*rv) == ANSWER_AMBIGUOUS && domain_probe(domain) != CKR_OK)
		return SEAL_TOKEN_FAILED;
	return SEAL_UNSUPPORTED;
}
