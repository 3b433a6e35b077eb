/* Finds members by name or id, and lists them for `craton member list` and for applications. */
#include "node/admin/admin_private.h"
#include "node/client_table.h"
#include "node/reconcile/member.h"
#include "node/request/contact.h"
#include <stdlib.h>
#include <string.h>

const char *members_name(const struct node *node, const struct consensus_status *status,
                         uint64_t id)
{
	if (id == (uint64_t)node->config->id)
		return node->config->name;
	for (size_t i = 0; i < status->peer_count; i++)
		if (status->peers[i].node.id == id)
			return status->peers[i].node.name;
	return "";
}

bool members_find(const struct node *node, const struct consensus_status *status, const char *name,
                  uint64_t *id)
{
	*id = strcmp(name, node->config->name) == 0 ? (uint64_t)node->config->id : 0;
	for (size_t i = 0; i < status->peer_count; i++)
		if (strcmp(status->peers[i].node.name, name) == 0)
			*id = status->peers[i].node.id;
	return *id != 0;
}

/* Lists all members for an administrator. This includes the nodes of the Raft configuration that
 * have no member record, as in a cluster that does not keep records yet. */
static bool add_all(struct node *node, const struct membership_state *state,
                    Craton__MemberListReply *body)
{
	bool ok = true;
	for (size_t i = 0; ok && i < state->view.count; i++)
		if (!state->view.nodes[i].member)
			ok = member_append(node, state, state->view.nodes[i].id, body);
	for (size_t i = 0; ok && i < state->records.count; i++)
		ok = member_append(node, state, state->records.list[i]->member->id, body);
	return ok;
}

bool members_describe(struct node *node, Craton__Status *status)
{
	Craton__MemberListReply list = CRATON__MEMBER_LIST_REPLY__INIT;
	struct membership_state state;
	if (membership_look(node, &state) != ERR_OK)
		return false;

	bool ok = add_all(node, &state, &list);
	membership_state_release(&state);
	status->members = list.members;
	status->n_members = list.n_members;
	return ok;
}

/* Returns true if applications need to know of `member`. They need the admitted members with a
 * client address, but no witnesses. They also need the removed and revoked members, because an
 * application's craton.conf may still name them. */
static bool concerns_clients(const Craton__Member *member)
{
	if (member->is_witness)
		return false;
	return member_is_removed(member) || member->is_revoked ||
	       (member->stage == CRATON__MEMBER_STAGE__MEMBER_ADMITTED &&
	        member->client_address[0]);
}

static void clear_text(char **text)
{
	free(*text);
	*text = (char *)(uintptr_t)protobuf_c_empty_string;
}

/* Removes the facts that only administrators may see. A revoked member is reported as removed,
 * because libraries of every release stop using a removed member. */
static void hide_details(Craton__Member *member)
{
	if (member->is_revoked)
		member->stage = CRATON__MEMBER_STAGE__MEMBER_REMOVED;
	clear_text(&member->address);
	clear_text(&member->waits_for);
}

static bool add_for_clients(struct node *node, const struct membership_state *state,
                            Craton__MemberListReply *body)
{
	for (size_t i = 0; i < state->records.count; i++) {
		const Craton__Member *record = state->records.list[i]->member;
		Craton__Member *member = concerns_clients(record)
		                                 ? member_append(node, state, record->id, body)
		                                 : NULL;
		if (member)
			hide_details(member);
		else if (concerns_clients(record))
			return false;
	}
	return true;
}

/* Clears the client addresses of witnesses, which have no token and serve no application. This is
 * needed because an application's library may connect with an administrator's certificate, and then
 * gets the list of all members. Libraries of every release ignore a member without an address. */
static void hide_witnesses(Craton__MemberListReply *body)
{
	for (size_t i = 0; i < body->n_members; i++)
		if (body->members[i]->is_witness)
			clear_text(&body->members[i]->client_address);
}

/* Replies with the list of members. The node answers even without a majority, because the list is
 * most needed then. */
CK_RV answer_member_list(struct context *context)
{
	struct membership_state state;
	struct node *node = context->node;
	if (context->request->member_list->timer_run)
		sightings_note_timer(
			client_table_get_sightings(node->clients), context->client->sighting,
			context->request->member_list->timer_run, context->client->may_administer);

	if (!contact_reach(context, context->request->index_min))
		return CKR_FUNCTION_FAILED;
	Craton__MemberListReply *body = REPLY_BODY(context->reply, MEMBER_LIST, member_list);
	if (!body)
		return CKR_HOST_MEMORY;

	enum err err = membership_look(node, &state);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the members' records");

	body->version = state.records.version;
	bool ok = (context->client->may_administer ? add_all : add_for_clients)(node, &state, body);
	membership_state_release(&state);

	if (!context->request->member_list->with_witnesses)
		hide_witnesses(body);
	return ok && reply_add_revoked_keys(node, context->reply) ? CKR_OK : CKR_HOST_MEMORY;
}
