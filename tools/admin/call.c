/* A call to any member: the order of the attempts, and whether a reply is current. */
#include "tools/admin/client_private.h"
#include "tools/admin/learned_members.h"
#include "common/wire/requests.h"
#include "common/wire/transport/tls_group.h"
#include <stdio.h>
#include <string.h>

/* a read waits so long for members that are connected to a majority to get their leases */
#define ELECTION_MS 1000
/* a reply that took longer may have waited for a leader that it cannot reach ([limits] catch_up) */
#define SLOW_MS 500
#define STALE_TEXT "is out of contact with the majority, or behind it"

struct admin_call {
	struct admin *admin;
	Craton__Request request;
	bool is_mutation;
	int64_t begun_ms;
	struct retry retry;
	bool has_begun;
	bool has_census;            /* of this round */
	bool is_tried[MEMBERS_MAX]; /* in this round */
	bool has_seen_election;
	bool has_timed_out;

	/* True if an attempt was given up early (may_cut_short). */
	bool was_cut_short;

	/* True if a member in contact has not reached admin->index in the last attempt. */
	bool doubts_index;

	Craton__Reply *reply; /* a stale one is kept while the call looks for a current one */
};

/* ---- the choice of a member */

/* Among the members that are not in contact, the longest log wins. */
static bool is_better(const struct admin *admin, size_t candidate, size_t best)
{
	const struct member_standing *member = &admin->standings[candidate];
	const struct member_standing *rival = &admin->standings[best];

	if (member->standing != rival->standing)
		return member->standing > rival->standing;
	if (member->standing == STANDING_IN_CONTACT)
		return member_mark_fits(&admin->demoted, &admin->config.members[best]);
	return member->claim.index > rival->claim.index;
}

/* Members in contact keep the order of the settings, from admin->member on. */
static size_t choose_member(const struct admin_call *call)
{
	const struct admin *admin = call->admin;
	size_t count = admin->config.member_count, best = count;
	for (size_t step = 0; step < count; step++) {
		size_t i = (admin->member + step) % count;
		if (!call->is_tried[i] && (best == count || is_better(admin, i, best)))
			best = i;
	}
	return best;
}

/* Returns true if this round has a further member to try that may answer. */
static bool has_other_member(const struct admin_call *call)
{
	const struct admin *admin = call->admin;
	size_t next = choose_member(call);
	return !admin->only && next < admin->config.member_count &&
	       admin->standings[next].standing != STANDING_LOST;
}

static enum err connect_member(struct admin *admin, const struct client_member *member,
                               struct admin_connection *out, struct complaint *complaint)
{
	enum err err = admin_connect(admin, member, out, complaint);
	if (err == ERR_OK)
		err = census_check_era(admin, out, complaint);
	if (err != ERR_OK)
		admin_disconnect(out);
	return err;
}

static bool connect_if_in_contact(struct admin *admin, const struct client_member *member,
                                  struct admin_connection *out)
{
	if (connect_member(admin, member, out, NULL) == ERR_OK &&
	    out->standing != STANDING_IN_CONTACT)
		admin_disconnect(out);
	return out->channel != NULL;
}

/* A later call of the command needs no new census while its member stays in contact. */
static enum err connect_next(struct admin_call *call, struct admin_connection *out,
                             struct complaint *complaint)
{
	struct admin *admin = call->admin;
	size_t i = admin->member;
	bool may_reuse = !call->has_begun && admin->standings[i].standing == STANDING_IN_CONTACT;
	call->has_begun = true;
	if (admin->only)
		return connect_member(admin, admin->only, out, complaint);
	if (may_reuse && connect_if_in_contact(admin, &admin->config.members[i], out)) {
		call->is_tried[i] = true;
		return ERR_OK;
	}
	if (!call->has_census) {
		admin_take_census(admin);
		call->has_census = true;
		call->retry.attempts %= call->retry.count;
		call->retry.count = admin->config.member_count;
	}
	i = choose_member(call);
	call->is_tried[i] = true;
	const struct member_standing *member = &admin->standings[i];
	if (member->standing == STANDING_LOST ||
	    (member->standing == STANDING_SUSPECT && call->reply))
		return complain(complaint, member->err, "%s", member->complaint.text);
	return connect_member(admin, &admin->config.members[i], out, complaint);
}

