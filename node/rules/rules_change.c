/* Changing an object, and copying it with changes. */
#include "node/rules/rules_private.h"
#include "common/cryptoki/attribute/attribute_match.h"
#include "common/cryptoki/key/key_state.h"
#include <string.h>

/* "Trusted certificates cannot be modified." Nor is one by being copied, for the copy is trusted too. */
static bool is_trusted_certificate(const struct attribute_list *object)
{
	return attribute_list_ulong(object, CKA_CLASS, CKO_DATA) == CKO_CERTIFICATE && attribute_list_bool(object, CKA_TRUSTED, false);
}

/* One attribute of a template against the object as it is. */
static CK_RV check_one(const struct asker *asker, const struct family *family, const struct attribute_list *before,
                       const Craton__Attribute *wanted, bool copies)
{
	const struct attribute_rule *rule = family_rule(family, wanted->type);
	const Craton__Attribute *was = attribute_list_get(before, wanted->type);
	if (wanted->type == CKA_CRATON_KMIP && !copies && kmip_head_of_object(before, NULL))
		return CKR_OK;
	if (wanted->type == CKA_CRATON_KMIP_ID && was)
		return CKR_ATTRIBUTE_READ_ONLY;
	if (wanted->type == CKA_CRATON_ROTATE_AFTER && !family->open)
		return CKR_OK; /* rules_check_period decides. */
	if (!rule)
		return family->open && was ? CKR_ATTRIBUTE_READ_ONLY : CKR_ATTRIBUTE_TYPE_INVALID;
	if (copies && attribute_matches(before, wanted))
		return CKR_OK;
	if ((rule->notes & TO_NOTHING) && wanted->value.len == 0)
		return CKR_OK;
	if (!(rule->notes & (copies ? N8 | ON_COPY : N8)) || ((rule->notes & N8) && is_trusted_certificate(before)))
		return CKR_ATTRIBUTE_READ_ONLY;
	if ((rule->notes & N10) && rules_is_true(wanted) && asker->role != CRATON__ROLE__ROLE_SO)
		return CKR_ATTRIBUTE_READ_ONLY;
	/* "It becomes a read only attribute." */
	if (was && (((rule->notes & N11) && rules_is_true(was)) || ((rule->notes & N12) && !rules_is_true(was))))
		return CKR_ATTRIBUTE_READ_ONLY;
	return CKR_OK;
}

/* A copy's template may repeat a value in another form. The copy keeps the original's. */
static CK_RV apply(const struct asker *asker, const struct attribute_list *before,
                   const struct attribute_list *wanted, bool copies, struct attribute_list *out)
{
	const struct family *family = family_of_object(before);
	CK_RV rv = family ? rules_check_values(wanted) : CKR_ATTRIBUTE_READ_ONLY;
	for (size_t i = 0; rv == CKR_OK && i < wanted->count; i++)
		rv = check_one(asker, family, before, wanted->items[i], copies);
	if (rv == CKR_OK)
		rv = rules_add_all(out, before);
	for (size_t i = 0; rv == CKR_OK && i < wanted->count; i++) {
		const Craton__Attribute *change = wanted->items[i];
		if (!attribute_matches(before, change))
			rv = attribute_list_rv(attribute_list_set(out, change->type, change->value.data, change->value.len));
	}
	return rv == CKR_OK ? rules_check_period(family, wanted, out) : rv;
}

/* The record has a KMIP object's name, its state, which decides the uses, and facts about its value. */
static bool follows_kmip_record(const struct kmip_head *head, CK_ATTRIBUTE_TYPE type)
{
	/* The end date would make a pre-active key look retired. */
	if (type == CKA_END_DATE)
		return head->is_extended;

	for (size_t i = 0; i < KEY_USE_FLAG_COUNT; i++)
		if (key_use_flags[i].type == type)
			return true;
	return type == CKA_LABEL || type == CKA_VALUE;
}

static CK_RV check_kmip_change(const struct attribute_list *before, const struct attribute_list *changes, const struct attribute_list *after)
{
	struct kmip_head old, now;
	if (!kmip_head_of_object(before, &old))
		return CKR_OK;
	if (!kmip_head_of_object(after, &now) || now.is_extended != old.is_extended)
		return CKR_TEMPLATE_INCONSISTENT;
	if (attribute_list_get(changes, CKA_CRATON_KMIP))
		return now.revision == old.revision + 1 ? CKR_OK : CKR_ATTRIBUTE_VALUE_INVALID;
	for (size_t i = 0; i < changes->count; i++)
		if (follows_kmip_record(&old, changes->items[i]->type) && !attribute_matches(before, changes->items[i]))
			return CKR_ACTION_PROHIBITED;
	return CKR_OK;
}

CK_RV rules_change(const struct asker *asker, const struct attribute_list *before,
                   const struct attribute_list *changes, struct attribute_list *out)
{
	memset(out, 0, sizeof *out);
	CK_RV rv = rules_may_write(asker, before);
	if (rv == CKR_OK && !attribute_list_bool(before, CKA_MODIFIABLE, true))
		rv = CKR_ACTION_PROHIBITED;
	if (rv == CKR_OK && changes->count && is_trusted_certificate(before))
		rv = CKR_ATTRIBUTE_READ_ONLY;
	if (rv == CKR_OK)
		rv = apply(asker, before, changes, false, out);
	if (rv == CKR_OK)
		rv = check_kmip_change(before, changes, out);
	if (rv != CKR_OK)
		attribute_list_finish(out);
	return rv;
}

CK_RV rules_copy(const struct asker *asker, const struct attribute_list *before,
                 const struct attribute_list *wanted, const struct id *id, struct attribute_list *out)
{
	memset(out, 0, sizeof *out);
	CK_RV rv = rules_visible(asker, before) ? CKR_OK : CKR_USER_NOT_LOGGED_IN;
	if (rv == CKR_OK && !attribute_list_bool(before, CKA_COPYABLE, true))
		rv = CKR_ACTION_PROHIBITED;
	if (rv == CKR_OK)
		rv = apply(asker, before, wanted, true, out);
	attribute_list_remove(out, CKA_CRATON_KMIP);
	attribute_list_remove(out, CKA_CRATON_KMIP_ID);
	if (key_period_is_stored(out) && !attribute_list_get(wanted, CKA_CRATON_ROTATE_AFTER))
		attribute_list_remove(out, CKA_CRATON_ROTATE_AFTER);
	/* What was private stays so. */
	if (rv == CKR_OK && attribute_list_bool(before, CKA_PRIVATE, false) && !attribute_list_bool(out, CKA_PRIVATE, false))
		rv = CKR_TEMPLATE_INCONSISTENT;
	if (rv == CKR_OK)
		rv = rules_may_write(asker, out);
	if (rv == CKR_OK)
		rv = rules_set_unique_id(out, id);
	if (rv != CKR_OK)
		attribute_list_finish(out);
	return rv;
}
