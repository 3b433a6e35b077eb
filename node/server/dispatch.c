#include "node/server/dispatch.h"
#include "backend/key/transfer.h"
#include "backend/token/pool/share.h"
#include "node/crypt/crypt.h"
#include "node/request/change.h"
#include "node/request/contact.h"
#include "store/cluster/members.h"
#include "store/repair.h"
#include <stdlib.h>

#define PATIENCE_MS_MAX 600000

/* The handler and the logging function of each request, indexed like request_types. The entry of an
 * unknown request has no handler. */
#define HANDLING(name, handler, needs, log_function, ...) [BODY(name)] = { handler, log_function },
static const struct handling {
	request_handler *answer;
	auditor *log_request;
} handlings[REQUEST_NUMBERS] = { REQUEST_TABLE(HANDLING) };

/* Catches up with the cluster before the first request of a client that has seen no log index yet.
 * Such a client may still rely on a committed change, such as a key that the previous command made
 * through another node. A node that has no leader, or is cut off from the majority, cannot learn
 * what is committed, and does not wait. */
static void await_all(struct context *context)
{
	struct node *node = context->node;
	if (context->client->was_awaited)
		return;

	context->client->was_awaited = true;
	if (!contact_is_lost(node) && node_has_leader(node))
		/* Without a majority, the node serves what it has. */
		(void)context_catch_up(context, node->config->catch_up_ms);
}

/* Waits until this node has applied the highest log index that the client has seen, so that the
 * client never gets a reply from an earlier state. Returns false, with a fault, if the node stays
 * behind. */
static bool catch_up(struct context *context)
{
	uint64_t index = context->request->index_min;
	if (index == 0)
		await_all(context);
	return contact_reach(context, index);
}

static bool check_role(struct context *context, unsigned needs)
{
	bool is_backup = context->client->identity.kind == IDENTITY_BACKUP;
	bool is_auditor = context->client->identity.kind == IDENTITY_AUDITOR;

	if (is_auditor && !(needs & SERVES_AUDITOR)) {
		context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		             "auditor:%s may only read the audit trail and the list of keys",
		             context->client->identity.name);
		credentials_refused(context, "may only audit");
		return false;
	}

	if (is_backup && !(needs & SERVES_BACKUP)) {
		context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		             "backup:%s may only run `craton backup save`",
		             context->client->identity.name);
		credentials_refused(context, "may only take backups");
		return false;
	}

	if (!is_backup && !is_auditor && (needs & NEEDS_ADMIN) &&
	    !context->client->may_administer) {
		context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		             "%s may not administer: use an admin certificate, or root on the "
		             "node's Unix socket",
		             context->client->identity.name);
		credentials_refused(context, "may not administer");
		return false;
	}

	return true;
}

/* Returns true if this node, a witness without a token, serves the request. Otherwise it sets a
 * fault, after which a client with a certificate tries another member. A witness takes no mutation
 * from its Unix socket, because root on a witness's host is no administrator of the cluster. */
static bool check_witness(struct context *context, unsigned needs)
{
	bool is_local = !context->client->certificate;
	if ((needs & SERVES_WITNESS) && !(is_local && (needs & NEEDS_REQUEST)))
		return true;

	context_fail(context, CRATON__FAULT__FAULT_NOT_SERVING,
	             "this node is a witness; ask a member that has a token");
	return false;
}

static bool may_ask(struct context *context, unsigned needs)
{
	/* A stopping node finishes the multi-part operations that are open. */
	enum node_state state = node_state(context->node);
	if (state == NODE_STOPPING && context->client->multipart)
		state = node_token_state(context->node);

	if (!check_role(context, needs))
		return false;
	if (context->node->config->is_witness && !check_witness(context, needs))
		return false;

	/* Below the floor, a node answers only the requests about itself, such as for its status.
	 */
	if (context->node->is_below_floor &&
	    (needs & (CATCHES_UP | NEEDS_REQUEST | NEEDS_SERVING))) {
		context_fail(context, CRATON__FAULT__FAULT_NOT_SERVING, "this node %s",
		             node_explain_floor(context->node));
		return false;
	}

	if ((needs & NEEDS_SERVING) && state != NODE_SERVING) {
		context_fail(context, CRATON__FAULT__FAULT_NOT_SERVING, "%s",
		             node_state_name(state));
		return false;
	}

	if ((needs & NEEDS_REQUEST) && context->request->request_id.len != ID_SIZE) {
		context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		             "a request id of %d bytes is needed", ID_SIZE);
		return false;
	}

	return true;
}

/* Returns false if the client's certificate is revoked. This check follows the catching up, in
 * which the node may have learned of the revocation. */
static bool check_certificate(struct context *context)
{
	struct client *client = context->client;
	struct trust_verdict verdict = trust_check_revocations(context->node, client->certificate,
	                                                       &client->trust);
	const char *rejection = verdict.rejection;
	if (rejection)
		context_fail(context, CRATON__FAULT__FAULT_REFUSED, "%s", rejection);
	return !rejection;
}

static bool check_needs(struct context *context, const struct request_type *type)
{
	unsigned needs = type->needs;
	if (!may_ask(context, needs))
		return false;

	if (needs & CATCHES_UP) {
		if (crypt_is_part(context->request) && !context->request->has_other_member)
			contact_await_disk(context);
		if (!contact_may_answer(context))
			return false;
		if (!catch_up(context))
			return false;
	}

	if (!check_certificate(context))
		return false;
	if ((needs & NEEDS_SLOT) && !credentials_slot(context))
		return false;
	if ((needs & TAKES_TICKET) && !credentials_ticket(context))
		return false;

	if (needs & MAY_NEED_LOGIN)
		return change_is_permitted(context);
	return true;
}