/* ---- one attempt */

/* A member that was cut off a moment ago still holds its lease. It waits for the leader before a
 * read, and then replies from its own state. */
static bool has_lost_contact(struct admin *admin, const struct client_member *member)
{
	struct admin_connection connection;
	bool is_in_contact = connect_if_in_contact(admin, member, &connection);
	admin_disconnect(&connection);
	return !is_in_contact;
}

static bool check_if_stale(struct admin_call *call, const struct admin_connection *connection,
                           enum err err, int64_t sent_ms)
{
	const struct reply_codes *codes = &connection->codes;
	bool is_out_of_contact = connection->standing != STANDING_IN_CONTACT || codes->may_be_stale;
	if (codes->index < call->admin->index)
		return true;
	/* it was committed, unless the member found nothing to do */
	if (call->is_mutation && err == ERR_OK)
		return call->admin->needs_current && is_out_of_contact &&
		       codes->index == connection->hello->index;
	return is_out_of_contact || (!call->is_mutation && clock_ms() - sent_ms >= SLOW_MS &&
	                             has_lost_contact(call->admin, connection->member));
}

static struct retry_result note_stale(struct admin_call *call,
                                      const struct admin_connection *connection,
                                      struct complaint *complaint)
{
	const struct admin *admin = call->admin;
	call->has_seen_election |= connection->standing == STANDING_ELECTING && !admin->is_stale &&
	                           !admin->is_hasty && !admin->only;
	call->retry.deadline = call->begun_ms + (admin->needs_current ? admin->config.command_ms
	                                         : call->has_seen_election ? ELECTION_MS
	                                                                   : 0);
	complaint_set(complaint,
	              "%s " STALE_TEXT
	              ", and this command needs the cluster's current state; see `craton status`",
	              connection->member->name);
	return (struct retry_result){ .err = ERR_BUSY };
}

static bool is_list_outvoted(const struct admin *admin, const struct admin_connection *connection,
                             const Craton__MemberListReply *members)
{
	struct member_claim list[MEMBERS_MAX];
	struct claims claims = census_get_claims(admin, list);
	size_t member = (size_t)(connection->member - admin->config.members);
	return claims_have_majority(&claims, member) && doubt_applies_to_list(admin, members);
}

static void save_members_if_changed(struct admin *admin, struct admin_connection *connection,
                                    uint64_t version)
{
	Craton__Reply *list = NULL;
	if (learned_members_are_stale(admin, &connection->cluster, version) &&
	    admin_exchange(connection, REQUEST_FOR_MEMBERS, QUICK_PATIENCE_MS, &list, NULL) ==
	            ERR_OK &&
	    !is_list_outvoted(admin, connection, list->member_list))
		learned_members_save(admin, &connection->cluster, list->member_list);
	reply_free(list);
}

static void keep_reply(struct admin_call *call, struct admin_connection *connection,
                       Craton__Reply *reply, bool is_stale)
{
	struct admin *admin = call->admin;
	reply_free(call->reply);
	call->reply = reply;
	admin->member = (size_t)(connection->member - admin->config.members);
	admin->is_classical = channel_is_classical(connection->channel);
	if (reply->index > admin->index)
		admin->index = reply->index;
	if (!is_stale || reply->members > admin->saved_version)
		save_members_if_changed(admin, connection, reply->members);
}

/* An export saves the index of the audit trail, and later runs demand it. */
static uint64_t find_claimed_index(const Craton__Reply *reply)
{
	bool has_extents = reply->body_case == CRATON__REPLY__BODY_AUDIT_EXTENTS;
	if (has_extents && reply->audit_extents->index > reply->index)
		return reply->audit_extents->index;
	return reply->index;
}

