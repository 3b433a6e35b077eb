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

/* Fills `out` with one page of the search. The objects are in the order of creation if they fit on
 * one page, or if the client and all nodes can continue a search in that order. Otherwise they are
 * in the order of their ids. The reason is that any member may get the request for the next page,
 * and older releases can continue a search only by object id. */
static enum err find(struct context *context, const struct attribute_list *wanted,
                     const struct id *after, Craton__FindReply *out)
{
	const Craton__Find *asked = context->request->find;
	struct directory *directory = context->node->directory;
	bool with_private = context_has_role(context, CRATON__ROLE__ROLE_USER);
	struct find_query query = { .slot = context->request->slot,
		                    .wanted = wanted,
		                    .with_private = with_private,
		                    .count_max = find_limit(asked->count_max),
		                    .is_in_order = id_is_zero(after),
		                    .place = asked->place,
		                    .after = *after,
		                    .context = &context->client->rights };
	if (context->client->rights != RIGHTS_ALL)
		query.matcher = match_with_rights;

	if (query.is_in_order) {
		enum err err = directory_find_page(directory, &query, out);
		bool goes_on = asked->by_place &&
		               (asked->place || directory_level(directory) >= PLACES_LEVEL);
		if (err != ERR_OK || !out->more || goes_on)
			return err;
		directory_find_release(out);
	}

	query.is_in_order = false;
	return directory_find_page(directory, &query, out);
}

CK_RV answer_find(struct context *context)
{
	const Craton__Find *asked = context->request->find;
	struct attribute_list wanted = { NULL, 0 };
	struct id after = { { 0 } };
	if (asked->after.len && !id_from_bytes(&after, asked->after.data, asked->after.len))
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "an object id must have %d bytes", ID_SIZE);

	CK_RV rv = object_template(&wanted, asked->attributes, asked->n_attributes);
	if (rv != CKR_OK)
		return rv;

	Craton__FindReply *body = malloc(sizeof *body);
	enum err err = body ? find(context, &wanted, &after, body) : ERR_NO_MEMORY;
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
