/* The requests that read the audit trail and the list of keys, and the trail in a node's status. */
#include "node/admin/admin_private.h"
#include "node/holders.h"
#include "node/request/contact.h"
#include "node/usage/usage.h"
#include "store/audit.h"
#include "store/object/history.h"
#include "store/transfer/refounding.h"

/* Waits until this node has applied the log index that the request names, and returns false if that
 * fails. A node without a majority still answers, but marks the reply as possibly stale. The
 * setting `minority`, which can stop such a node from serving, is ignored because these requests
 * use no key. */
static bool reach_index(struct context *context)
{
	context->reply->may_be_stale = !consensus_in_contact(context->node->consensus);
	return contact_reach(context, context->request->index_min);
}

static CK_RV prepare_reading(struct context *context)
{
	return reach_index(context) ? CKR_OK : CKR_FUNCTION_FAILED;
}

CK_RV answer_audit_read(struct context *context)
{
	const Craton__AuditRead *body = context->request->audit_read;
	const struct audit_query query = { .chain = body->chain,
		                           .after = body->after,
		                           .count_max = body->count_max,
		                           .filter = body->filter };
	Craton__AuditPage *page = NULL;
	CK_RV rv = prepare_reading(context);
	if (rv != CKR_OK)
		return rv;

	enum err err = directory_audit_query(context->node->directory, &query, &page);
	if (err == ERR_MALFORMED || err == ERR_TOO_BIG)
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "a query names one of the two chains, and at most %d keys",
		                    AUDIT_FILTER_KEYS_MAX);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the audit trail");

	context->reply->body_case = CRATON__REPLY__BODY_AUDIT_PAGE;
	context->reply->audit_page = page;
	return CKR_OK;
}

static bool add_extent(Craton__AuditExtents *body, const struct audit_extent *extent)
{
	Craton__AuditExtent *message = MESSAGE_APPEND(body, chains);
	if (!message)
		return false;

	message->first = extent->first;
	message->last = extent->last;
	message->first_ms = extent->first_ms;
	return wire_set_bytes(&message->hash, extent->hash, SHA256_SIZE);
}

CK_RV answer_audit_extents(struct context *context)
{
	struct audit_extent extents[AUDIT_CHAIN_COUNT];
	CK_RV rv = prepare_reading(context);
	if (rv != CKR_OK)
		return rv;

	Craton__AuditExtents *body = REPLY_BODY(context->reply, AUDIT_EXTENTS, audit_extents);
	if (!body)
		return CKR_HOST_MEMORY;

	body->era = directory_era(context->node->directory);
	enum err err = directory_audit_extents(context->node->directory, extents, &body->index);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the audit trail");

	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++)
		if (!add_extent(body, &extents[i]))
			return CKR_HOST_MEMORY;
	return CKR_OK;
}

static enum err add_chain(Craton__Status *status, const struct audit_extent *extent)
{
	Craton__AuditChainStatus *chain = MESSAGE_APPEND(status, audit_chains);
	if (!chain)
		return ERR_NO_MEMORY;

	chain->first = extent->first;
	chain->head = extent->last;
	chain->bytes = extent->size;
	chain->first_ms = extent->first_ms;
	return wire_set_bytes(&chain->hash, extent->hash, SHA256_SIZE) ? ERR_OK : ERR_NO_MEMORY;
}

enum err trail_describe(struct node *node, Craton__Status *status)
{
	struct audit_extent extents[AUDIT_CHAIN_COUNT];
	int64_t hold_ms = 0;

	enum err err = directory_audit_extents(node->directory, extents, NULL);
	for (size_t i = 0; err == ERR_OK && i < AUDIT_CHAIN_COUNT; i++)
		err = add_chain(status, &extents[i]);
	if (err == ERR_OK)
		err = directory_audit_hold(node->directory, &hold_ms);

	status->audit_hold_seconds = (uint64_t)(hold_ms + QUANTITY_SECOND_MS - 1) /
	                             QUANTITY_SECOND_MS;
	return err;
}

/* Proposes this node's counts of key uses, which it keeps in memory, for the audit trail. A command
 * that shows the counts first sends this request to each node. */
CK_RV answer_usage_flush(struct context *context)
{
	enum err err = usage_flush(context->node->usage, context->deadline);
	if (err == ERR_BUSY)
		return context_fail(context, CRATON__FAULT__FAULT_BUSY,
		                    "a member's disk is full, so this node keeps its counts of "
		                    "uses; see craton status");
	return err == ERR_OK ? context_set_done(context)
	                     : context_fail_err(context, err, "proposing the counts of uses");
}

/* Adds to each resident key in `page` the names of the members that hold it. */
static CK_RV name_holders(struct node *node, Craton__InventoryPage *page)
{
	for (size_t i = 0; i < page->n_entries; i++) {
		Craton__InventoryEntry *entry = page->entries[i];
		struct id id;
		if (!entry->resident_identity.len ||
		    !id_from_bytes(&id, entry->id.data, entry->id.len))
			continue;

		entry->holders = holders_describe(node->holders, &id);
		if (!entry->holders)
			return CKR_HOST_MEMORY;
	}
	return CKR_OK;
}

/* Handles the request of `craton key list`. */
CK_RV answer_inventory(struct context *context)
{
	Craton__InventoryPage *page = NULL;
	if (!reach_index(context))
		return CKR_FUNCTION_FAILED;

	enum err err = directory_inventory(context->node->directory, context->request->inventory,
	                                   &page);
	if (err == ERR_MALFORMED)
		return context_fail(
			context, CRATON__FAULT__FAULT_MALFORMED,
			"an inventory request may only search by the attributes that it shows");
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the inventory");

	context->reply->body_case = CRATON__REPLY__BODY_INVENTORY;
	context->reply->inventory = page;
	return name_holders(context->node, page);
}
