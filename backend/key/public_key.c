#include "backend/key/make/plan.h"
#include "backend/key/seal_private.h"
#include "backend/token/adapt.h"
#include "common/base/array.h"
#include "common/cryptoki/attribute/attribute_form.h"
#include "common/cryptoki/key/curve.h"
#include "common/cryptoki/key/key_types.h"

/* Copies the public key's numbers, curve or point from `object` to `parts`, in canonical form. The
 * conversion is needed because older nodes stored them exactly as the application gave them. */
static CK_RV take_public_parts(const Craton__Object *object, struct attribute_list *parts)
{
	struct attribute_list list = object_list(object);
	const struct key_type *key_type = key_type_of(&list);

	for (size_t i = 0; i < list.count; i++) {
		const Craton__Attribute *part = list.items[i];
		CK_ATTRIBUTE_TYPE type = (CK_ATTRIBUTE_TYPE)part->type;
		if (!key_type_find_part(key_type, CKO_PUBLIC_KEY, type))
			continue;
		if (attribute_list_set(parts, type, part->value.data, part->value.len) != ERR_OK)
			return CKR_HOST_MEMORY;
	}

	return attributes_set_forms(&list, parts);
}

static CK_RV create_public(const struct module *module, CK_SESSION_HANDLE session,
                           const Craton__Object *object, struct physical physical,
                           const struct attribute_list *parts, CK_OBJECT_HANDLE *out)
{
	plan_parameter_set(&physical, object);

	for (size_t i = 0; i < parts->count; i++)
		if (parts->items[i]->type != CKA_PARAMETER_SET)
			physical_bytes(&physical, (CK_ATTRIBUTE_TYPE)parts->items[i]->type,
			               parts->items[i]->value.data, parts->items[i]->value.len);

	return module_create_object(module, session, physical.list, physical.count, out);
}

/* Removes the DER header from the CKA_EC_POINT of an Edwards or Montgomery key. Since PKCS#11 3.1,
 * that attribute holds the plain bytes of RFC 8032, and some tokens accept only this form. Returns
 * false for other keys. */
static bool set_plain_point(struct attribute_list *parts)
{
	struct bytes params = attribute_list_bytes(parts, CKA_EC_PARAMS);
	struct bytes point = attribute_list_bytes(parts, CKA_EC_POINT);
	if (!curve_algorithm(params))
		return false;

	struct buf plain;
	buf_init(&plain, ATTRIBUTE_SIZE_MAX);
	bool done = curve_point(params, point, &plain) == CKR_OK;
	if (done)
		done = attribute_list_set(parts, CKA_EC_POINT, plain.data, plain.size) == ERR_OK;

	buf_finish(&plain);
	return done;
}

/* Reads the new public key back from the token, and destroys it if it differs from `parts`. Data
 * that was encrypted or wrapped under a wrong public key could never be recovered. */
static CK_RV confirm_public(const struct module *module, CK_SESSION_HANDLE session,
                            const struct attribute_list *parts, CK_OBJECT_HANDLE key)
{
	static const CK_ATTRIBUTE_TYPE types[] = { CKA_MODULUS, CKA_EC_POINT, CKA_VALUE };
	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < COUNT(types); i++)
		rv = module_confirm_attribute(module, session, key, types[i],
		                              attribute_list_bytes(parts, types[i]));

	if (rv != CKR_OK)
		module->p11->C_DestroyObject(session, key);
	return rv;
}

/* Returns true if the token may make results with this public key that only their recipient can
 * check. A wrongly loaded point would not lie on its curve, so an EC key does not count. */
static bool encrypts_in_token(const Craton__Object *object)
{
	if (object_key_type(object) != CKK_RSA)
		return object_flag(object, CKA_ENCAPSULATE, false);
	return object_flag(object, CKA_WRAP, false) ||
	       (object_flag(object, CKA_ENCRYPT, false) && digest_host_policy());
}

CK_RV load_public_key_as(const struct module *module, CK_SESSION_HANDLE session,
                         const Craton__Object *object, const struct physical *template_,
                         CK_OBJECT_HANDLE *out)
{
	struct attribute_list parts = { 0 };
	CK_RV rv = take_public_parts(object, &parts);
	if (rv == CKR_OK)
		rv = create_public(module, session, object, *template_, &parts, out);

	/* If the token has refused the key, it may want an Edwards or Montgomery point without its
	 * DER header. Retry in that form. */
	bool is_refused = rv == CKR_ATTRIBUTE_VALUE_INVALID || rv == CKR_TEMPLATE_INCONSISTENT ||
	                  rv == CKR_FUNCTION_FAILED;
	if (is_refused && set_plain_point(&parts))
		rv = create_public(module, session, object, *template_, &parts, out);

	if (rv == CKR_OK && (object_is_stored(object) || encrypts_in_token(object)))
		rv = confirm_public(module, session, &parts, *out);

	attribute_list_finish(&parts);
	return rv;
}

CK_RV load_public_key(const struct module *module, CK_SESSION_HANDLE session,
                      const Craton__Object *object, CK_OBJECT_HANDLE *out)
{
	struct physical physical = { .count = 0 };
	plan_identity(&physical, &(struct plan_token){ .traits = module->traits }, object);
	physical_flag(&physical, CKA_PRIVATE, false);

	return load_public_key_as(module, session, object, &physical, out);
}
