#include "backend/key/physical.h"
#include "backend/token/answer.h"
#include "node/object/object.h"
#include "node/proof/proof.h"
#include <string.h>

bool deferred_check_is_allowed(const struct context *context, const Craton__Object *object)
{
	return object_class(object) == CKO_SECRET_KEY && !object_flag(object, CKA_TOKEN, true) &&
	       !proofs_are_tokens_unlike(context->node);
}

/* Computes the check value twice and compares the results. The value may become a stored
 * attribute, so a miscalculation of the token would be permanent. */
static CK_RV compute_twice(struct domain *domain, const Craton__Object *object,
                           uint8_t out[CHECK_VALUE_SIZE])
{
	uint8_t again[CHECK_VALUE_SIZE];
	CK_RV rv = check_value_compute(domain, object, out);
	if (rv == CKR_OK)
		rv = check_value_compute(domain, object, again);
	if (rv == CKR_OK && memcmp(out, again, sizeof again) != 0)
		return CKR_WRONG_RESULT;
	return rv;
}

CK_RV deferred_check_read(struct context *context, const Craton__Object *object, struct buf *out)
{
	struct domain *domain = context->node->domain;
	uint8_t *value = buf_extend(out, CHECK_VALUE_SIZE);
	if (!value)
		return CKR_HOST_MEMORY;
	if (domain_checks_results(domain))
		return compute_twice(domain, object, value);
	return check_value_compute(domain, object, value);
}

static CK_RV copy_with_check_value(struct context *context, const Craton__Object *object,
                                   Craton__Object **out)
{
	uint8_t value[CHECK_VALUE_SIZE];
	CK_RV rv = context_check_opened(context,
	                                compute_twice(context->node->domain, object, value));
	if (rv != CKR_OK)
		return rv;

	*out = object_copy(object);
	if (!*out)
		return CKR_HOST_MEMORY;
	return object_set_value(*out, CKA_CHECK_VALUE, (struct bytes){ value, sizeof value });
}

/* If the key's CKA_CHECK_VALUE is not computed yet and `changes` need it, sets *out to a copy of
 * the key that has it. A change of CKA_ENCRYPT needs it too. A key that may encrypt computes the
 * value itself, while any other key needs a temporary copy for that. The token has been tested only
 * for the case that applies to the key now. */
CK_RV deferred_check_prepare_change(struct context *context, const Craton__Object *object,
                                    const struct attribute_list *changes, Craton__Object **out)
{
	bool is_needed = attribute_list_bool(changes, CKA_TOKEN, false) ||
	                 attribute_list_get(changes, CKA_CHECK_VALUE) ||
	                 attribute_list_get(changes, CKA_ENCRYPT);
	if (!is_needed || !check_value_is_deferred(object))
		return CKR_OK;

	return copy_with_check_value(context, object, out);
}

CK_RV deferred_check_prepare_wrap(struct context *context, const Craton__Object *object,
                                  const struct attribute_list *wrapper, Craton__Object **out)
{
	bool is_needed = check_value_is_deferred(object) &&
	                 rules_template_has(wrapper, CKA_WRAP_TEMPLATE, CKA_CHECK_VALUE);
	return is_needed ? copy_with_check_value(context, object, out) : CKR_OK;
}
