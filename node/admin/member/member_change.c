/* Handlers for `craton member add`, `promote`, `move` and `remove`. Each changes a member's record
 * in the directory, and the leader then adapts the Raft configuration
 * (node/reconcile/membership.h). A repeated request takes effect only once. If another change of
 * the members comes first, the request is checked again. */
#include "node/admin/admin_private.h"
#include "node/admin/member/member_replace.h"
#include "node/reconcile/member.h"
#include "node/reconcile/membership.h"
#include "node/request/audit.h"
#include "node/request/change.h"
#include "store/cluster/cluster_setting.h"
#include <inttypes.h>
#include <poll.h>
#include <string.h>

#define ATTEMPTS 4
#define LOOK_MS 50

/* The member's record as a request wants it to be. */
struct wish {
	Craton__Member member;
	char address[ADDRESS_TEXT_SIZE]; /* the memory for a new member.address */
	uint64_t version, above;
	bool is_fulfilled; /* true if the stored record needs no change */
};

/* Checks one kind of request against `state`. Fills `wish` if the request is allowed, and otherwise
 * sets a fault that gives the reason. */
typedef CK_RV judge(struct context *context, const struct membership_state *state,
                    struct wish *wish);

#define REFUSE(context, ...) context_fail(context, CRATON__FAULT__FAULT_MALFORMED, __VA_ARGS__)

/* ---- Common checks */

static CK_RV check_name(struct context *context, const char *name)
{
	if (node_config_is_name(name))
		return CKR_OK;
	return REFUSE(context,
	              "\"%.64s\" is not a valid name: use 1 to %d letters, digits, '-', '_' or "
	              "'.', as in the node's certificate",
	              name, IDENTITY_NAME_MAX);
}

static CK_RV check_address(struct context *context, const char *text, struct wish *wish)
{
	struct complaint why = { "" };
	struct address address;
	if (address_parse(&address, text, &why) != ERR_OK)
		return REFUSE(context, "%s", why.text);
	if (address.is_unix || !address.port)
		return REFUSE(context,
		              "\"%.100s\" is not an address that other nodes can connect to: write "
		              "HOST:PORT, as in the node's [raft] listen",
		              text);

	address_text(&address, wish->address);
	wish->member.address = wish->address;
	return CKR_OK;
}

/* Fails as busy while a node of the Raft configuration has no member record. That is the case just
 * after an upgrade, until the leader has created the records. */
static CK_RV check_records(struct context *context, const struct membership_view *view)
{
	for (size_t i = 0; i < view->count; i++)
		if (!view->nodes[i].member)
			return context_fail(context, CRATON__FAULT__FAULT_BUSY,
			                    "the cluster is still recording its members; try again "
			                    "in a moment");
	return CKR_OK;
}

/* Checks that no other node has the wanted name or address. A removed member keeps both until it
 * has left the Raft configuration, which cannot hold two nodes with the same name or address. */
static CK_RV check_free(struct context *context, const struct membership_view *view,
                        const struct wish *wish)
{
	for (size_t i = 0; i < view->count; i++) {
		const Craton__Member *other = view->nodes[i].member;
		bool has_address = strcasecmp(other->address, wish->member.address) == 0;
		if (other->id == wish->member.id ||
		    (!has_address && strcmp(other->name, wish->member.name) != 0))
			continue;

		if (member_is_removed(other))
			return context_fail(context, CRATON__FAULT__FAULT_BUSY,
			                    "%s (id %" PRIu64
			                    ") is still leaving the cluster; try again in a moment",
			                    other->name, other->id);
		if (other->stage == CRATON__MEMBER_STAGE__MEMBER_INVITED)
			return REFUSE(context,
			              "%s is the address of member %s, which is only invited; if "
			              "that was a mistake, run: craton member remove %s",
			              other->address, other->name, other->name);
		return REFUSE(context, "%s is the address of member %s", other->address,
		              other->name);
	}
	return CKR_OK;
}

static CK_RV find_present(struct context *context, const struct membership_state *state,
                          const char *name, struct wish *wish)
{
	const Craton__MemberRecord *record = members_find_name(&state->records, name);
	if (!record)
		return REFUSE(context, "the cluster has no member %.64s", name);

	wish->member = *record->member;
	wish->version = record->version;
	return CKR_OK;
}

/* ---- The checks of the four requests */

static uint64_t highest_id(const struct membership_view *view)
{
	uint64_t id = 0;
	for (size_t i = 0; i < view->count; i++)
		id = view->nodes[i].id > id ? view->nodes[i].id : id;
	return id;
}

