/* Handles the administrators' requests that the node passes on to consensus: probing an address,
 * taking a snapshot, and transferring leadership. */
#include "node/admin/admin_private.h"
#include "node/request/audit.h"
#include "node/request/context.h"
#include "store/cluster/members.h"
#include <string.h>

CK_RV answer_address_probe(struct context *context)
{
	struct address address;
	struct complaint why = { "" };
	char name[IDENTITY_NAME_MAX + 1];
	if (address_parse(&address, context->request->address_probe->address, &why) != ERR_OK ||
	    address.is_unix || !address.port)
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "the address is not HOST:PORT");

	Craton__AddressProbeReply *body = REPLY_BODY(context->reply, ADDRESS_PROBE, address_probe);
	if (!body)
		return CKR_HOST_MEMORY;

	enum err err = consensus_probe(context->node->consensus, &address, name);
	body->is_unresolved = err == ERR_NOT_FOUND;
	body->node = strdup(name);
	return body->node ? CKR_OK : CKR_HOST_MEMORY;
}

CK_RV answer_snapshot(struct context *context)
{
	uint64_t index = 0;
	enum err err = consensus_snapshot(context->node->consensus, context->deadline, &index);
	if (err != ERR_OK)
		return context_fail_err(context, err, "taking a snapshot");

	Craton__SnapshotReply *body = REPLY_BODY(context->reply, SNAPSHOT, snapshot);
	if (!body)
		return CKR_HOST_MEMORY;
	body->index = index;
	return CKR_OK;
}

void audit_snapshot(struct audit *audit)
{
	log_audit(audit, "take snapshot");
	audit_note_change(audit, "node.snapshot", audit->node->config->name, NULL);
}

CK_RV answer_transfer(struct context *context)
{
	struct node *node = context->node;
	const char *name = context->request->transfer->node;
	struct complaint why = { "" };
	uint64_t id = 0; /* 0 lets consensus choose the most up-to-date voter */
	struct consensus_status status;
	consensus_status(node->consensus, &status);

	if (*name && !members_find(node, &status, name, &id))
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED, "there is no node %s",
		                    name);
	if (directory_has_witness(node->directory, id))
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "%s is a witness, which leads only while no other node can; "
		                    "name a node with a token",
		                    name);

	enum err err = consensus_transfer(node->consensus, id, context->deadline, &why);
	if (err == ERR_NOT_LEADER)
		return context_fail(context, CRATON__FAULT__FAULT_NOT_SERVING,
		                    "this node does not lead; ask %s",
		                    *members_name(node, &status, status.leader)
		                            ? members_name(node, &status, status.leader)
		                            : "again when one does");
	return err == ERR_OK ? context_set_done(context)
	                     : context_fail(context, CRATON__FAULT__FAULT_NO_MAJORITY, "%s",
	                                    *why.text ? why.text : err_name(err));
}

void audit_transfer(struct audit *audit)
{
	log_audit(audit, "transfer leadership to=%s", audit->request->transfer->node);
	audit_note_change(audit, "leader.transfer", audit->request->transfer->node, NULL);
}
