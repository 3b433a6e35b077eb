/* Handles the request that searches a slot's objects (C_FindObjects), one page at a time. */
#include "node/object/object.h"
#include "store/object/find.h"
#include <stdlib.h>

#define FIND_COUNT_MAX 4096 /* objects in one reply; `more` says that there are others */

static uint32_t find_limit(uint32_t asked)
{
	return asked && asked < FIND_COUNT_MAX ? asked : FIND_COUNT_MAX;
}

static bool match_with_rights(const void *rights, const struct attribute_list *object,
                              const struct attribute_list *wanted, struct match_cache *cache)
{
	return rights_match(*(const enum rights *)rights, object, wanted, cache);
}

/* Fills `out` with one page of the search, in the order of creation. */
static enum err find(struct context *context, const struct attribute_list *wanted,
                     Craton__FindReply *out)
{
	const Craton__Find *asked = context->request->find;
	struct directory *directory = context->node->directory;
	bool with_private = context_has_role(context, CRATON__ROLE__ROLE_USER);
	struct find_query query = { .slot = context->request->slot,
		                    .wanted = wanted,
		                    .with_private = with_private,
		                    .count_max = find_limit(asked->count_max),
		                    .is_in_order = true,
		                    .place = asked->place,
		                    .context = &context->client->rights };
	if (context->client->rights != RIGHTS_ALL)
		query.matcher = match_with_rights;

	return directory_find_page(directory, &query, out);
}

CK_RV answer_find(struct context *context)
{
	const Craton__Find *asked = context->request->find;
	struct attribute_list wanted = { NULL, 0 };

	CK_RV rv = object_template(&wanted, asked->attributes, asked->n_attributes);
	if (rv != CKR_OK)
		return rv;

	Craton__FindReply *body = malloc(sizeof *body);
	enum err err = body ? find(context, &wanted, body) : ERR_NO_MEMORY;
	attribute_list_finish(&wanted);
	if (err != ERR_OK) {
		free(body);
		return context_fail_err(context, err, "searching");
	}

	context->reply->body_case = CRATON__REPLY__BODY_FIND;
	context->reply->find = body;
	count_one(&context->node->counters, COUNTER_FIND);
	return object_name_holders(context->node, body->list, body->n_list);
}