static CK_RV check_size(struct context *context, const struct members *records)
{
	size_t count = 0;
	for (size_t i = 0; i < records->count; i++)
		count += !member_is_removed(records->list[i]->member);

	if (count < NODES_MAX)
		return CKR_OK;
	return REFUSE(context, "a cluster has at most %d nodes: remove one first", NODES_MAX);
}

/* Changes the address of a member that is only invited. Its host has not answered yet, perhaps
 * because the first address was mistyped. */
static CK_RV correct_invitation(struct context *context, const struct membership_state *state,
                                const Craton__MemberRecord *present, struct wish *wish)
{
	wish->member = *present->member;
	wish->member.address = wish->address;
	wish->version = present->version;
	wish->above = 0;
	wish->is_fulfilled = strcmp(present->member->address, wish->address) == 0;
	return check_free(context, &state->view, wish);
}

static CK_RV judge_add(struct context *context, const struct membership_state *state,
                       struct wish *wish)
{
	const Craton__MemberAdd *body = context->request->member_add;
	const Craton__MemberRecord *present = members_find_name(&state->records, body->name);
	wish->member.name = body->name;
	wish->member.learner = body->learner;
	wish->above = highest_id(&state->view);

	CK_RV rv = check_name(context, body->name);
	if (rv == CKR_OK)
		rv = check_address(context, body->address, wish);
	if (rv != CKR_OK)
		return rv;

	if (present && present->member->stage == CRATON__MEMBER_STAGE__MEMBER_INVITED)
		return correct_invitation(context, state, present, wish);
	if (present && strcmp(present->member->address, wish->address) != 0)
		return REFUSE(context,
		              "%s is a member already, at %s: `craton member move %s --address %s` "
		              "changes its address",
		              body->name, present->member->address, body->name, wish->address);
	if (present)
		return CKR_OK;

	rv = check_size(context, &state->records);
	return rv == CKR_OK ? check_free(context, &state->view, wish) : rv;
}

static CK_RV judge_promote(struct context *context, const struct membership_state *state,
                           struct wish *wish)
{
	const char *name = context->request->member_promote->name;
	size_t voters = 0;
	CK_RV rv = find_present(context, state, name, wish);
	if (rv != CKR_OK)
		return rv;

	for (size_t i = 0; i < state->view.count; i++)
		voters += state->view.nodes[i].configured &&
		          state->view.nodes[i].configured->voter &&
		          state->view.nodes[i].id != wish->member.id;
	if (voters >= VOTERS_MAX)
		return REFUSE(context,
		              "%d nodes vote already, and more would only make each change slower: "
		              "remove one first",
		              VOTERS_MAX);

	wish->is_fulfilled = !wish->member.learner;
	wish->member.learner = false;
	return CKR_OK;
}

static CK_RV judge_move(struct context *context, const struct membership_state *state,
                        struct wish *wish)
{
	const Craton__MemberMove *body = context->request->member_move;
	CK_RV rv = find_present(context, state, body->name, wish);
	const char *before = wish->member.address;
	if (rv == CKR_OK)
		rv = check_address(context, body->address, wish);
	if (rv != CKR_OK)
		return rv;

	wish->is_fulfilled = strcmp(before, wish->address) == 0;
	return check_free(context, &state->view, wish);
}

/* The voters that would remain without one node, and how many of them are connected. */
struct rest {
	size_t voters, answer;
	bool has_token; /* true if a remaining member with a token is connected */
};

/* Counts the voters other than the node `without`. A member that is recorded as removed does not
 * count, even if the Raft configuration still has it. */
static struct rest count_rest(const struct membership_view *view, uint64_t without)
{
	struct rest rest = { 0 };
	for (size_t i = 0; i < view->count; i++) {
		const struct membership_node *node = &view->nodes[i];
		rest.has_token |= node->id != without && node->is_connected && node->member &&
		                  member_has_token(node->member);
		bool is_left = node->configured && node->configured->voter && node->id != without &&
		               !(node->member && member_is_removed(node->member));
		rest.voters += is_left;
		rest.answer += is_left && node->is_connected;
	}
	return rest;
}

/* Counts the voters other than `without`, and waits a while for a majority of them and a token to
 * be connected. The wait is needed because a node that has just started connects to its peers one
 * after the other. Returns ERR_OK also if the time runs out. */
static enum err await_majority(struct context *context, uint64_t without, struct rest *rest)
{
	struct membership_state state;
	deadline_ms until = context_deadline_in(context, NODE_ELECTIONS_MS(context->node));
	for (;;) {
		enum err err = membership_look(context->node, &state);
		if (err != ERR_OK)
			return err;

		*rest = count_rest(&state.view, without);
		membership_state_release(&state);
		if ((rest->answer > rest->voters / 2 && rest->has_token) || deadline_passed(until))
			return ERR_OK;

		poll(NULL, 0, LOOK_MS);
	}
}