/* Overrules a member whose reply is impossibly far ahead of a majority. The command may have waited
 * long since its last census, so it takes a new one. */
static enum err check_index(struct admin *admin, const struct client_member *member,
                            const Craton__Reply *reply, struct complaint *complaint)
{
	uint64_t index = find_claimed_index(reply);
	if (admin->only || !claim_is_far_ahead(index, admin->index))
		return ERR_OK;

	struct member_claim list[MEMBERS_MAX];
	size_t place = (size_t)(member - admin->config.members);
	census_correct_index(admin);
	struct claims claims = census_get_claims(admin, list);
	if (claims_have_majority(&claims, place) && claim_is_far_ahead(index, admin->index))
		doubt_overrule_member(admin, member, "a log index");

	return doubt_check_member(admin, member, complaint);
}

/* Returns true if a slow attempt may be given up early, because a member sends heartbeats even
 * while its token hangs. That applies to a change that needs a token, if there is another member
 * and no attempt has timed out yet. */
static bool may_cut_short(const struct admin_call *call)
{
	const struct request_type *type = request_type(&call->request);
	if (!call->request.has_other_member || call->has_timed_out)
		return false;
	return call->is_mutation && type->needs & NEEDS_SERVING && type->needs & NEEDS_REQUEST &&
	       !type->awaits_token;
}

/* After one member has timed out, the request itself may be slow, so the next gets more time. */
static enum err exchange_request(struct admin_call *call, struct admin_connection *connection,
                                 Craton__Reply **out, struct complaint *complaint)
{
	struct admin *admin = call->admin;
	if (call->has_timed_out && !member_mark_fits(&admin->demoted, connection->member))
		connection->is_patient = true;

	connection->is_brief = may_cut_short(call);
	enum err err = admin_exchange(connection, &call->request, call->request.timeout_ms, out,
	                              complaint);
	if (err == ERR_TIMEOUT) {
		call->was_cut_short |= connection->is_brief;
		call->has_timed_out = true;
		member_mark_set(&admin->demoted, connection->member->name);
	}

	uint64_t index = connection->codes.index;
	call->doubts_index = connection->standing == STANDING_IN_CONTACT && index &&
	                     index < admin->index;
	if (err != ERR_OK)
		return err;

	err = check_index(admin, connection->member, *out, complaint);
	if (err != ERR_OK) {
		reply_free(*out);
		*out = NULL;
	}
	return err;
}

/* Another member may know a request that this one does not, during an upgrade, or a slot or member
 * whose absence made this one refuse. */
static struct retry_result send_request(struct admin_call *call,
                                        struct admin_connection *connection,
                                        struct complaint *complaint)
{
	struct admin *admin = call->admin;
	Craton__Reply *reply = NULL;
	int64_t sent_ms = clock_ms();
	if (!call->is_mutation && connection->standing != STANDING_IN_CONTACT &&
	    (admin->needs_current || call->reply))
		return note_stale(call, connection, complaint);
	/* Without an index the node catches up with the leader, which says more than an index that
	 * it has. */
	call->request.index_min = call->is_mutation || (connection->hello->index >= admin->index &&
	                                                !admin->is_hasty)
	                                  ? 0
	                                  : admin->index;
	enum err err = exchange_request(call, connection, &reply, complaint);
	if (err != ERR_OK && err != ERR_REFUSED)
		return (struct retry_result){ .err = err };
	admin->codes = connection->codes;
	if (connection->codes.is_unknown_request)
		return (struct retry_result){ .err = err };
	bool is_stale = check_if_stale(call, connection, err, sent_ms);
	if (err == ERR_REFUSED && is_stale)
		complaint_set(complaint, "%s (this member " STALE_TEXT ")", complaint->text);
	if (err == ERR_REFUSED)
		return (struct retry_result){ err, !is_stale };
	keep_reply(call, connection, reply, is_stale);
	return is_stale ? note_stale(call, connection, complaint)
	                : (struct retry_result){ .err = ERR_OK };
}