static enum token_use classify_use(const Craton__Request *request)
{
	if (crypt_is_first(request) || request->body_case == BODY(GENERATE_KEY_PAIR))
		return TOKEN_USE_LONG;
	return TOKEN_USE_SHORT;
}

static void run_handler(struct context *context)
{
	const struct request_type *type = request_type(context->request);
	const struct handling *handling = &handlings[request_number(context->request)];
	if (!handling->answer) {
		context_fail(
			context, CRATON__FAULT__FAULT_MALFORMED,
			"this node does not know the request; upgrade it if the client is newer");
		context->reply->is_unknown_request = true;
		return;
	}

	if (!check_needs(context, type)) {
		audit_refusal(context, handling->log_request);
		return;
	}

	const ProtobufCBinaryData *released = &context->request->released_keys;
	if (type->needs & NEEDS_SLOT)
		key_cache_release(context->node->key_cache, context->request->slot,
		                  (struct bytes){ released->data, released->len });
	context->since = consensus_applied(context->node->consensus);

	struct token *token = type->needs & NEEDS_SERVING ? context->node->token : NULL;
	if (token)
		token_begin_use(token, classify_use(context->request), context->patience_ms / 4);
	audit_answer(context, handling->answer, handling->log_request);
	if (token)
		token_end_use(token, classify_use(context->request));
}

/* Runs the handler of a wrap or unwrap, and tells the client whether the transported key has passed
 * through this node's memory. If the handler has used no key, it has only repeated the reply to an
 * earlier attempt. It is then unknown whether the key has done so, and `exposure` is left unset. */
static void run_transport_handler(struct context *context)
{
	transfer_take_exposure();
	run_handler(context);

	if (transfer_take_exposure())
		context->reply->exposure = CRATON__KEY_EXPOSURE__EXPOSURE_NODE;
	else if (context->client->usage.count)
		context->reply->exposure = CRATON__KEY_EXPOSURE__EXPOSURE_NONE;
}

int64_t dispatch_patience_ms(const struct node *node, const Craton__Request *request)
{
	int64_t ms = request->timeout_ms ? request->timeout_ms : node->config->command_ms;
	if (ms > PATIENCE_MS_MAX)
		ms = PATIENCE_MS_MAX;
	return ms - ms / 10;
}

/* Makes the reply carry `act`, the number under which the request waits for approval by other
 * administrators. This replaces any body that the handler has begun. */
static void name_waiting_act(Craton__Reply *reply, uint32_t act)
{
	reply_drop_body(reply);
	if (REPLY_BODY(reply, WAITING_ACT, waiting_act))
		reply->waiting_act->id = act;
}

/* Replaces the reply with a fault after a read of the directory's database has failed. The handler
 * may have taken the failed read to mean that the data does not exist. Replies that report the
 * damage are kept. */
static void withhold_reply(struct context *context)
{
	const Craton__Request *request = context->request;
	Craton__Reply *reply = context->reply;
	bool reports_damage = request->body_case == BODY(VERIFY_STATE) ||
	                      (reply->body_case == CRATON__REPLY__BODY_STATUS &&
	                       reply->status->is_partial);
	if (reports_damage)
		return;

	reply_drop_body(reply);
	reply->may_differ = false;
	context_clear_fault(context);
	context_fail(context, CRATON__FAULT__FAULT_NOT_SERVING, "this node's directory is damaged");
}

/* Handles `request` and returns the reply, or NULL if memory runs out. The applied log index for
 * the reply is read after the handler has run, so that it covers every change that the reply
 * shows. */
Craton__Reply *dispatch_request(struct node *node, struct client *client,
                                const Craton__Request *request)
{
	Craton__Reply *reply = malloc(sizeof *reply);
	if (!reply)
		return NULL;
	craton__reply__init(reply);

	struct context context = {
		.node = node,
		.client = client,
		.request = request,
		.reply = reply,
		.patience_ms = dispatch_patience_ms(node, request),
	};
	int64_t begun_us = clock_us();
	context.begun_ms = begun_us / 1000;
	context.deadline = context.begun_ms + context.patience_ms;

	count_one(&node->counters, COUNTER_CALLS);
	count_begin_request(client);
	directory_take_failed_read();
	share_set_deadline(&context.deadline);
	if (request->body_case == BODY(WRAP_KEY) || request->body_case == BODY(UNWRAP_KEY))
		run_transport_handler(&context);
	else
		run_handler(&context);
	share_set_deadline(NULL);
	if (directory_take_failed_read())
		withhold_reply(&context);
	count_end_request(&context);

	if (context.waiting_act && reply->fault == CRATON__FAULT__FAULT_REFUSED)
		name_waiting_act(reply, context.waiting_act);
	if (reply->fault == CRATON__FAULT__FAULT_MALFORMED)
		credentials_refused(&context, reply->complaint);
	if (reply->fault != CRATON__FAULT__FAULT_NONE && !reply->may_differ)
		reply->rv = CKR_OK;

	reply->index = consensus_applied(node->consensus);
	reply->duty = (Craton__Duty)atomic_load(&node->settings.duty);
	reply->members = directory_members_version(node->directory);
	stats_record(&node->stats, request, reply, clock_us() - begun_us);
	return reply;
}