/* Refuses the removal of a voter unless the remaining members can work without it. At least
 * MEMBER_VOTERS_MIN voters must remain, a majority of them must be connected, and so must a node
 * with a token. */
static CK_RV check_majority(struct context *context, const struct wish *wish)
{
	struct rest rest;
	const char *name = wish->member.name;
	enum err err = await_majority(context, wish->member.id, &rest);
	if (err != ERR_OK)
		return context_fail_err(context, err, "checking which members answer");

	if (rest.voters < MEMBER_VOTERS_MIN)
		return REFUSE(context,
		              "without %s only %zu node%s would vote, and a running cluster needs "
		              "%d: add another node first",
		              name, rest.voters, rest.voters == 1 ? "" : "s", MEMBER_VOTERS_MIN);
	if (rest.answer <= rest.voters / 2)
		return REFUSE(context,
		              "without %s %zu nodes would vote, of which %zu answer%s: no "
		              "majority. Start the others first, or add a node",
		              name, rest.voters, rest.answer, rest.answer == 1 ? "s" : "");
	if (!rest.has_token)
		return REFUSE(context,
		              "without %s only witnesses would answer, and all keys would stop. "
		              "Start a node with a token first",
		              name);
	return CKR_OK;
}

/* Returns the id of the member called `name`, or else of the last removed member with that name, or
 * else 0. */
static uint64_t find_last(const struct members *records, const char *name)
{
	const Craton__MemberRecord *record = members_find_latest(records, name);
	return record ? record->member->id : 0;
}

static bool has_witness(const struct members *records)
{
	for (size_t i = 0; i < records->count; i++)
		if (records->list[i]->member->is_witness &&
		    !member_is_removed(records->list[i]->member))
			return true;
	return false;
}

static CK_RV judge_removal_of(struct context *context, const struct membership_state *state,
                              const char *name, struct wish *wish)
{
	/* The member may have been removed already, by a command that was interrupted before it got
	 * the reply. The request then succeeds without a change. */
	wish->is_fulfilled = !members_find_name(&state->records, name) &&
	                     find_last(&state->records, name);
	if (wish->is_fulfilled)
		return CKR_OK;

	CK_RV rv = find_present(context, state, name, wish);
	if (rv == CKR_OK && has_witness(&state->records) &&
	    members_is_last_token(&state->records, &wish->member))
		return REFUSE(context,
		              "%s has the cluster's last token, and a witness holds no copy of the "
		              "domain keys: add a node with a token first",
		              name);

	for (size_t i = 0; rv == CKR_OK && i < state->view.count; i++) {
		const struct membership_node *node = &state->view.nodes[i];
		if (node->id == wish->member.id && node->configured && node->configured->voter)
			rv = check_majority(context, wish);
	}

	wish->member.stage = CRATON__MEMBER_STAGE__MEMBER_REMOVED;
	return rv;
}

static CK_RV judge_remove(struct context *context, const struct membership_state *state,
                          struct wish *wish)
{
	return judge_removal_of(context, state, context->request->member_remove->name, wish);
}

CK_RV member_check_replacement(struct context *context, const struct membership_state *state,
                               const Craton__Member *old, const char *given_address,
                               char address[ADDRESS_TEXT_SIZE])
{
	struct wish wish = { .member = *old };
	CK_RV rv = check_records(context, &state->view);
	if (rv == CKR_OK)
		rv = check_address(context, given_address, &wish);
	if (rv == CKR_OK)
		rv = check_free(context, &state->view, &wish);
	if (rv != CKR_OK)
		return rv;

	memcpy(address, wish.address, ADDRESS_TEXT_SIZE);
	if (member_is_removed(old))
		return check_size(context, &state->records);
	return judge_removal_of(context, state, old->name, &wish);
}

/* ---- Making the change */

static CK_RV commit(struct context *context, const struct id *key, const struct wish *wish,
                    struct request_record *record)
{
	struct member_event event;
	member_event_init(&event, &wish->member, wish->version, wish->above);
	return change_commit(context, key, &event.event, context->deadline, record);
}

/* Checks the request against the present records, and commits the change if one is needed. Sets
 * record->outcome to OUTCOME_CONFLICT if another change of the members came first. */
static CK_RV attempt(struct context *context, const struct id *key, judge *judge_request,
                     struct request_record *record)
{
	struct membership_state state;
	struct wish wish = { .member = CRATON__MEMBER__INIT };
	enum err err = membership_look(context->node, &state);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the members' records");

