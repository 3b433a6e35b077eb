#include "backend/domain/domain_search.h"
#include "backend/domain/ceremony.h"
#include "backend/domain/template.h"
#include "backend/token/answer.h"
#include "backend/token/token_private.h"
#include <stdlib.h>

/* A quick search reads all labels only if the token has fewer than this many secret keys, and fewer
 * than this many public wrapping keys. */
#define MANY_KEYS 32

/* In a token with more keys, a quick search tries the domain numbers up to QUICK_NUMBER_MAX. Once
 * it has found a domain, it stops after QUICK_GAP unused numbers in a row. */
#define QUICK_NUMBER_MAX 32
#define QUICK_GAP 2

/* Returns CKR_OK if the error `rv` concerns only one object, so that the search goes on without
 * that object. That covers any refusal by the token. It also covers an invalid handle, because
 * another process may destroy an object at any time. CKR_BUFFER_TOO_SMALL comes from a label that
 * is too long to be a domain's. Other codes are returned unchanged. */
static CK_RV ignore_unusable_object(CK_RV rv)
{
	if (rv == CKR_OBJECT_HANDLE_INVALID || rv == CKR_KEY_HANDLE_INVALID ||
	    rv == CKR_BUFFER_TOO_SMALL)
		return CKR_OK;
	return answer_ignore_refusal(rv);
}

/* ---- Finding domains by their labels */

/* Adds the domain that the label `text` names to `list`, in the order of the numbers. A label that
 * belongs to no domain is ignored. Returns false if the list is full. */
static bool add_label(struct domain_list *list, struct domain_label text, size_t size)
{
	struct parsed_domain_label label;
	if (size >= sizeof text.text ||
	    !domain_label_parse((struct bytes){ text.text, size }, &label))
		return true;
	text.text[size] = '\0';

	size_t place = 0;
	while (place < list->count && list->entries[place].number < label.number)
		place++;

	struct domain_entry *entry = list->entries + place;
	if (place == list->count || entry->number != label.number) {
		if (list->count == DOMAIN_LIST_MAX)
			return false;

		memmove(entry + 1, entry, (list->count - place) * sizeof *entry);
		list->count++;
		*entry = (struct domain_entry){ .number = label.number, .label = text };
	}

	entry->is_unfinished |= label.is_unfinished;
	if (label.level > entry->level)
		entry->level = label.level;
	return true;
}

static void note_progress(const struct domain_search *search)
{
	if (search->token)
		token_note_progress(search->token);
}

/* Reads the labels of the token's keys of this `class`, and adds their domains to `list`. Of public
 * keys, only those with CKA_WRAP are read. If there are `limit` such keys or more, it reads no
 * label and marks the list as partial. */
static CK_RV read_labels(const struct domain_search *search, CK_OBJECT_CLASS class, size_t limit,
                         struct domain_list *list, bool *is_full)
{
	CK_ATTRIBUTE wanted[] = { { CKA_CLASS, &class, sizeof class },
		                  YES(CKA_TOKEN),
		                  YES(CKA_WRAP) };
	CK_ULONG count = COUNT(wanted) - (class == CKO_SECRET_KEY);
	struct handle_list found;
	CK_RV rv = template_find_until(search->module, search->session, wanted, count, limit,
	                               &found);
	list->is_partial = found.count >= limit;

	for (size_t i = 0; rv == CKR_OK && !list->is_partial && i < found.count; i++) {
		struct domain_label buffer = { "" };
		CK_ATTRIBUTE label = { CKA_LABEL, buffer.text, sizeof buffer.text };
		note_progress(search);

		rv = search->module->p11->C_GetAttributeValue(search->session, found.handles[i],
		                                              &label, 1);
		if (rv == CKR_OK)
			*is_full |= !add_label(list, buffer, label.ulValueLen);
		rv = ignore_unusable_object(rv);
	}

	free(found.handles);
	return rv;
}

static enum err list_labels(const struct domain_search *search, size_t limit,
                            struct domain_list *out, struct complaint *complaint)
{
	bool is_full = false;
	out->count = 0;

	CK_RV rv = read_labels(search, CKO_SECRET_KEY, limit, out, &is_full);
	if (rv == CKR_OK && !out->is_partial)
		rv = answer_ignore_refusal(
			read_labels(search, CKO_PUBLIC_KEY, limit, out, &is_full));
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

enum err domain_search_labels(const struct domain_search *search, struct domain_list *out,
                              struct complaint *complaint)
{
	return list_labels(search, SIZE_MAX, out, complaint);
}

static CK_RV try_label(const struct domain_search *search, struct domain_label label,
                       struct domain_list *list)
{
	CK_OBJECT_HANDLE key;
	CK_ULONG count;
	note_progress(search);