/* ---- a second opinion */

static bool is_in_doubt(const struct admin_call *call, const struct admin_connection *connection,
                        struct retry_result result)
{
	if (call->admin->only)
		return false;
	if (result.is_final)
		return doubt_applies_to_refusal(&call->request, connection);

	return result.err == ERR_OK &&
	       call->request.body_case == CRATON__REQUEST__BODY_MEMBER_LIST &&
	       doubt_applies_to_list(call->admin, call->reply->member_list);
}

static bool connect_second(struct admin_call *call, struct admin_connection *out)
{
	struct admin *admin = call->admin;
	for (size_t i = 0; i < admin->config.member_count; i++) {
		const struct client_member *member = &admin->config.members[i];
		if (call->is_tried[i] || member_mark_fits(&admin->demoted, member))
			continue;
		if (doubt_can_be_settled_by(&admin->standings[i], &call->request))
			return connect_if_in_contact(admin, member, out);
	}
	return false;
}

/* The result of the `first` member stands, unless a second one serves the request, or makes it wait
 * for approval. */
static struct retry_result ask_second(struct admin_call *call, const struct client_member *first,
                                      struct retry_result result, struct complaint *complaint)
{
	struct admin *admin = call->admin;
	struct admin_connection connection = { .channel = NULL };
	if (!connect_second(call, &connection))
		return result;

	struct admin_call again = *call;
	struct reply_codes codes = admin->codes;
	size_t member = admin->member;
	struct complaint why = { "" };
	again.reply = NULL;
	struct retry_result second = send_request(&again, &connection, &why);
	bool is_served = second.err == ERR_OK || connection.codes.waiting_act;
	if (is_served && result.err != ERR_OK)
		fprintf(stderr,
		        "craton: warning: %s has accepted a request that was refused by %s\n",
		        connection.member->name, complaint->text);
	admin_disconnect(&connection);

	if (!is_served) {
		reply_free(again.reply);
		admin->codes = codes;
		admin->member = member;
		return result;
	}

	member_mark_set(&admin->demoted, first->name);
	if (result.err != ERR_OK)
		admin->refuser = admin->demoted;
	reply_free(call->reply);
	call->reply = again.reply;
	*complaint = why;
	return second;
}

/* ---- a round of attempts */

/* A member's word that the command's certificate is revoked ends the call, unless two members have
 * just accepted that certificate. */
static struct retry_result judge_unconnected(const struct admin *admin, enum err err)
{
	size_t accepting = 0;
	for (size_t i = 0; i < admin->config.member_count; i++)
		accepting += admin->standings[i].standing >= STANDING_ELECTING;

	return (struct retry_result){ err, err == ERR_REFUSED && accepting < 2 };
}

static struct retry_result attempt_request(void *data, size_t position, struct complaint *complaint)
{
	struct admin_call *call = data;
	struct admin_connection connection = { .channel = NULL };
	if (position == 0) {
		memset(call->is_tried, 0, sizeof call->is_tried);
		call->has_census = false;
	}

	enum err err = connect_next(call, &connection, complaint);
	if (!connection.channel)
		return judge_unconnected(call->admin, err);

	call->doubts_index = false;
	call->request.has_other_member = has_other_member(call);
	struct retry_result result = send_request(call, &connection, complaint);
	bool may_repeat = result.err != ERR_REFUSED ||
	                  doubt_applies_to_refusal(&call->request, &connection);
	if (call->doubts_index && !call->admin->only && census_correct_index(call->admin) &&
	    may_repeat)
		result = send_request(call, &connection, complaint);

	if (is_in_doubt(call, &connection, result))
		result = ask_second(call, connection.member, result, complaint);
	admin_disconnect(&connection);
	return result;
}

/* ---- the call */