	CK_RV rv = check_records(context, &state.view);
	if (rv == CKR_OK)
		rv = judge_request(context, &state, &wish);
	record->outcome = OUTCOME_DONE;
	record->index = state.records.version;
	if (rv == CKR_OK && !wish.is_fulfilled)
		rv = commit(context, key, &wish, record);

	membership_state_release(&state);
	return rv;
}

static CK_RV set_member(struct context *context, const char *name)
{
	struct membership_state state;
	Craton__MemberReply *body = REPLY_BODY(context->reply, MEMBER, member);
	if (!body)
		return CKR_HOST_MEMORY;

	enum err err = membership_look(context->node, &state);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the members' records");

	body->member = member_describe(context->node, &state, find_last(&state.records, name));
	membership_state_release(&state);
	return body->member ? CKR_OK : CKR_HOST_MEMORY;
}

/* Handles a request to add, promote, move or remove a member, which `judge_request` checks. If
 * another change of the members comes first, it tries again, for at most ATTEMPTS attempts. Replies
 * with the record of the member `name`. */
static CK_RV change(struct context *context, const char *name, judge *judge_request)
{
	struct request_record record = { .outcome = OUTCOME_CONFLICT };
	uint64_t index;
	CK_RV rv = context_fail_err(
		context, consensus_barrier(context->node->consensus, context->deadline, &index),
		"reading the list of members");

	for (unsigned i = 0; rv == CKR_OK && record.outcome == OUTCOME_CONFLICT && i < ATTEMPTS;
	     i++) {
		struct id key = change_key(0, &context->request->request_id, i);
		if (!change_is_known(context, &key, &record))
			rv = attempt(context, &key, judge_request, &record);
	}
	if (rv == CKR_OK && record.outcome != OUTCOME_DONE)
		rv = context_fail(context, CRATON__FAULT__FAULT_BUSY,
		                  "another command is changing the members; try again");

	if (rv == CKR_OK)
		rv = change_settle(context, &record);
	return rv == CKR_OK ? set_member(context, name) : rv;
}

CK_RV answer_member_add(struct context *context)
{
	return change(context, context->request->member_add->name, judge_add);
}

void audit_member_add(struct audit *audit)
{
	const Craton__MemberAdd *body = audit->request->member_add;
	log_audit(audit, "add member name=%s address=%s learner=%s", body->name, body->address,
	          body->learner ? "yes" : "no");
}

CK_RV answer_member_promote(struct context *context)
{
	return change(context, context->request->member_promote->name, judge_promote);
}

void audit_member_promote(struct audit *audit)
{
	log_audit(audit, "promote member name=%s", audit->request->member_promote->name);
}

/* Lets this node look for a moved member at its new address before the move is recorded, because
 * the majority may depend on that member. If no majority forms soon, the request fails, so that the
 * command can give the address to the next node too. */
static CK_RV prepare_move(struct context *context, const Craton__MemberMove *body)
{
	struct node *node = context->node;
	struct complaint why = { "" };
	struct address address;
	if (address_parse(&address, body->address, &why) != ERR_OK || address.is_unix ||
	    !address.port)
		return CKR_OK; /* judge_move refuses such an address later */

	uint64_t approvals;

	/* While approvals are on, a remote administrator's move needs the approvers' votes, which
	 * need a majority. So the new address is not used in advance. Only a local administrator,
	 * who has no certificate, can then move a member without a majority. */
	if (context->client->certificate &&
	    (directory_cluster_setting(node->directory, SETTING_APPROVALS, &approvals) != ERR_OK ||
	     approvals))
		return CKR_OK;

	moves_begin(node, body->name, &address);
	if (consensus_has_majority(node->consensus) ||
	    context_catch_up(context, NODE_ELECTIONS_MS(node)) == ERR_OK)
		return CKR_OK;

	return context_fail(context, CRATON__FAULT__FAULT_NO_MAJORITY,
	                    "no majority yet. The running nodes look for %.64s at the new address, "
	                    "and record the move "
	                    "once they have a majority: start the missing nodes, and run `craton "
	                    "member move` for each other node that has moved",
	                    body->name);
}

CK_RV answer_member_move(struct context *context)
{
	CK_RV rv = prepare_move(context, context->request->member_move);
	return rv == CKR_OK ? change(context, context->request->member_move->name, judge_move) : rv;
}

void audit_member_move(struct audit *audit)
{
	log_audit(audit, "move member name=%s address=%s", audit->request->member_move->name,
	          audit->request->member_move->address);
}

CK_RV answer_member_remove(struct context *context)
{
	return change(context, context->request->member_remove->name, judge_remove);
}

void audit_member_remove(struct audit *audit)
{
	log_audit(audit, "remove member name=%s", audit->request->member_remove->name);
}
