#include "backend/key/check/repetition.h"
#include "backend/key/check/opening.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include <string.h>

/* Hashes of the value and of the attributes of a new key, by which two creations are compared. */
struct made_print {
	struct key_print key;
	uint8_t attributes[SHA256_SIZE];
};

/* Returns true for the attributes that are ignored when a new key is compared with a second one
 * made from the same inputs. The second key is created without them, so that it is treated as an
 * ordinary session key. */
static bool is_omitted(uint64_t type)
{
	return type == CKA_TOKEN || type == CKA_ID;
}

static void hash_attributes(const Craton__Object *object, uint8_t out[SHA256_SIZE])
{
	memset(out, 0, SHA256_SIZE);
	for (size_t i = 0; i < object->n_attributes; i++) {
		const Craton__Attribute *attribute = object->attributes[i];
		const struct bytes parts[] = { { out, SHA256_SIZE },
			                       { &attribute->type, sizeof attribute->type },
			                       attribute_bytes(attribute) };
		if (!is_omitted(attribute->type))
			sha256(parts, COUNT(parts), out);
	}
}

static CK_RV take_print(struct domain *domain, const Craton__Object *object, struct made_print *out)
{
	const Craton__Sealed *seal = object->sealed;
	hash_attributes(object, out->attributes);
	out->key = key_print_of_seal(object);

	if (seal->kind == SEAL_VALUE && seal->format == SEAL_KEY_WRAP) {
		sha256(&(struct bytes){ seal->wrapped.data, seal->wrapped.len }, 1, out->key.hash);
		out->key.is_known = true;
	}
	if (seal->format != SEAL_OAEP)
		return CKR_OK;

	struct sealed_key sealed = { .domain = domain, .object = object };
	CK_RV rv = token_borrow(domain_token(domain), &sealed.session);
	if (rv != CKR_OK)
		return rv;

	rv = key_print_unseal(&sealed, &out->key);
	token_return(domain_token(domain), sealed.session, rv);
	return rv;
}

static bool is_same_key(const struct made_print *first, const struct made_print *second)
{
	return !key_prints_differ(&first->key, &second->key) &&
	       memcmp(first->attributes, second->attributes, SHA256_SIZE) == 0;
}

static CK_RV make_again(struct domain *domain, const struct key_recipe *recipe,
                        const Craton__Object *blank, struct made_print *out)
{
	Craton__Object *twin = object_copy(blank);
	if (!twin)
		return CKR_HOST_MEMORY;
	object_remove(twin, CKA_TOKEN);
	object_remove(twin, CKA_ID);

	CK_RV rv = recipe->make(domain, recipe->input, KEEP_NOTHING, twin);
	if (rv == CKR_OK)
		rv = take_print(domain, twin, out);

	craton__object__free_unpacked(twin, NULL);
	return rv;
}

/* Creates the key a second time from `blank`, the object as it was before the first creation.
 * Returns CKR_WRONG_RESULT if the result differs from `object`. */
static CK_RV confirm_key(struct domain *domain, const struct key_recipe *recipe,
                         const Craton__Object *blank, const Craton__Object *object)
{
	/* Skip the second creation if the key's check value shows that the key is right. That holds
	 * only for a check value that the token has computed. One from the application's template
	 * proves nothing, because the token may not have verified it. */
	if (recipe->is_evident && !object_get(blank, CKA_CHECK_VALUE) &&
	    recipe->is_evident(recipe->input, object))
		return CKR_OK;

	struct made_print first, second, third;
	CK_RV rv = take_print(domain, object, &first);
	if (rv == CKR_OK)
		rv = make_again(domain, recipe, blank, &second);
	if (rv != CKR_OK)
		return answer_is_refusal(rv) ? CKR_WRONG_RESULT : rv;
	if (is_same_key(&first, &second))
		return CKR_OK;

	/* The two keys differ. That is no fault if the mechanism is randomised. So if it may be,
	 * create a third key, and accept the result if all three differ. */
	bool is_random = recipe->may_be_random &&
	                 make_again(domain, recipe, blank, &third) == CKR_OK &&
	                 !is_same_key(&first, &third) && !is_same_key(&second, &third);
	return is_random ? CKR_OK : CKR_WRONG_RESULT;
}

/* Returns true for the codes with which the node rejects a new key whose attributes, as the token
 * reports them, contradict the template. The template may be wrong, but so may the token's answer.
 * The caller creates the key again to find out which. */
static bool may_follow_wrong_result(CK_RV rv)
{
	return rv == CKR_ATTRIBUTE_VALUE_INVALID || rv == CKR_TEMPLATE_INCONSISTENT ||
	       rv == CKR_WRAPPED_KEY_INVALID || rv == CKR_FUNCTION_NOT_SUPPORTED ||
	       rv == CKR_CURVE_NOT_SUPPORTED || rv == CKR_PARAMETER_SET_NOT_SUPPORTED;
}

CK_RV repetition_make_key(struct domain *domain, const struct key_recipe *recipe,
                          Craton__Object *object)
{
	if (!object_is_stored(object))
		return recipe->make(domain, recipe->input, recipe->keeping, object);

	Craton__Object *blank = object_copy(object);
	if (!blank)
		return CKR_HOST_MEMORY;

	CK_RV rv = recipe->make(domain, recipe->input, recipe->keeping, object);
	if (rv == CKR_OK)
		rv = confirm_key(domain, recipe, blank, object);
	else if (may_follow_wrong_result(rv) &&
	         recipe->make(domain, recipe->input, KEEP_NOTHING, blank) == CKR_OK)
		rv = CKR_WRONG_RESULT;

	craton__object__free_unpacked(blank, NULL);
	return rv;
}
