#include "node/reconcile/member.h"
#include "common/base/array.h"
#include "common/base/terminal/advice.h"
#include "node/propose.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WAITS_SIZE 1024

/* ---- Changing a member's record */

static enum err outcome_err(struct node *node, const struct id *request)
{
	struct request_record record;
	enum err err = directory_request(node->directory, request, &record);
	if (err != ERR_OK)
		return err;
	return record.outcome == OUTCOME_DONE       ? ERR_OK
	       : record.outcome == OUTCOME_CONFLICT ? ERR_BUSY
	                                            : ERR_MALFORMED;
}

static enum err propose_member(struct node *node, const Craton__Member *member, uint64_t version,
                               Craton__EventSource *source, deadline_ms deadline)
{
	struct member_event event;
	struct id request = id_random();
	member_event_init(&event, member, version, 0);
	event.event.source = source;

	enum err err = node_propose(node, &request, &event.event, deadline);
	return err == ERR_OK ? outcome_err(node, &request) : err;
}

enum err member_write(struct node *node, const Craton__Member *member, uint64_t version,
                      deadline_ms deadline)
{
	return propose_member(node, member, version, NULL, deadline);
}

static enum err admit(struct node *node, uint64_t id, bool is_witness, Craton__EventSource *source,
                      deadline_ms deadline)
{
	struct members members;
	enum err err = members_read(node->directory, &members);
	if (err != ERR_OK)
		return err;

	const Craton__MemberRecord *record = members_find_id(&members, id);
	if (!record || member_is_removed(record->member)) {
		err = ERR_NOT_FOUND;
	} else if (record->member->stage == CRATON__MEMBER_STAGE__MEMBER_INVITED) {
		Craton__Member member = *record->member;
		member.stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
		member.is_witness = is_witness;
		err = propose_member(node, &member, record->version, source, deadline);
	}

	members_finish(&members);
	return err;
}

enum err member_admitted(struct node *node, uint64_t id, bool is_witness,
                         Craton__EventSource *source, deadline_ms deadline)
{
	uint64_t index;
	enum err err = consensus_barrier(node->consensus, deadline, &index);
	if (err != ERR_OK)
		return err;

	while ((err = admit(node, id, is_witness, source, deadline)) == ERR_BUSY &&
	       !deadline_passed(deadline))
		;
	return err;
}

/* ---- Describing a member */

static const char *reason_to_wait(const struct membership_node *node)
{
	if (node->member && member_is_removed(node->member))
		return "it leads the cluster, and is removed once another voter can take over";
	if (node->is_connected)
		return "it is still fetching the cluster's state, and votes after that";
	return "it is not connected yet; if this lasts, check that its cratond runs and that the "
	       "other nodes reach its address";
}

static const char *reason_of(const struct membership_view *view, const struct membership_node *node)
{
	switch (membership_step_of(view, node)) {
	case MEMBERSHIP_HANDS_OVER:
		return "it leads the cluster, and another node has to lead first";
	case MEMBERSHIP_MOVES:
		return "the cluster is switching to its new address";
	case MEMBERSHIP_REMOVES:
		return "the cluster is removing it";
	case MEMBERSHIP_ADDS:
		return "the cluster is adding it";
	case MEMBERSHIP_PROMOTES:
		return "it votes as soon as it has caught up";
	case MEMBERSHIP_WAITS:
		return reason_to_wait(node);
	case MEMBERSHIP_RECORDS:
	case MEMBERSHIP_IS_SETTLED:
		break;
	}

	bool is_invited = node->member &&
	                  node->member->stage == CRATON__MEMBER_STAGE__MEMBER_INVITED;
	return is_invited ? "its token has to be admitted to the domain: on its host run cratond "
	                    "join, and here craton member add"
	                  : "";
}

/* Returns the leader's record if the leader has found that messages from the member `id` do not
 * reach it. Otherwise returns NULL. */
static const Craton__Member *find_unreached_leader(struct node *node,
                                                   const struct membership_view *view, uint64_t id)
{
	struct peer_report report;
	struct vitals vitals = { .numbers = { [VITAL_UNHEARD] = (int64_t)node->unheard_id } };
	size_t leader = membership_view_find(view, view->leader);

	if (view->leader != view->self &&
	    !(consensus_get_report(node->consensus, view->leader, &report) &&
	      vitals_unpack(report.data, report.size, &vitals)))
		return NULL;
	return leader < view->count && vitals.numbers[VITAL_UNHEARD] == (int64_t)id
	               ? view->nodes[leader].member
	               : NULL;
}

static void explain(struct node *node, const struct membership_view *view,
                    const struct membership_node *at, char text[WAITS_SIZE])
{
	struct complaint why;
	const char *reason = reason_of(view, at);
	const Craton__Member *leader = *reason ? find_unreached_leader(node, view, at->id) : NULL;
	membership_refusal(node->membership, at->id, &why);

	if (at->member && at->member->is_revoked && !member_is_removed(at->member))
		snprintf(text, WAITS_SIZE, "its certificates are revoked: craton member remove %s",
		         at->member->name);
	else if (leader)
		snprintf(text, WAITS_SIZE,
		         "it runs, but cannot reach node %s at %s; " ADVICE_REACH("%s"),
		         leader->name, leader->address, leader->name);
	else if (*reason && !view->leader)
		snprintf(text, WAITS_SIZE, "%s; no node leads now: a majority has to answer",
		         reason);
	else if (*reason && *why.text)
		snprintf(text, WAITS_SIZE, "%s; last try: %s", reason, why.text);
	else
		snprintf(text, WAITS_SIZE, "%s", reason);
}

/* Gives `member` copies of the texts. Returns false if memory runs out. */
static bool copy_texts(Craton__Member *member, const char *name, const char *address,
                       const char *client_address, const char *waits_for)
{
	member->name = strdup(name);
	member->address = strdup(address);
	member->client_address = strdup(client_address);
	member->waits_for = strdup(waits_for);
	return member->name && member->address && member->client_address && member->waits_for;
}

Craton__Member *member_describe(struct node *node, const struct membership_state *state,
                                uint64_t id)
{
	size_t index = membership_view_find(&state->view, id);
	const struct membership_node *at = index < state->view.count ? &state->view.nodes[index]
	                                                             : NULL;
	const Craton__MemberRecord *record = members_find_id(&state->records, id);
	const struct consensus_node *configured = at ? at->configured : NULL;
	char waits_for[WAITS_SIZE] = "", address[ADDRESS_TEXT_SIZE] = "";
	Craton__Member *member = record || configured ? malloc(sizeof *member) : NULL;
	if (!member)
		return NULL;

	craton__member__init(member);
	member->id = id;
	member->stage = record ? record->member->stage : CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	member->learner = record && record->member->learner;
	member->is_revoked = record && record->member->is_revoked;
	member->is_witness = record && record->member->is_witness;
	member->is_voter = configured && configured->voter;
	member->is_configured = configured != NULL;

	if (at)
		explain(node, &state->view, at, waits_for);
	if (configured)
		address_text(&configured->address, address);

	if (copy_texts(member, record ? record->member->name : configured->name,
	               record ? record->member->address : address,
	               record ? record->member->client_address : "", waits_for))
		return member;
	craton__member__free_unpacked(member, NULL);
	return NULL;
}

Craton__Member *member_append(struct node *node, const struct membership_state *state, uint64_t id,
                              Craton__MemberListReply *list)
{
	Craton__Member *member = ARRAY_RESERVE(list->members, list->n_members + 1)
	                                 ? member_describe(node, state, id)
	                                 : NULL;
	if (member)
		list->members[list->n_members++] = member;
	return member;
}
