/* The list of the keys that this node offers, for `cratond offer` and `craton key offered`. */
#include "node/object/object.h"
#include "node/request/context.h"
#include "node/resident/differences.h"
#include "node/resident/residents.h"
#include "node/resident/unattached.h"
#include <stdlib.h>
#include <string.h>

static CK_RV add_slot_ids(struct context *context, Craton__OfferList *list)
{
	struct slot_record *slots;
	size_t count;
	enum err err = directory_slots(context->node->directory, &slots, &count);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the slots");

	for (size_t i = 0; i < list->n_keys; i++)
		for (size_t n = 0; n < count && !list->keys[i]->slot; n++)
			if (strcmp(list->keys[i]->slot_serial, slots[n].serial) == 0)
				list->keys[i]->slot = slots[n].slot;

	free(slots);
	return CKR_OK;
}

/* ---- Differences between a key in the token and in its slot */

/* Returns the type that the offered key has in its slot. It can differ from the type in the token
 * only for a generic secret, which may have been attached as an AES key. */
static CK_KEY_TYPE find_slot_type(struct node *node, const Craton__OfferedKey *key)
{
	Craton__Object *object = NULL;
	uint64_t version;
	struct id id;
	if (key->key_type != CKK_GENERIC_SECRET ||
	    !id_from_bytes(&id, key->object.data, key->object.len) ||
	    directory_object(node->directory, key->slot, &id, &object, &version) != ERR_OK)
		return key->key_type;

	struct attribute_list attributes = object_list(object);
	bool is_aes = attribute_list_ulong(&attributes, CKA_KEY_TYPE, KEY_TYPE_NONE) == CKK_AES;
	object_destroy(object);
	return is_aes ? CKK_AES : key->key_type;
}

/* Compares how each offered key behaves through the slot and directly in its token, and adds the
 * differences to the key's entry in `list`. Only keys that are offered to search->slot are
 * compared. search->source is set to the source token of these keys. Returns false if the result is
 * incomplete. */
static bool compare_keys(struct node *node, const struct key_catalog *catalog,
                         struct unattached_search *search, Craton__OfferList *list)
{
	const struct compared_tokens tokens = { &catalog->token, &node->capabilities };
	bool is_complete = true;

	for (size_t i = 0; i < list->n_keys; i++) {
		Craton__OfferedKey *key = list->keys[i];
		if (key->slot != search->slot->slot || *key->refusal)
			continue;

		size_t index = key_catalog_find(catalog, bytes_of_field(key->reference));
		if (index == catalog->count || deadline_passed(search->deadline))
			return false;

		const struct source_key *source_key = catalog->entries[index].key;
		search->source = source_key_get_found(source_key)->source;
		if (differences_list(&tokens, source_key, find_slot_type(node, key), key) != CKR_OK)
			is_complete = false;
	}
	return is_complete;
}

static void compare_with_slot(struct context *context, Craton__OfferList *list)
{
	struct node *node = context->node;
	struct slot_record slot;
	if (directory_slot(node->directory, context->request->offer_list->compared_slot, &slot) !=
	    ERR_OK)
		return;

	struct key_catalog *catalog = residents_borrow_catalog(node->residents);
	struct unattached_search search = {
		.generation = catalog->generation,
		.directory = node->directory,
		.slot = &slot,
		.deadline = context_deadline_in(context, context->patience_ms / 4),
	};

	list->is_compared = compare_keys(node, catalog, &search, list);
	if (search.source && unattached_list(&search, list) != CKR_OK)
		list->is_compared = false;
	key_catalog_release(catalog);
}

/* ---- The request */

static const char *explain_unfinished(struct node *node)
{
	if (node_token_state(node) != NODE_SERVING)
		return "the node's token does not serve; see `craton status`";
	if (!consensus_has_majority(node->consensus))
		return "the node reaches no majority, so it cannot record which keys it holds";
	return "the node is still searching its token or proving keys";
}

CK_RV answer_offer_list(struct context *context)
{
	struct node *node = context->node;
	bool is_finished = true;

	/* The search of the token gets half of the request's time. The other half is left for
	 * finishing the test of the last key, for publishing which keys this node holds, and for
	 * the reply. */
	if (context->request->offer_list->is_fresh)
		is_finished =
			residents_update(node->residents, true,
		                         context_deadline_in(context, context->patience_ms / 2));

	Craton__OfferList *list = REPLY_BODY(context->reply, OFFER_LIST, offer_list);
	if (!list ||
	    !residents_list(node->residents, context->request->offer_list->planned_uri, list))
		return CKR_HOST_MEMORY;

	if (!is_finished && !list->trouble[0]) {
		char *trouble = strdup(explain_unfinished(node));
		if (!trouble)
			return CKR_HOST_MEMORY;
		list->trouble = trouble;
	}

	CK_RV rv = add_slot_ids(context, list);
	if (rv == CKR_OK && context->request->offer_list->compared_slot)
		compare_with_slot(context, list);
	return rv;
}
