#include "backend/domain/domain_search.h"
#include "backend/domain/ceremony.h"
#include "backend/domain/template.h"
#include "backend/token/answer.h"
#include "backend/token/token_private.h"
#include <stdlib.h>

/* Another process may destroy an object at any time, and tokens differ in their code for that. */
static CK_RV ignore_unusable_object(CK_RV rv)
{
	if (rv == CKR_OBJECT_HANDLE_INVALID || rv == CKR_KEY_HANDLE_INVALID ||
	    rv == CKR_BUFFER_TOO_SMALL)
		return CKR_OK;
	return answer_ignore_refusal(rv);
}

/* Returns false if the list is full. */
static bool add_label(struct domain_list *list, const struct parsed_domain_label *label)
{
	size_t place = 0;
	while (place < list->count && list->entries[place].number < label->number)
		place++;

	struct domain_entry *entry = list->entries + place;
	if (place == list->count || entry->number != label->number) {
		if (list->count == DOMAIN_LIST_MAX)
			return false;

		memmove(entry + 1, entry, (list->count - place) * sizeof *entry);
		list->count++;
		*entry = (struct domain_entry){ .number = label->number };
	}

	entry->is_unfinished |= label->is_unfinished;
	if (label->level > entry->level)
		entry->level = label->level;
	return true;
}

static CK_RV read_labels(const struct domain_search *search, CK_OBJECT_CLASS class,
                         struct domain_list *list, bool *is_full)
{
	CK_ATTRIBUTE wanted[] = { { CKA_CLASS, &class, sizeof class },
		                  YES(CKA_TOKEN),
		                  YES(CKA_WRAP) };
	CK_ULONG count = COUNT(wanted) - (class == CKO_SECRET_KEY);
	struct handle_list found;
	CK_RV rv = template_find_all(search->module, search->session, wanted, count, &found);

	for (size_t i = 0; rv == CKR_OK && i < found.count; i++) {
		struct domain_label buffer;
		struct parsed_domain_label parsed;
		CK_ATTRIBUTE label = { CKA_LABEL, buffer.text, sizeof buffer.text };
		if (search->token)
			token_note_progress(search->token);

		rv = search->module->p11->C_GetAttributeValue(search->session, found.handles[i],
		                                              &label, 1);
		if (rv == CKR_OK && label.ulValueLen <= sizeof buffer.text &&
		    domain_label_parse((struct bytes){ buffer.text, label.ulValueLen }, &parsed))
			*is_full |= !add_label(list, &parsed);
		rv = ignore_unusable_object(rv);
	}

	free(found.handles);
	return rv;
}

enum err domain_search_labels(const struct domain_search *search, struct domain_list *out,
                              struct complaint *complaint)
{
	bool is_full = false;
	out->count = 0;

	CK_RV rv = read_labels(search, CKO_SECRET_KEY, out, &is_full);
	if (rv == CKR_OK)
		rv = answer_ignore_refusal(read_labels(search, CKO_PUBLIC_KEY, out, &is_full));
	if (rv != CKR_OK)
		return module_complain(search->module, complaint, "its objects can't be listed",
		                       rv);

	if (is_full)
		return complain(
			complaint, ERR_CONFIG,
			"the token holds keys of more than %d domains; remove those that are "
			"not needed with the maker's tool",
			DOMAIN_LIST_MAX);
	return ERR_OK;
}

static enum err describe_entry(const struct domain_search *search, struct domain_entry *entry,
                               struct complaint *complaint)
{
	struct domain_keys keys;
	struct complaint why = { "" };
	enum err err = domain_keys_find(search->module, search->session, entry->number, &keys,
	                                &why);
	if (err == ERR_NOT_FOUND)
		return ERR_OK;
	if (err != ERR_OK && err != ERR_CONFIG)
		return complain(complaint, err, "%s", why.text);

	entry->level = keys.level;
	entry->is_complete = err == ERR_OK && !entry->is_unfinished;

	CK_ULONG count;
	struct domain_label label = domain_key_label(keys.level, keys.number, DOMAIN_MAC);
	CK_RV rv = template_find_labelled(search->module, search->session, CKO_SECRET_KEY,
	                                  label.text, &keys.key[DOMAIN_MAC], &count);
	if (rv == CKR_OK && count)
		rv = domain_keys_id(search->module, search->session, &keys, entry->id);
	entry->has_id = rv == CKR_OK && count;

	if (ignore_unusable_object(rv) != CKR_OK)
		return module_complain(search->module, complaint, "its domain key can't sign", rv);
	return ERR_OK;
}

static enum err describe_entries(const struct domain_search *search, struct domain_list *list,
                                 struct complaint *complaint)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < list->count; i++)
		err = describe_entry(search, &list->entries[i], complaint);
	return err;
}

enum err domain_search_all(const struct domain_search *search, struct domain_list *out,
                           struct complaint *complaint)
{
	enum err err = domain_search_labels(search, out, complaint);
	if (err != ERR_OK)
		return err;
	return describe_entries(search, out, complaint);
}

enum err domain_search_choose(const struct domain_search *search, struct domain_list *list,
                              const uint8_t *id, struct domain_keys *out,
                              struct complaint *complaint)
{
	if (!list->count)
		return domain_keys_find(search->module, search->session, 1, out, complaint);

	enum err err = list->count > 1 ? describe_entries(search, list, complaint) : ERR_OK;
	if (err != ERR_OK)
		return err;

	const struct domain_entry *entry = domain_list_find(list, id);
	if (!entry)
		entry = domain_list_find(list, NULL);
	if (!entry)
		entry = &list->entries[list->count - 1];

	if (entry->is_unfinished)
		return complain(complaint, ERR_CONFIG,
		                "the token's enrolment was cut short; repeat it with --new-domain");
	return domain_keys_find(search->module, search->session, entry->number, out, complaint);
}

static bool confirm_key(const struct domain_search *search, struct domain_label label,
                        bool is_expected)
{
	CK_OBJECT_HANDLE key;
	CK_ULONG count;
	CK_RV rv = template_find_labelled(search->module, search->session, CKO_SECRET_KEY,
	                                  label.text, &key, &count);
	return rv == CKR_OK && (count > 0) == is_expected;
}

bool domain_search_confirm(const struct domain_search *search, const struct domain_list *list,
                           const struct domain_keys *own)
{
	for (size_t i = 0; i < list->count; i++) {
		const struct domain_entry *entry = &list->entries[i];
		struct domain_label label = domain_key_label(entry->level, entry->number,
		                                             DOMAIN_MAC);
		if (entry->number != own->number && !confirm_key(search, label, true))
			return false;
	}

	/* A later domain never has a lower level. */
	unsigned next = domain_list_choose_number(list, NULL);
	for (enum domain_level level = own->level; level < DOMAIN_LEVEL_COUNT; level++)
		if (!confirm_key(search, domain_key_label(level, next, DOMAIN_CLOSED), false))
			return false;
	return true;
}