/* If no other member has served the request, the one that was cut short gets its whole time. */
static enum err run_rounds(struct admin_call *call, struct complaint *complaint)
{
	enum err err = retry_run(&call->retry, attempt_request, call, complaint);
	if (err == ERR_OK || call->retry.result.is_final || !call->was_cut_short)
		return err;

	call->retry = (struct retry){ .count = call->retry.count };
	return retry_run(&call->retry, attempt_request, call, complaint);
}

static enum err run_call(struct admin *admin, const Craton__Request *request, bool is_mutation,
                         bool retries, Craton__Reply **out, struct complaint *complaint)
{
	struct admin_call call = { .admin = admin,
		                   .request = *request,
		                   .is_mutation = is_mutation,
		                   .begun_ms = clock_ms() };
	struct id request_id = id_random();
	call.retry = (struct retry){ .count = admin->only ? 1 : admin->config.member_count,
		                     .deadline = retries ? deadline_in(admin->config.command_ms)
		                                         : 0 };
	admin->codes = (struct reply_codes){ .rv = 0 };
	if (is_mutation && !request->request_id.len)
		call.request.request_id = (ProtobufCBinaryData){ ID_SIZE, request_id.bytes };
	if (!request->timeout_ms)
		call.request.timeout_ms = (uint32_t)admin->config.command_ms;
	enum err err = call.retry.count
	                       ? run_rounds(&call, complaint)
	                       : complain(complaint, ERR_CONFIG,
	                                  "%s has no [member NAME] section; add one for each node",
	                                  admin->config.file);
	if (err != ERR_OK && call.reply && !admin->needs_current && !call.retry.result.is_final) {
		admin->is_stale = true;
		admin->codes = (struct reply_codes){ .rv = 0 };
		err = ERR_OK;
	}
	if (err == ERR_CLOSED)
		admin_explain_unresolved(admin, complaint);
	if (out)
		*out = err == ERR_OK ? call.reply : NULL;
	if (!out || err != ERR_OK)
		reply_free(call.reply);
	return err;
}

enum err admin_read(struct admin *admin, const Craton__Request *request, Craton__Reply **out,
                    struct complaint *complaint)
{
	return run_call(admin, request, false, false, out, complaint);
}

enum err admin_read_retrying(struct admin *admin, const Craton__Request *request,
                             Craton__Reply **out, struct complaint *complaint)
{
	return run_call(admin, request, false, true, out, complaint);
}

enum err admin_mutate(struct admin *admin, const Craton__Request *request, Craton__Reply **out,
                      struct complaint *complaint)
{
	return run_call(admin, request, true, false, out, complaint);
}

enum err admin_mutate_retrying(struct admin *admin, const Craton__Request *request,
                               Craton__Reply **out, struct complaint *complaint)
{
	return run_call(admin, request, true, true, out, complaint);
}

enum err admin_read_page(struct admin *admin, struct admin_connection *connection, bool has_replied,
                         Craton__Request *request, Craton__Reply **out, struct complaint *complaint)
{
	request->timeout_ms = QUICK_PATIENCE_MS;
	if (!has_replied)
		return admin_read(admin, request, out, complaint);
	request->index_min = admin->index;
	*out = NULL;
	enum err err = connection->channel
	                       ? ERR_OK
	                       : admin_connect(admin, &admin->config.members[admin->member],
	                                       connection, NULL);
	if (err == ERR_OK)
		err = admin_exchange(connection, request, QUICK_PATIENCE_MS, out, NULL);
	bool is_plausible = err == ERR_OK &&
	                    !claim_is_far_ahead(find_claimed_index(*out), admin->index);
	if (is_plausible && (admin->is_stale || !connection->codes.may_be_stale)) {
		if (connection->codes.index > admin->index)
			admin->index = connection->codes.index;
		return ERR_OK;
	}
	reply_free(*out);
	admin_disconnect(connection);
	admin->member = (admin->member + 1) % admin->config.member_count;
	return admin_read_retrying(admin, request, out, complaint);
}
