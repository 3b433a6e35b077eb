/* The handler for `craton member replace` (store/cluster/replacement.h). The command first sends
 * trials, which check the old member and the new host and change nothing. The last request makes
 * all checks again, and commits the replacement. The command then admits the host like any invited
 * member. */
#include "node/admin/member/member_replace.h"
#include "common/base/terminal/advice.h"
#include "common/status/view.h"
#include "node/reconcile/member.h"
#include "node/request/audit.h"
#include "node/request/contact.h"
#include "store/approval/member_keys.h"
#include "store/cluster/replacement.h"
#include <inttypes.h>
#include <string.h>

#define REFUSE(context, ...) context_fail(context, CRATON__FAULT__FAULT_REFUSED, __VA_ARGS__)

struct replace_request {
	struct context *context;
	const Craton__MemberReplace *body;
	Craton__MemberReplaceReply *reply;
	struct membership_state state;
	struct secret *code;

	/* The member that has the name now, or else the one that had it last. */
	const Craton__MemberRecord *old;

	/* The new member as it would be invited, and the call to its host. */
	Craton__Member successor;
	char address[ADDRESS_TEXT_SIZE];
	struct sponsor_call call;
};

/* ---- The old member */

static const struct consensus_peer *find_old_peer(const struct replace_request *request)
{
	const struct consensus_status *status = &request->state.status;
	for (size_t i = 0; i < status->peer_count; i++)
		if (status->peers[i].node.id == request->old->member->id)
			return &status->peers[i];
	return NULL;
}

/* Returns true if the old member has sent a message recently. An open connection is not enough,
 * because a node that hangs keeps its connections. */
static bool is_old_heard(const struct replace_request *request)
{
	if (request->old->member->id == request->state.view.self)
		return true;

	const struct consensus_peer *peer = find_old_peer(request);
	return peer && view_is_heard(peer->connected, peer->heard_ms_ago);
}

/* Returns true if the old member's node still answers at its address. The address is called
 * directly, because a node that has just started may not have connected to this one yet. */
static bool probe_old_member(const struct replace_request *request)
{
	const Craton__Member *old = request->old->member;
	if (old->stage != CRATON__MEMBER_STAGE__MEMBER_ADMITTED || old->is_revoked)
		return false;

	struct sponsor_call call = { .node = request->context->node,
		                     .member = old,
		                     .is_trial = true };
	struct complaint ignored;
	bool is_running = sponsor_call_open(&call, &ignored) == ERR_OK && call.is_running;

	sponsor_call_close(&call);
	return is_running;
}

/* Returns true if the request repeats a replacement that is recorded already. The address must be
 * the same, and so must the join code if the request has one. An interactive command sends its
 * first request without the code. For that request it is enough that the replacement is less than a
 * day old. */
static bool is_repetition(const struct replace_request *request)
{
	const Craton__Replacement *recorded = request->old->member->replacement;
	if (!recorded || strcmp(recorded->address, request->body->address) != 0)
		return false;
	if (!request->code)
		return replacement_is_recent(recorded, clock_wall_ms());

	uint8_t hash[SHA256_SIZE];
	replacement_hash_code(request->code, hash);
	return secret_equal(hash, sizeof hash, recorded->code_hash.data, recorded->code_hash.len);
}

static CK_RV report_successor(struct replace_request *request)
{
	request->reply->new_id = request->old->member->id;
	request->reply->old_id = request->old->member->replacement->old_id;
	return CKR_OK;
}

static CK_RV report_answering_member(struct replace_request *request)
{
	const Craton__Member *old = request->old->member;
	if (is_repetition(request))
		return report_successor(request);

	return REFUSE(request->context, "%s (id %" PRIu64 ") still answers" ADVICE_STOP_OLD_MEMBER,
	              old->name, old->id, old->name);
}

/* ---- The new host */

static bool is_old_key(const struct replace_request *request, const struct key_forms *key)
{
	const struct consensus_peer *peer = find_old_peer(request);
	if (peer && key_forms_match(&peer->certificate.forms, key))
		return true;

	struct member_keys keys;
	enum err err = member_keys_read(request->context->node->directory, request->old->member->id,
	                                &keys);
	return err == ERR_OK && member_keys_has(&keys, key->hashes[0]);
}

static CK_RV describe_new_host(struct replace_request *request)
{
	const struct key_forms *key = &request->call.introduction.key;
	Craton__MemberReplaceReply *reply = request->reply;

	reply->has_old_key = is_old_key(request, key);
	reply->host = message_create(&craton__member_meet_reply__descriptor);

	bool is_complete = reply->host && admission_describe_host(&request->call, reply->host) &&
	                   wire_set_bytes(&reply->tls_key, key->hashes[0], SHA256_SIZE);
	return is_complete ? CKR_OK : CKR_HOST_MEMORY;
}

static bool is_same_field(ProtobufCBinaryData a, ProtobufCBinaryData b)
{
	return a.len == b.len && (!a.len || memcmp(a.data, b.data, a.len) == 0);
}

/* The admission that follows needs this PIN, and by then the old member is gone for good. */
static CK_RV verify_pin(const struct replace_request *request)
{
	const ProtobufCBinaryData *pin = &request->body->so_pin;
	struct context *context = request->context;
	if (!pin->len)
		return CKR_OK;

	const struct sponsor_terms terms = { { pin->data, pin->len }, "", context->deadline };
	struct complaint why = { "" };
	struct buf unused;
	buf_init(&unused, ENROL_TEXT_SIZE_MAX);

	enum err err = sponsor_answer_by_worker(context->node, nullptr, &terms, &unused, &why);
	buf_finish(&unused);
	return err == ERR_OK ? CKR_OK : admission_fail(context, err, &why);
}

