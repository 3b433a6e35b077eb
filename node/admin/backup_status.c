/* The status that the role `backup` gets: only what `craton backup save` needs to choose a member. */
#include "node/admin/members.h"
#include "node/request/context.h"
#include "store/transfer/refounding.h"
#include <stdlib.h>
#include <string.h>

CK_RV answer_status_by_role(struct context *context)
{
	struct node *node = context->node;
	if (context->client->may_administer)
		return answer_status(context);
	Craton__Status *status = malloc(sizeof *status);
	if (!status)
		return CKR_HOST_MEMORY;
	craton__status__init(status);
	context->reply->body_case = CRATON__REPLY__BODY_STATUS;
	context->reply->status = status;
	struct consensus_status consensus;
	consensus_status(node->consensus, &consensus);
	status->leader = strdup(members_name(node, &consensus, consensus.leader));
	status->node = strdup(node->config->name);
	status->role = strdup(consensus_leads(node->consensus) ? "leader" : "follower");
	status->state = strdup(node_state_name(node_state(node)));
	status->in_contact = consensus_has_majority(node->consensus);
	status->era = directory_era(node->directory);
	status->applied_index = consensus_applied(node->consensus);
	return status->leader && status->node && status->role && status->state ? CKR_OK : CKR_HOST_MEMORY;
}