	CK_RV rv = template_find_labelled(search->module, search->session, CKO_SECRET_KEY,
	                                  label.text, &key, &count);
	if (rv == CKR_OK && count)
		add_label(list, label, strlen(label.text));
	return rv;
}

/* Adds the domain `number` to `list` if the token has it at protection level `lowest` or higher. Of
 * the domain's keys, only the HMAC key is searched for. A removal destroys that key last, so even a
 * half-removed domain is found. */
static CK_RV try_number(const struct domain_search *search, enum domain_level lowest,
                        unsigned number, struct domain_list *list)
{
	CK_RV rv = CKR_OK;
	for (enum domain_level level = lowest; rv == CKR_OK && level < DOMAIN_LEVEL_COUNT; level++)
		rv = try_label(search, domain_key_label(level, number, DOMAIN_MAC), list);

	if (rv == CKR_OK && domain_list_find_number(list, number))
		rv = try_label(search, domain_unfinished_label(number), list);
	return rv;
}

enum err domain_search_quickly(const struct domain_search *search, struct domain_list *out,
                               struct complaint *complaint)
{
	enum err err = list_labels(search, MANY_KEYS, out, complaint);
	if (err != ERR_OK || !out->is_partial)
		return err;

	for (unsigned number = 1; number <= QUICK_NUMBER_MAX; number++) {
		if (out->count && number > out->entries[out->count - 1].number + QUICK_GAP)
			break;

		CK_RV rv = try_number(search, DOMAIN_USER, number, out);
		if (rv != CKR_OK)
			return module_complain(search->module, complaint,
			                       "its objects can't be listed", rv);
	}
	return out->count ? ERR_OK : domain_search_labels(search, out, complaint);
}

/* ---- Computing the ids, and choosing a domain */

/* Fills in the protection level of a listed domain, whether it is complete, and its id. An
 * incomplete domain still gets its id if its HMAC key works. */
static enum err describe_entry(const struct domain_search *search, struct domain_entry *entry,
                               struct complaint *complaint)
{
	struct domain_keys keys;
	struct complaint why = { "" };
	note_progress(search);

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

/* Computes the ids of the listed domains, by which one of them is chosen. It does nothing if the
 * token is known to have at most one domain, because that one is chosen whatever its id is. */
static enum err describe_choices(const struct domain_search *search, struct domain_list *list,
                                 struct complaint *complaint)
{
	if (list->count <= 1 && !list->is_partial)
		return ERR_OK;
	return describe_entries(search, list, complaint);
}

enum err domain_search_for(const struct domain_search *search, const uint8_t *id,
                           struct domain_list *out, struct complaint *complaint)
{
	enum err err = id ? domain_search_quickly(search, out, complaint)
	                  : domain_search_labels(search, out, complaint);
	if (err == ERR_OK)
		err = describe_choices(search, out, complaint);

	if (err == ERR_OK && out->is_partial && !domain_list_find(out, id))
		return domain_search_all(search, out, complaint);
	return err;
}

enum err domain_search_choose(const struct domain_search *search, const struct domain_list *list,
                              const uint8_t *id, struct domain_keys *out,
                              struct complaint *complaint)
{
	if (!list->count)
		return domain_keys_find(search->module, search->session, 1, out, complaint);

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

/* ---- The periodic check */

static bool confirm_entry(const struct domain_search *search, const struct domain_entry *entry)
{
	CK_ATTRIBUTE wanted[] = { YES(CKA_TOKEN), LABELLED(entry->label.text) };
	struct handle_list found;
	note_progress(search);

	CK_RV rv = template_find_until(search->module, search->session, wanted, COUNT(wanted), 1,
	                               &found);
	free(found.handles);
	return rv == CKR_OK && found.count;
}

bool domain_search_confirm(const struct domain_search *search, const struct domain_list *list,
                           const struct domain_keys *own)
{
	for (size_t i = 0; i < list->count; i++)
		if (list->entries[i].number != own->number &&
		    !confirm_entry(search, &list->entries[i]))
			return false;

	unsigned next = domain_list_choose_number(list, NULL);
	if (list->is_partial && next > QUICK_NUMBER_MAX)
		return true;

	/* Check that no domain has been added under the next number. A new domain never has a lower
	 * protection level than the node's own, so the lower levels need no search. */
	struct domain_list added = { .count = 0 };
	return try_number(search, own->level, next, &added) == CKR_OK && !added.count;
}