/* Commits the replacement, if the old member's id and the new host's keys are still those that the
 * command's earlier dry run reported. The operator has confirmed only those. */
static CK_RV commit_confirmed(struct replace_request *request, const Craton__Replacement *host)
{
	const Craton__MemberReplace *body = request->body;
	if (body->old_id != request->old->member->id)
		return REFUSE(request->context,
		              "another command has replaced %s; see `craton member list`",
		              body->name);

	if (!is_same_field(body->tls_key, host->tls_key) ||
	    !is_same_field(body->transport_key, host->transport_key))
		return REFUSE(request->context,
		              "%s has other keys than before, because `cratond join` was repeated "
		              "there; repeat this command too",
		              body->name);

	CK_RV rv = verify_pin(request);
	if (rv != CKR_OK)
		return rv;

	return replacement_commit(request->context, &request->state, request->old, &request->call);
}

static CK_RV meet_new_host(struct replace_request *request)
{
	const Craton__Member *old = request->old->member;
	struct complaint why = { "" };
	enum err err = sponsor_call_open(&request->call, &why);
	if (err != ERR_OK)
		return admission_fail(request->context, err, &why);

	struct replacing_host host;
	replacing_host_init(&host, &request->call);
	if (old->stage == CRATON__MEMBER_STAGE__MEMBER_INVITED &&
	    replacement_names_host(old->replacement, &host.message))
		return report_successor(request);

	if (request->call.is_running)
		return REFUSE(
			request->context,
			"%s already runs at %s; to finish its joining, run `craton member add "
			"%s --address %s`",
			old->name, request->address, old->name, request->address);

	if (request->body->is_trial)
		return describe_new_host(request);
	return commit_confirmed(request, &host.message);
}

/* Prepares the call to the new host, and chooses the member id for that host. It gets a new id,
 * unless the member to replace is only invited. That invitation may come from an interrupted
 * replacement, and the host may be running with its id already. */
static void prepare_call(struct replace_request *request)
{
	const Craton__Member *old = request->old->member;
	Craton__Member *successor = &request->successor;

	craton__member__init(successor);
	successor->name = old->name;
	successor->address = request->address;
	successor->id = old->id;
	if (old->stage != CRATON__MEMBER_STAGE__MEMBER_INVITED)
		successor->id = members_next_id(&request->state.records, 0);

	request->call.node = request->context->node;
	request->call.member = successor;
	request->call.is_trial = true;
}

static CK_RV find_new_host(struct replace_request *request)
{
	struct complaint why = { "" };
	bool needs_code = false;
	prepare_call(request);

	enum err err = sponsor_probe_host(request->call.node, &request->successor, &needs_code,
	                                  &why);
	if (err != ERR_OK)
		return admission_fail(request->context, err, &why);

	/* Check that the old member has stopped. If the address stays the same, the host that has
	 * just answered may be the old member, unless it asks for a join code. If the address
	 * changes, the old address is called. That takes seconds if its host is dead, so a dry run
	 * (`is_trial`) skips it. */
	bool is_elsewhere = strcmp(request->address, request->old->member->address) != 0;
	bool needs_probe = is_elsewhere ? !request->body->is_trial : !needs_code;
	if (needs_probe && probe_old_member(request))
		return report_answering_member(request);

	request->reply->needs_code = needs_code;
	if (needs_code && !request->code)
		return CKR_OK;

	request->call.code = needs_code ? request->code : NULL;
	return meet_new_host(request);
}

/* ---- The request */

static CK_RV judge_replacement(struct replace_request *request)
{
	const char *name = request->body->name;
	request->old = members_find_latest(&request->state.records, name);
	if (!request->old)
		return REFUSE(request->context,
		              "the cluster has no member %.64s; `craton member list` shows all",
		              name);

	if (is_old_heard(request))
		return report_answering_member(request);

	CK_RV rv = member_check_replacement(request->context, &request->state, request->old->member,
	                                    request->body->address, request->address);
	return rv == CKR_OK ? find_new_host(request) : rv;
}

CK_RV answer_member_replace(struct context *context)
{
	struct replace_request request = { .context = context,
		                           .body = context->request->member_replace };
	if (!contact_confirm(context))
		return CKR_FUNCTION_FAILED;

	request.reply = REPLY_BODY(context->reply, MEMBER_REPLACE, member_replace);
	if (!request.reply)
		return CKR_HOST_MEMORY;

	enum err err = membership_look(context->node, &request.state);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the members' records");

	CK_RV rv = admission_copy_code(context, &request.body->code, &request.code);
	if (rv == CKR_OK)
		rv = judge_replacement(&request);

	sponsor_call_close(&request.call);
	secret_destroy(request.code);
	membership_state_release(&request.state);
	return rv;
}

/* Logs the request. A dry run (`is_trial`) is logged only if it is refused, because the command
 * repeats it until the new host answers. */
void audit_member_replace(struct audit *audit)
{
	const Craton__MemberReplace *body = audit->request->member_replace;
	if (!body->is_trial || audit->reply->fault == CRATON__FAULT__FAULT_REFUSED)
		log_audit(audit, "replace member name=%s address=%s", body->name, body->address);
}
