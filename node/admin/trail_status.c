#include "node/admin/trail_status.h"
#include "store/audit.h"
#include <stdlib.h>
#include <string.h>

static enum err add_chain(Craton__Status *status, const struct audit_extent *extent)
{
	Craton__AuditChainStatus *chain = malloc(sizeof *chain);
	if (!chain)
		return ERR_NO_MEMORY;
	craton__audit_chain_status__init(chain);
	status->audit_chains[status->n_audit_chains++] = chain;
	chain->first = extent->first;
	chain->head = extent->last;
	chain->bytes = extent->size;
	chain->first_ms = extent->first_ms;
	chain->hash.data = malloc(SHA256_SIZE);
	if (!chain->hash.data)
		return ERR_NO_MEMORY;
	memcpy(chain->hash.data, extent->hash, SHA256_SIZE);
	chain->hash.len = SHA256_SIZE;
	return ERR_OK;
}

enum err trail_describe(struct node *node, Craton__Status *status)
{
	struct audit_extent extents[AUDIT_CHAIN_COUNT];
	int64_t hold_ms = 0;
	if (directory_level(node->directory) < AUDIT_LEVEL)
		return ERR_OK;
	status->audit_chains = (Craton__AuditChainStatus **)calloc(AUDIT_CHAIN_COUNT, sizeof(Craton__AuditChainStatus *));
	enum err err = status->audit_chains ? directory_audit_extents(node->directory, extents, NULL) : ERR_NO_MEMORY;
	for (size_t i = 0; err == ERR_OK && i < AUDIT_CHAIN_COUNT; i++)
		err = add_chain(status, &extents[i]);
	if (err == ERR_OK)
		err = directory_audit_hold(node->directory, &hold_ms);
	status->audit_hold_seconds = (uint64_t)(hold_ms + QUANTITY_SECOND_MS - 1) / QUANTITY_SECOND_MS;
	return err;
}
