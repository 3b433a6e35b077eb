/* CKA_EC_PARAMS reads back as the application gave it, because programs rebuild public keys from
 * it. The rules and the token work with the curve's object identifier, so the given form is put
 * back when the objects are complete. */
#include "backend/key/physical.h"
#include "node/object/creation.h"
#include "common/cryptoki/attribute/attribute_match.h"

/* Sets CKA_EC_PARAMS to `given`. A sealed key is sealed again, because its HMAC covers the
 * attributes. */
static CK_RV set_curve(struct context *context, const Craton__Attribute *given,
                       Craton__Object *object)
{
	Craton__Object *before = object_copy(object);
	CK_RV rv = CKR_HOST_MEMORY;
	if (before)
		rv = object_set_value(object, CKA_EC_PARAMS, attribute_bytes(given));
	if (rv == CKR_OK && object->sealed)
		rv = context_check_rv(context, seal_again(context->node->domain, before, object));

	object_destroy(before);
	return rv;
}

static bool has_other_form(const Craton__Object *object, const Craton__Attribute *given)
{
	struct attribute_list list = object_list(object);
	return !bytes_equal(attribute_list_bytes(&list, CKA_EC_PARAMS), attribute_bytes(given)) &&
	       attribute_matches(&list, given);
}

CK_RV creation_keep_given_curve(struct creation *creation)
{
	const Craton__Attribute *given = attribute_list_get(&creation->templates[0], CKA_EC_PARAMS);
	if (!given || !given->value.len)
		return CKR_OK;

	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < creation->count; i++)
		if (has_other_form(creation->objects[i], given))
			rv = set_curve(creation->context, given, creation->objects[i]);
	return rv;
}
