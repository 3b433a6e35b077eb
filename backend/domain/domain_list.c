#include "backend/domain/domain_list.h"
#include "backend/domain/ceremony.h"
#include "backend/domain/domain_search.h"
#include "backend/domain/own_objects.h"
#include "common/base/path.h"
#include "common/base/text/format.h"
#include <string.h>
#include <strings.h>

static enum err begin_search(struct token *token, struct domain_search *out,
                             struct complaint *complaint)
{
	*out = (struct domain_search){ .module = token_module(token), .token = token };
	CK_RV rv = token_borrow(token, &out->session);
	if (rv != CKR_OK)
		return module_complain(out->module, complaint, "no session can be opened", rv);
	return ERR_OK;
}

static enum err end_search(const struct domain_search *search, enum err err)
{
	token_return(search->token, search->session, err == ERR_OK ? CKR_OK : CKR_FUNCTION_FAILED);
	return err;
}

enum err domain_list_read(struct token *token, struct domain_list *out, struct complaint *complaint)
{
	struct domain_search search;
	enum err err = begin_search(token, &search, complaint);
	if (err != ERR_OK)
		return err;
	return end_search(&search, domain_search_all(&search, out, complaint));
}

enum err domain_list_load(const struct token_config *config, struct domain_list *out,
                          struct complaint *complaint)
{
	struct ceremony ceremony;
	enum err err = ceremony_begin_as_user(config, NULL, &ceremony, complaint);
	if (err == ERR_OK)
		err = ceremony_list_domains(&ceremony, out, complaint);

	ceremony_end(&ceremony);
	return err;
}

/* Returns the complete domain with this `id`, or NULL. If `id` is NULL, returns the complete domain
 * with the highest number. The id is computed from the domain's HMAC key, so two domains share it
 * if the operator has reused that key. The one with the lower number is then returned, because the
 * cluster's keys are wrapped under it. */
const struct domain_entry *domain_list_find(const struct domain_list *list, const uint8_t *id)
{
	const struct domain_entry *highest = NULL;
	for (size_t i = 0; i < list->count; i++) {
		const struct domain_entry *entry = &list->entries[i];
		if (!entry->is_complete || !entry->has_id)
			continue;
		if (id && memcmp(entry->id, id, DOMAIN_ID_SIZE) == 0)
			return entry;
		highest = entry;
	}
	return id ? NULL : highest;
}

const struct domain_entry *domain_list_find_number(const struct domain_list *list, unsigned number)
{
	for (size_t i = 0; i < list->count; i++)
		if (list->entries[i].number == number)
			return &list->entries[i];
	return NULL;
}

enum err domain_list_match(const struct domain_list *list, const char *prefix,
                           const struct domain_entry **out, struct complaint *complaint)
{
	size_t size = strlen(prefix);
	*out = NULL;
	if (!size || strspn(prefix, "0123456789abcdefABCDEF") != size)
		return complain(complaint, ERR_CONFIG,
		                "--domain takes a domain's id or its first hexadecimal digits; "
		                "`cratond -c FILE domain show` lists the ids");

	for (size_t i = 0; i < list->count; i++) {
		const struct domain_entry *entry = &list->entries[i];
		if (!entry->has_id ||
		    strncasecmp(hex_format(entry->id, DOMAIN_ID_SIZE).text, prefix, size) != 0)
			continue;

		if (*out && memcmp((*out)->id, entry->id, DOMAIN_ID_SIZE) != 0)
			return complain(complaint, ERR_CONFIG,
			                "the ids of several domains in the token begin with %s; "
			                "give more digits",
			                prefix);
		if (!*out || entry->is_complete)
			*out = entry;
	}

	if (*out)
		return ERR_OK;

	struct path ids = { "" };
	for (size_t i = 0; i < list->count; i++)
		if (list->entries[i].has_id)
			ids = path_format("%s %.16s", ids.text,
			                  hex_format(list->entries[i].id, DOMAIN_ID_SIZE).text);
	return complain(complaint, ERR_CONFIG, "the token holds no domain %.80s; its domains:%s",
	                prefix, *ids.text ? ids.text : " none");
}

unsigned domain_list_choose_number(const struct domain_list *list,
                                   const struct domain_entry *present)
{
	if (!list->count)
		return 1;

	const struct domain_entry *last = &list->entries[list->count - 1];
	bool are_adopted = present && present->level == DOMAIN_ADOPTED &&
	                   last->level == DOMAIN_ADOPTED;
	if (are_adopted && last->number != present->number)
		return last->number;
	return last->number + 1;
}

enum err domain_open_id(struct token *token, const uint8_t *id, struct domain **out,
                        struct complaint *complaint)
{
	struct domain *domain = NULL;
	enum err err = domain_open_preferred(token, id, &domain, complaint);
	if (err != ERR_OK)
		return err;

	if (id && memcmp(domain_id(domain), id, DOMAIN_ID_SIZE) != 0) {
		domain_close(domain);
		return domain_complain_absent(id, complaint);
	}

	*out = domain;
	return ERR_OK;
}

enum err domain_open_number(struct token *token, unsigned number, struct domain **out,
                            struct complaint *complaint)
{
	struct domain_list list = { .count = 0 };
	enum err err = domain_list_read(token, &list, complaint);
	if (err != ERR_OK)
		return err;

	const struct domain_entry *entry = domain_list_find_number(&list, number);
	if (!entry || !entry->is_complete)
		return complain(complaint, entry ? ERR_CONFIG : ERR_NOT_FOUND,
		                "the token holds no complete domain with the number %u", number);
	return domain_open_id(token, entry->id, out, complaint);
}

enum err domain_complain_absent(const uint8_t *id, struct complaint *complaint)
{
	return complain(complaint, ERR_NOT_FOUND,
	                "the token does not hold all keys of domain %s; `cratond -c FILE domain "
	                "show` lists its domains",
	                hex_format(id, DOMAIN_ID_SIZE).text);
}

enum err domain_remove(struct token *token, const struct domain_entry *entry,
                       struct complaint *complaint)
{
	struct domain_search search;
	enum err err = begin_search(token, &search, complaint);
	if (err != ERR_OK)
		return err;

	err = own_objects_remove_domain(search.module, search.session, entry->level, entry->number,
	                                complaint);
	return end_search(&search, err);
}
