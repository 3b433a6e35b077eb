#include "backend/key/use/usable.h"
#include "backend/domain/domain_private.h"
#include "backend/key/use/operate_private.h"
#include "backend/key/seal_private.h"
#include "backend/token/adapt.h"
#include "backend/token/answer.h"
#include "common/cryptoki/key/curve.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/key_types.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include "common/cryptoki/key/parameter_set.h"

#define USUAL_SECRET_SIZE_MIN 16
#define USUAL_SECRET_SIZE_MAX 64
#define FIXED_SECRET_WRAPPED_SIZE_MAX 32 /* a DES3 key under RFC 5649 */
#define DIGEST_SIZE 32

/* Returns true if an unwrapped secret key has a length that is invalid for its type, which some
 * tokens do not check. A type with a fixed length, such as DES3, has no CKA_VALUE_LEN, so the size
 * of the sealed key is checked instead. Such a key is rejected only if it is too long, because a
 * shorter key may be valid for a related type, such as DES2. */
static bool has_wrong_size(const Craton__Object *object)
{
	struct attribute_list list = object_list(object);
	const struct key_type *type = key_type_of(&list);
	if (object_class(object) != CKO_SECRET_KEY || !object->sealed || !type->sizes[0])
		return false;

	if (type->layout == KEY_LAYOUT_FIXED_SECRET)
		return object->sealed->format == SEAL_KEY_WRAP &&
		       object->sealed->wrapped.len > FIXED_SECRET_WRAPPED_SIZE_MAX;
	return !key_type_takes_size(type,
	                            attribute_list_ulong(&list, CKA_VALUE_LEN, type->sizes[0]));
}

/* Returns true if the new key must be loaded once to show that the token can do so. A generated key
 * on a curve needs no such test: either the survey has tried its curve, or seal_check_curve has
 * already unsealed it. */
static bool needs_trial(const Craton__Object *object, enum key_origin origin)
{
	struct attribute_list list = object_list(object);
	uint64_t size = attribute_list_ulong(&list, CKA_VALUE_LEN, USUAL_SECRET_SIZE_MIN);

	if (!object->sealed)
		return false;

	/* A stored key has just been unsealed to test its new seal, so it need not be loaded again.
	 * The exception is an unwrapped private key, which must also be used once. */
	if (object_is_stored(object) &&
	    (origin != ORIGIN_UNWRAPPED || object_class(object) != CKO_PRIVATE_KEY))
		return false;
	if (object_class(object) == CKO_SECRET_KEY)
		return size && (size < USUAL_SECRET_SIZE_MIN || size > USUAL_SECRET_SIZE_MAX);
	return object_class(object) == CKO_PRIVATE_KEY &&
	       (origin != ORIGIN_GENERATED || !attribute_list_get(&list, CKA_EC_PARAMS));
}

/* Returns the first mechanism for the key's type that signs without hashing, or NULL if there is
 * none. X25519 and X448 keys get NULL, because they cannot sign even if their type is
 * CKK_EC_EDWARDS. */
static const struct mechanism_facts *find_signature(const Craton__Object *object)
{
	struct attribute_list list = object_list(object);
	const Craton__Attribute *params = attribute_list_get(&list, CKA_EC_PARAMS);
	const char *algorithm = NULL;
	if (params)
		algorithm =
			curve_algorithm((struct bytes){ params->value.data, params->value.len });

	size_t count;
	const struct mechanism_facts *all = mechanism_facts_all(&count);
	if (algorithm && algorithm[0] == 'X')
		return NULL;

	for (size_t i = 0; i < count; i++)
		if (all[i].uses & CKF_SIGN && !all[i].hash &&
		    all[i].key_type == object_key_type(object))
			return &all[i];
	return NULL;
}

/* Returns true if `rv`, the result of using the new key once as a test, is to be reported as the
 * key's fault. A refusal by the token's policy or for a missing mechanism is not, because the key
 * may have other uses. CKR_KEY_SIZE_RANGE is the key's fault only for a post-quantum key: the token
 * is known to accept its size, and NSS returns CKR_KEY_SIZE_RANGE for any malformed ML-DSA key. */
static bool is_about_key(const Craton__Object *object, CK_RV rv)
{
	struct attribute_list list = object_list(object);
	if (rv == CKR_KEY_SIZE_RANGE)
		return parameter_set_of(&list) != NULL;

	return answer_classify(rv) != ANSWER_CALL || rv == CKR_ARGUMENTS_BAD ||
	       rv == CKR_KEY_TYPE_INCONSISTENT || rv == CKR_TEMPLATE_INCOMPLETE;
}

