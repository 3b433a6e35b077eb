/* The requests that read the audit trail. They are answered without a majority too, whatever the setting `minority` says: reading uses no key. */
#include "node/admin/upgrade.h"
#include "node/request/contact.h"
#include "store/audit.h"
#include "store/transfer/refounding.h"
#include <stdlib.h>
#include <string.h>

static CK_RV prepare_reading(struct context *context)
{
	context->reply->may_be_stale = !consensus_in_contact(context->node->consensus);
	if (!contact_reach(context, context->request->index_min))
		return CKR_FUNCTION_FAILED;
	return gate_require(context, AUDIT_LEVEL);
}

CK_RV answer_audit_read(struct context *context)
{
	const Craton__AuditRead *body = context->request->audit_read;
	const struct audit_query query = { .chain = body->chain, .after = body->after, .count_max = body->count_max, .filter = body->filter };
	Craton__AuditPage *page = NULL;
	CK_RV rv = prepare_reading(context);
	if (rv != CKR_OK)
		return rv;
	enum err err = directory_audit_query(context->node->directory, &query, &page);
	if (err == ERR_MALFORMED || err == ERR_TOO_BIG)
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED, "a query names one of the two chains, and at most %d keys", AUDIT_FILTER_KEYS_MAX);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the audit trail");
	context->reply->body_case = CRATON__REPLY__BODY_AUDIT_PAGE;
	context->reply->audit_page = page;
	return CKR_OK;
}

static bool add_extent(Craton__AuditExtents *body, const struct audit_extent *extent)
{
	Craton__AuditExtent *message = malloc(sizeof *message);
	if (!message)
		return false;
	craton__audit_extent__init(message);
	body->chains[body->n_chains++] = message;
	message->first = extent->first;
	message->last = extent->last;
	message->first_ms = extent->first_ms;
	message->hash.data = malloc(SHA256_SIZE);
	if (!message->hash.data)
		return false;
	message->hash.len = SHA256_SIZE;
	memcpy(message->hash.data, extent->hash, SHA256_SIZE);
	return true;
}

CK_RV answer_audit_extents(struct context *context)
{
	struct audit_extent extents[AUDIT_CHAIN_COUNT];
	CK_RV rv = prepare_reading(context);
	if (rv != CKR_OK)
		return rv;
	Craton__AuditExtents *body = malloc(sizeof *body);
	if (!body)
		return CKR_HOST_MEMORY;
	craton__audit_extents__init(body);
	context->reply->body_case = CRATON__REPLY__BODY_AUDIT_EXTENTS;
	context->reply->audit_extents = body;
	body->era = directory_era(context->node->directory);
	enum err err = directory_audit_extents(context->node->directory, extents, &body->index);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the audit trail");
	body->chains = calloc(AUDIT_CHAIN_COUNT, sizeof(Craton__AuditExtent *));
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++)
		if (!body->chains || !add_extent(body, &extents[i]))
			return CKR_HOST_MEMORY;
	return CKR_OK;
}
