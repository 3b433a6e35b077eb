#include "node/request/contact.h"

#define ELECTIONS_AWAITED 2 /* an ordinary change of leaders is waited for */

static bool no_majority(struct context *context)
{
	count_one(&context->node->counters, COUNTER_CALLS_WITHOUT_MAJORITY);
	context_fail(context, CRATON__FAULT__FAULT_NO_MAJORITY, "out of contact with the majority");
	return false;
}

static bool reaches_majority(struct node *node)
{
	bool reaches = consensus_has_majority(node->consensus);
	if (reaches && atomic_load(&node->is_cut_off))
		atomic_store(&node->is_cut_off, false);
	return reaches;
}

bool contact_is_lost(struct node *node)
{
	return !reaches_majority(node) && atomic_load(&node->is_cut_off);
}

void contact_note_timeout(struct node *node)
{
	if (!reaches_majority(node))
		atomic_store(&node->is_cut_off, true);
}

bool contact_catch_up(struct context *context)
{
	struct node *node = context->node;
	uint64_t index;
	if (contact_is_lost(node))
		return false;

	deadline_ms deadline = context_deadline_in(context,
	                                           ELECTIONS_AWAITED * node->config->election_ms);
	if (consensus_barrier(node->consensus, deadline, &index) == ERR_OK)
		return true;

	contact_note_timeout(node);
	return false;
}

bool contact_confirm(struct context *context)
{
	if (contact_catch_up(context))
		return true;
	return no_majority(context);
}

static CK_RV check_caller(struct context *context, bool needs_barrier, Craton__Fault fault,
                          const char *act)
{
	struct client *client = context->client;
	if (client->identity.kind == IDENTITY_LOCAL_USER)
		return CKR_OK;

	if (needs_barrier && !contact_catch_up(context))
		return context_fail(context, fault,
		                    "out of contact with the majority, so this node cannot tell "
		                    "whether your certificate is revoked; start the "
		                    "other nodes, or %s as root on its host, with a craton.conf "
		                    "that names its Unix socket",
		                    act);

	struct trust_verdict verdict = trust_check_revocations(context->node, client->certificate,
	                                                       &client->trust);
	if (verdict.rejection)
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED, "%s", verdict.rejection);
	return CKR_OK;
}

CK_RV contact_confirm_caller(struct context *context, Craton__Fault fault, const char *act)
{
	return check_caller(context, true, fault, act);
}

CK_RV contact_heed_minority(struct context *context, Craton__Fault fault, const char *act)
{
	struct node *node = context->node;
	bool needs_barrier = atomic_load(&node->settings.minority) == MINORITY_REFUSE &&
	                     !consensus_in_contact(node->consensus);
	return check_caller(context, needs_barrier, fault, act);
}

/* Catches up with the leader, so that a learner that the apply barrier does not wait for still
 * finds the same objects as every other member. */
static bool ask_leader(struct context *context)
{
	struct node *node = context->node;
	uint64_t index;
	if (!reaches_majority(node))
		return false;

	deadline_ms deadline = context_deadline_in(context,
	                                           ELECTIONS_AWAITED * node->config->election_ms);
	if (consensus_read_settled(node->consensus, deadline, &index) == ERR_OK)
		return true;

	contact_note_timeout(node);
	return false;
}

bool contact_reach(struct context *context, uint64_t index)
{
	struct node *node = context->node;
	if (index <= consensus_applied(node->consensus))
		return true;

	/* The client knew the index before this barrier, so a true index is applied after it. */
	if (context->request->doubts_index && consensus_in_contact(node->consensus) &&
	    contact_catch_up(context))
		return true;

	if (!contact_is_lost(node)) {
		deadline_ms deadline = context_deadline_in(context, node->config->catch_up_ms);
		if (consensus_wait(node->consensus, index, deadline) == ERR_OK)
			return true;
		contact_note_timeout(node);
	}

	count_one(&node->counters, COUNTER_CALLS_BEHIND);
	context_fail(context, CRATON__FAULT__FAULT_BEHIND,
	             "this node is catching up: it has applied %llu of %llu log entries",
	             (unsigned long long)consensus_applied(node->consensus),
	             (unsigned long long)index);
	return false;
}

static bool defer_to_peer(struct context *context)
{
	count_one(&context->node->counters, COUNTER_CALLS_BEHIND);
	context_fail(context, CRATON__FAULT__FAULT_BEHIND,
	             "a write to this node's disk has failed, and another member has newer state; "
	             "see craton status");
	return false;
}

bool contact_may_answer(struct context *context)
{
	struct node *node = context->node;
	if (atomic_load(&node->settings.reads) == READS_LINEARIZABLE)
		return contact_confirm(context);

	if (consensus_in_contact(node->consensus))
		return true;
	if (ask_leader(context))
		return true;

	if (atomic_load(&node->settings.minority) == MINORITY_REFUSE)
		return contact_confirm(context);
	if (consensus_defers(node->consensus))
		return defer_to_peer(context);

	context->reply->may_be_stale = true;
	/* An entry that the node has heard of, but not applied, may destroy a key. */
	return contact_reach(context, consensus_heard(node->consensus));
}