static CK_RV try_signature(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session,
                           const Craton__Object *object, CK_OBJECT_HANDLE key)
{
	if (!object_flag(object, CKA_SIGN, false))
		return CKR_OK;

	const struct mechanism_facts *facts = find_signature(object);
	if (!facts)
		return CKR_OK;

	struct attribute_list list = object_list(object);
	const Craton__Attribute *order = attribute_list_get(&list, CKA_SUBPRIME);
	uint8_t digest[DIGEST_SIZE];
	sha256(&(struct bytes){ object->id.data, object->id.len }, 1, digest);
	struct bytes data = { digest, sizeof digest };
	if (order && order->value.len < sizeof digest)
		data.size = order->value.len;

	CK_MECHANISM mechanism = { facts->type, NULL, 0 };
	struct buf signature;
	buf_init(&signature, ATTRIBUTE_SIZE_MAX);
	CK_RV rv = operate_on(p11, session, CRATON__CRYPT_KIND__SIGN, &mechanism, key, &data, NULL,
	                      &signature);
	buf_finish(&signature);
	return rv;
}

/* Tests an ML-KEM key by decapsulating a ciphertext of zeros. That must succeed, because every
 * ciphertext of the right length gives a secret (FIPS 203, 6.3). The caller destroys `*secret`. */
static CK_RV try_decapsulation(struct domain *domain, CK_SESSION_HANDLE session,
                               const Craton__Object *object, CK_OBJECT_HANDLE key,
                               CK_OBJECT_HANDLE *secret)
{
	const struct module *module = token_module(domain_token(domain));
	struct attribute_list list = object_list(object);
	const struct parameter_set *set = parameter_set_of(&list);
	CK_BYTE ciphertext[PARAMETER_SET_CIPHERTEXT_SIZE_MAX] = { 0 };
	struct physical physical = { .count = 0 };
	struct adapted template_;
	CK_OBJECT_HANDLE made = 0;
	if (!set || !module->p11_3_2 || !attribute_is_true(&list, CKA_DECAPSULATE))
		return CKR_OK;

	physical_number(&physical, CKA_CLASS, CKO_SECRET_KEY);
	physical_number(&physical, CKA_KEY_TYPE, CKK_GENERIC_SECRET);
	physical_number(&physical, CKA_VALUE_LEN, ML_KEM_SECRET_SIZE);
	physical_flag(&physical, CKA_TOKEN, false);
	physical_flag(&physical, CKA_SENSITIVE, true);
	adapt_template(&template_, &module->traits, CKO_SECRET_KEY, physical.list, physical.count);

	CK_RV rv = module->p11_3_2->C_DecapsulateKey(
		session, &(CK_MECHANISM){ CKM_ML_KEM, NULL, 0 }, key, template_.list,
		template_.count, ciphertext, set->ciphertext_size, &made);
	*secret = rv == CKR_OK ? made : 0;
	return rv;
}

CK_RV usable_check_type(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session,
                        const Craton__Object *object, CK_OBJECT_HANDLE key)
{
	CK_KEY_TYPE type = object_key_type(object);
	CK_ATTRIBUTE attribute = { CKA_KEY_TYPE, &type, sizeof type };
	CK_RV rv = p11->C_GetAttributeValue(session, key, &attribute, 1);
	if (answer_is_transient(rv))
		return rv;

	return rv == CKR_OK && type != object_key_type(object) ? CKR_WRAPPED_KEY_INVALID : CKR_OK;
}

CK_RV usable_check(struct domain *domain, const Craton__Object *object, enum key_origin origin)
{
	struct token *token = domain_token(domain);
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key = 0, secret = 0;
	if (origin == ORIGIN_UNWRAPPED && has_wrong_size(object))
		return CKR_KEY_SIZE_RANGE;
	if (!needs_trial(object, origin))
		return CKR_OK;

	CK_RV rv = token_borrow(token, &session);
	if (rv != CKR_OK)
		return rv;

	CK_RV used_rv = CKR_OK;
	rv = unseal_checked(domain, session, object, &key);
	if (rv == CKR_OK && origin == ORIGIN_UNWRAPPED && object_class(object) == CKO_PRIVATE_KEY) {
		if (object_key_type(object) == CKK_ML_KEM)
			used_rv = try_decapsulation(domain, session, object, key, &secret);
		else
			used_rv = try_signature(token_functions(token), session, object, key);
	}

	seal_session_return(domain, session, rv == CKR_OK ? used_rv : rv,
	                    (const CK_OBJECT_HANDLE[]){ key, secret }, 2);

	if (rv == CKR_OK && is_about_key(object, used_rv))
		return used_rv;
	return rv;
}
