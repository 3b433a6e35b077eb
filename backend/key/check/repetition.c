#include "backend/key/check/repetition.h"
#include "backend/domain/domain_private.h"
#include "backend/key/check/new_seal.h"
#include "backend/token/answer.h"
#include "backend/key/seal_private.h"
#include "common/messages/bytes.h"

/* A further making of a key. */
struct repetition {
	struct domain *domain;
	const struct key_recipe *recipe;

	/* The object as it was before the first making. */
	const Craton__Object *blank;

	/* The key that was made again, or NULL, and its print. */
	Craton__Object *object;
	struct key_print print;
};

/* Returns true for an attribute in which two sound makings of `object` may differ. A stored key is
 * repeated as an ordinary session key. A session key may get its check value only later. */
static bool may_differ(const Craton__Object *object, const Craton__Object *again, uint64_t type)
{
	if (object_is_stored(object))
		return type == CKA_TOKEN || type == CKA_ID;
	return type == CKA_CHECK_VALUE && object->defers_check_value != again->defers_check_value;
}

/* Returns true if `other` has each attribute of `some` with the same value. One of the two is the
 * first making `object`, and the other is `again`. */
static bool has_attributes_of(const Craton__Object *some, const Craton__Object *other,
                              const Craton__Object *object, const Craton__Object *again)
{
	for (size_t i = 0; i < some->n_attributes; i++) {
		const Craton__Attribute *attribute = some->attributes[i];
		const Craton__Attribute *found = object_get(other, attribute->type);
		bool is_same = found &&
		               bytes_equal(attribute_bytes(found), attribute_bytes(attribute));
		if (!is_same && !may_differ(object, again, attribute->type))
			return false;
	}
	return true;
}

/* Returns true if two session keys have equal seals and attributes, but other MACs. The first key
 * could then never be loaded again. */
static bool do_macs_differ(const Craton__Object *object, const Craton__Object *again)
{
	const Craton__Sealed *first = object->sealed, *second = again->sealed;
	return !object_is_stored(object) && object->n_attributes == again->n_attributes &&
	       bytes_equal(bytes_of_field(first->wrapped), bytes_of_field(second->wrapped)) &&
	       !secret_equal(first->mac.data, first->mac.len, second->mac.data, second->mac.len);
}

static bool is_same_key(const struct repetition *first, const struct repetition *second)
{
	const Craton__Object *object = first->object, *again = second->object;
	return !key_prints_differ(&first->print, &second->print) &&
	       has_attributes_of(object, again, object, again) &&
	       has_attributes_of(again, object, object, again) && !do_macs_differ(object, again);
}

static CK_RV take_print(struct domain *domain, const Craton__Object *object, struct key_print *out)
{
	const Craton__Sealed *seal = object->sealed;
	*out = key_print_of_seal(object);

	if (seal->kind == SEAL_VALUE && seal->format == SEAL_KEY_WRAP) {
		sha256(&(struct bytes){ seal->wrapped.data, seal->wrapped.len }, 1, out->hash);
		out->is_known = true;
	}
	if (seal->format != SEAL_OAEP)
		return CKR_OK;

	struct sealed_key sealed = { .domain = domain, .object = object };
	CK_RV rv = token_borrow(domain_token(domain), &sealed.session);
	if (rv != CKR_OK)
		return rv;

	rv = key_print_unseal(&sealed, out);
	token_return(domain_token(domain), sealed.session, rv);
	return rv;
}

/* The print of a seal with two parts covers only the first. A stored key's proof covers both. */
static CK_RV compare_parts(struct domain *domain, const Craton__Object *object)
{
	if (object->sealed->format != SEAL_KEY_WRAP_AND_OAEP || object_is_stored(object))
		return CKR_OK;

	struct sealed_key sealed = { .domain = domain, .object = object };
	CK_RV rv = token_borrow(domain_token(domain), &sealed.session);
	if (rv != CKR_OK)
		return rv;

	rv = new_seal_compare_parts(&sealed);
	token_return(domain_token(domain), sealed.session, rv);
	return rv;
}

