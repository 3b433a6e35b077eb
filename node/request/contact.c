#include "node/request/contact.h"

static bool no_majority(struct context *context)
{
	count_one(&context->node->counters, COUNTER_CALLS_WITHOUT_MAJORITY);
	context_fail(context, CRATON__FAULT__FAULT_NO_MAJORITY, "out of contact with the majority");
	return false;
}

static void forget_outage(struct node *node)
{
	if (atomic_load(&node->is_cut_off))
		atomic_store(&node->is_cut_off, false);
}

static bool reaches_majority(struct node *node)
{
	bool reaches = consensus_has_majority(node->consensus);
	if (reaches)
		forget_outage(node);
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

static bool is_retried_by_library(const struct context *context)
{
	unsigned needs = request_type(context->request)->needs;
	return (needs & NEEDS_SLOT) && !(needs & NEEDS_ADMIN);
}

bool contact_refuses_proposal(struct context *context)
{
	return is_retried_by_library(context) && contact_is_lost(context->node);
}

bool contact_is_last_resort(const struct context *context)
{
	return !is_retried_by_library(context) && !context->request->has_other_member;
}

static deadline_ms extend_spent_deadline(const struct context *context, deadline_ms deadline)
{
	if (deadline < context->deadline)
		return deadline; /* the handler's own, shorter limit */

	int64_t least_ms = NODE_ELECTIONS_MS(context->node);
	if (least_ms > context->patience_ms)
		least_ms = context->patience_ms;

	deadline_ms least = deadline_in(least_ms);
	return least > deadline ? least : deadline;
}

deadline_ms contact_begin_wait(struct context *context, deadline_ms deadline)
{
	struct node *node = context->node;
	deadline_ms earlier_end = context->majority_deadline;
	if (!earlier_end)
		context->majority_deadline = deadline_in(NODE_ELECTIONS_MS(node));

	if (reaches_majority(node))
		return extend_spent_deadline(context, deadline);

	bool is_lost = contact_refuses_proposal(context);
	if (!is_lost && !earlier_end)
		return deadline;

	deadline_ms end = deadline_in(node->config->heartbeat_ms);
	if (!is_lost && earlier_end > end)
		end = earlier_end;
	return end < deadline ? end : deadline;
}

void contact_end_wait(struct context *context, enum err err)
{
	if (err == ERR_TIMEOUT)
		contact_note_timeout(context->node);
	else
		context->majority_deadline = 0;
}

bool contact_catch_up(struct context *context)
{
	struct node *node = context->node;
	if (contact_is_lost(node))
		return false;
	return context_catch_up(context, NODE_ELECTIONS_MS(node)) == ERR_OK;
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

/* Catches up with the leader, and returns true on success. A node without a lease needs this before
 * it reads. Changes are acknowledged to clients without waiting for such a node, so it might not
 * find the same objects as the other members. */
static bool ask_leader(struct context *context)
{
	struct node *node = context->node;
	uint64_t index;
	deadline_ms deadline = context_deadline_in(context, NODE_ELECTIONS_MS(node));

	enum err err = consensus_read_settled(node->consensus,
	                                      contact_begin_wait(context, deadline), &index);
	contact_end_wait(context, err);
	return err == ERR_OK;
}

bool contact_reach(struct context *context, uint64_t index)
{
	struct node *node = context->node;
	if (index <= consensus_applied(node->consensus))
		return true;

	/* The client is not sure that the log index in its request exists. An index that exists was
	 * committed before this request, so catching up with the leader reaches it. Any further
	 * wait would be for an index that may never come. */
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

static bool defer_to_peer(struct context *context, const char *reason)
{
	count_one(&context->node->counters, COUNTER_CALLS_BEHIND);
	context_fail(context, CRATON__FAULT__FAULT_BEHIND,
	             "%s, and another member has newer state; see craton status", reason);
	return false;
}

static bool may_regain_contact(struct consensus *consensus)
{
	return !consensus_has_majority(consensus) && !consensus_is_suspended(consensus, NULL);
}

static bool lags_behind_others(struct consensus *consensus)
{
	if (consensus_get_disk_stall_ms(consensus) && consensus_defers(consensus))
		return true;
	return consensus_is_behind(consensus) ||
	       consensus_heard(consensus) > consensus_applied(consensus);
}

void contact_await_disk(struct context *context)
{
	struct consensus *consensus = context->node->consensus;
	if (!may_regain_contact(consensus) || !lags_behind_others(consensus))
		return;

	/* Wait while the node lags, and for one election timeout after the last sign of a lag. The
	 * extra time is needed because, when a hung disk write returns, the node learns only a
	 * moment later that it has missed entries. */
	deadline_ms end = context_deadline_in(context, context->node->config->election_ms);
	while (may_regain_contact(consensus) && !deadline_passed(end)) {
		if (lags_behind_others(consensus))
			end = context_deadline_in(context, context->node->config->election_ms);

		deadline_ms until = context_deadline_in(context,
		                                        context->node->config->heartbeat_ms);
		if (consensus_wait(consensus, consensus_applied(consensus) + 1, until) ==
		    ERR_CLOSED)
			return;
	}
}

bool contact_may_answer(struct context *context)
{
	struct node *node = context->node;
	if (consensus_get_disk_stall_ms(node->consensus) && consensus_defers(node->consensus))
		return defer_to_peer(context, "a write to this node's disk hangs");
	if (atomic_load(&node->settings.reads) == READS_LINEARIZABLE)
		return contact_confirm(context);

	if (consensus_in_contact(node->consensus)) {
		forget_outage(node);
		return true;
	}
	if (reaches_majority(node) && ask_leader(context))
		return true;

	if (atomic_load(&node->settings.minority) == MINORITY_REFUSE)
		return contact_confirm(context);
	if (consensus_defers(node->consensus))
		return defer_to_peer(context, "a write to this node's disk has failed");

	context->reply->may_be_stale = true;

	/* First apply all entries that the node has heard of, because one of them may destroy a
	 * key. */
	if (!contact_reach(context, consensus_heard(node->consensus)))
		return false;

	/* The node may also lack entries that it has not heard of, because changes are acknowledged
	 * without waiting for a node that has no lease. One of them may destroy a key. So a node
	 * that knows that it is behind must catch up with the leader. */
	if (consensus_is_behind(node->consensus) && !ask_leader(context))
		return defer_to_peer(context, "this node is catching up");
	return true;
}