static CK_RV make_again(struct repetition *repetition)
{
	craton__object__free_unpacked(repetition->object, NULL);
	Craton__Object *again = object_copy(repetition->blank);
	repetition->object = again;
	if (!again)
		return CKR_HOST_MEMORY;

	if (object_is_stored(again)) {
		object_remove(again, CKA_TOKEN);
		object_remove(again, CKA_ID);
	}

	const struct key_recipe *recipe = repetition->recipe;
	CK_RV rv = recipe->make(repetition->domain, recipe->input, KEEP_NOTHING, again);
	return rv == CKR_OK ? take_print(repetition->domain, again, &repetition->print) : rv;
}

static CK_RV run_repetition(void *context, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *temporary)
{
	(void)session;
	*temporary = 0;
	return make_again(context);
}

/* Compares two makings of a key that may be random with a third. */
static CK_RV compare_three(const struct repetition *first, const struct repetition *second)
{
	struct repetition third = *second;
	third.object = NULL;
	CK_RV rv = make_again(&third);
	if (rv == CKR_OK) {
		int equal_count = is_same_key(first, second) + is_same_key(first, &third) +
		                  is_same_key(second, &third);
		rv = equal_count == 0 || equal_count == 3 ? CKR_OK : CKR_WRONG_RESULT;
	}

	craton__object__free_unpacked(third.object, NULL);
	return rv;
}

/* Completes the `second` making, which is the job `overlap`. Returns CKR_WRONG_RESULT if its result
 * differs from `object`. */
static CK_RV confirm_key(struct repetition *second, struct overlap *overlap, Craton__Object *object)
{
	struct repetition first = { .object = object };
	CK_RV rv = take_print(second->domain, object, &first.print);
	if (rv == CKR_OK)
		rv = compare_parts(second->domain, object);
	if (rv == CKR_OK)
		rv = overlap_end(overlap, CK_INVALID_HANDLE);

	if (rv == CKR_OK && second->recipe->may_be_random)
		rv = compare_three(&first, second);
	else if (rv == CKR_OK && !is_same_key(&first, second))
		rv = CKR_WRONG_RESULT;
	return answer_is_refusal(rv) ? CKR_WRONG_RESULT : rv;
}

/* Returns true if a second making may prove unnecessary, because the key's check value shows that
 * the key is right. That needs a check value that the token computes now. One from the
 * application's template proves nothing, because the token may not have verified it. */
static bool may_be_evident(const struct key_recipe *recipe, const Craton__Object *blank)
{
	return recipe->is_evident && object_is_stored(blank) && !object_get(blank, CKA_CHECK_VALUE);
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

static CK_RV make_twice(struct repetition *second, Craton__Object *object)
{
	static struct job_timer timer;
	const struct key_recipe *recipe = second->recipe;
	bool is_deferred = may_be_evident(recipe, second->blank);
	struct overlap overlap = {
		.run = run_repetition, .context = second, .timer = &timer, .borrows_itself = true
	};
	overlap_begin(is_deferred ? NULL : domain_background(second->domain), &overlap);

	CK_RV rv = recipe->make(second->domain, recipe->input, recipe->keeping, object);
	if (rv == CKR_OK && !(is_deferred && recipe->is_evident(recipe->input, object)))
		rv = confirm_key(second, &overlap, object);

	overlap_cancel(&overlap);
	return rv;
}

CK_RV repetition_make_key(struct domain *domain, const struct key_recipe *recipe,
                          Craton__Object *object)
{
	if (!object_is_stored(object) && (recipe->may_be_random || !domain_checks_results(domain)))
		return recipe->make(domain, recipe->input, recipe->keeping, object);

	Craton__Object *blank = object_copy(object);
	if (!blank)
		return CKR_HOST_MEMORY;

	struct repetition second = { .domain = domain, .recipe = recipe, .blank = blank };
	CK_RV rv = make_twice(&second, object);
	if (may_follow_wrong_result(rv) &&
	    recipe->make(domain, recipe->input, KEEP_NOTHING, blank) == CKR_OK)
		rv = CKR_WRONG_RESULT;

	craton__object__free_unpacked(second.object, NULL);
	craton__object__free_unpacked(blank, NULL);
	return rv;
}
