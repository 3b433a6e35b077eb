#include "node/server/dispatch.h"
#include "node/request/change.h"
#include "node/request/contact.h"
#include "node/request/credentials.h"
#include "node/server/audit.h"
#include "node/server/count.h"
#include "store/members.h"
#include "wire/request_groups.h"
#include <stdlib.h>

#define PATIENCE_MS_MAX 600000

enum need {
	NEEDS_SLOT = 1,      /* names a slot that exists, for this client */
	NEEDS_SERVING = 2,   /* touches the token */
	NEEDS_ADMIN = 4,
	NEEDS_REQUEST = 8,   /* a request id: it changes something */
	TAKES_TICKET = 16,   /* a ticket, if there is one, must be good */
	CATCHES_UP = 32,     /* answered from the directory: as new as index_min, and as the cluster's settings want it */
	VOIDS_TICKET = 64,   /* when done, as long as the gate is closed (LOGINS_LEVEL): so its retry comes with the ticket it made void */
	MAY_NEED_LOGIN = 128, /* in a slot that requires one for changes */
	SERVES_BACKUP = 256, /* the role `backup` may send it, and no other request */
	SERVES_AUDITOR = 512, /* the same for the role `auditor` */
};
#define TOUCHES_SLOT (NEEDS_SLOT | CATCHES_UP)
#define USES_OBJECTS (TOUCHES_SLOT | TAKES_TICKET | NEEDS_SERVING)
#define CHANGES_OBJECTS (USES_OBJECTS | NEEDS_REQUEST | MAY_NEED_LOGIN)
#define CHANGES_SLOT (TOUCHES_SLOT | NEEDS_SERVING | NEEDS_REQUEST)
#define CHANGES_SLOTS (NEEDS_ADMIN | NEEDS_SERVING | NEEDS_REQUEST)

struct kind {
	request_handler *answer;
	unsigned needs;
	auditor *log_request;
};

#define KIND(name, answer_function, what_it_needs, audit_function) \
	case BODY(name): return (struct kind){ answer_function, what_it_needs, audit_function }

/* An unknown request has no handler. The table is a switch, so that a request without a row does not compile. */
static struct kind find_kind(const Craton__Request *request)
{
	switch (request->body_case) {
	KIND(SLOT_INFO, answer_slot_info, TOUCHES_SLOT, NOT_AUDITED);
	KIND(MECHANISM_LIST, answer_mechanism_list, TOUCHES_SLOT | NEEDS_SERVING, NOT_AUDITED);
	KIND(LOGIN, answer_login, TOUCHES_SLOT | NEEDS_SERVING | NEEDS_REQUEST, NOT_AUDITED);
	KIND(INIT_TOKEN, answer_init_token, CHANGES_SLOT, audit_init_token);
	KIND(INIT_PIN, answer_init_pin, CHANGES_SLOT | TAKES_TICKET | VOIDS_TICKET, audit_init_pin);
	KIND(SET_PIN, answer_set_pin, CHANGES_SLOT | TAKES_TICKET | VOIDS_TICKET, audit_set_pin);
	KIND(CREATE_OBJECT, answer_create_object, CHANGES_OBJECTS, NOT_AUDITED);
	KIND(DESTROY_OBJECT, answer_destroy_object, CHANGES_OBJECTS, audit_destroy_object);
	KIND(SET_ATTRIBUTES, answer_set_attributes, CHANGES_OBJECTS, audit_set_attributes);
	KIND(GET_ATTRIBUTES, answer_get_attributes, USES_OBJECTS, NOT_AUDITED);
	KIND(FIND, answer_find, USES_OBJECTS, NOT_AUDITED);
	KIND(GENERATE_KEY, answer_generate_key, CHANGES_OBJECTS, NOT_AUDITED);
	KIND(GENERATE_KEY_PAIR, answer_generate_key_pair, CHANGES_OBJECTS, NOT_AUDITED);
	KIND(WRAP_KEY, answer_wrap_key, USES_OBJECTS, NOT_AUDITED);
	KIND(UNWRAP_KEY, answer_unwrap_key, CHANGES_OBJECTS, NOT_AUDITED);
	KIND(DERIVE_KEY, answer_derive_key, CHANGES_OBJECTS, NOT_AUDITED);
	KIND(ENCAPSULATE_KEY, answer_encapsulate_key, CHANGES_OBJECTS, NOT_AUDITED);
	KIND(DECAPSULATE_KEY, answer_decapsulate_key, CHANGES_OBJECTS, NOT_AUDITED);
	KIND(COPY_OBJECT, answer_copy_object, CHANGES_OBJECTS, NOT_AUDITED);
	KIND(OBJECT_SIZE, answer_object_size, USES_OBJECTS, NOT_AUDITED);
	KIND(CRYPT, answer_crypt, USES_OBJECTS, NOT_AUDITED);
	KIND(RANDOM, answer_random, TOUCHES_SLOT | NEEDS_SERVING, NOT_AUDITED);
	KIND(STATUS, answer_status_by_role, NEEDS_ADMIN | SERVES_BACKUP, NOT_AUDITED);
	KIND(SLOT_CREATE, answer_slot_create, CHANGES_SLOTS, audit_slot_create);
	KIND(SLOT_ACCESS, answer_slot_access, CHANGES_SLOTS, audit_slot_access);
	KIND(SLOT_ACCESS_EDIT, answer_slot_access_edit, NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, audit_slot_access_edit);
	KIND(USAGE_FLUSH, answer_usage_flush, NEEDS_ADMIN, NOT_AUDITED);
	KIND(CLIENT_LIST, answer_client_list, NEEDS_ADMIN, NOT_AUDITED);
	KIND(INVENTORY, answer_inventory, NEEDS_ADMIN | SERVES_AUDITOR, NOT_AUDITED);
	KIND(SLOT_REMOVE, answer_slot_remove, CHANGES_SLOTS, audit_slot_remove);
	KIND(UNDELETE, answer_undelete, NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, audit_undelete);
	KIND(PURGE, answer_purge, NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, audit_purge);
	KIND(SLOT_PIN, answer_slot_pin, CHANGES_SLOTS | CATCHES_UP, audit_slot_pin);
	KIND(SLOT_UNLOCK, answer_slot_unlock, NEEDS_ADMIN | NEEDS_REQUEST, audit_slot_unlock);
	KIND(SLOT_LOGOUT, answer_slot_logout, NEEDS_ADMIN | NEEDS_REQUEST, audit_slot_logout);
	KIND(SLOT_SET, answer_slot_set, NEEDS_ADMIN | NEEDS_REQUEST, audit_slot_set);
	KIND(SLOT_LIST, answer_slot_list, CATCHES_UP | SERVES_AUDITOR, NOT_AUDITED);
	KIND(SNAPSHOT, answer_snapshot, NEEDS_ADMIN, audit_snapshot);
	KIND(TRANSFER, answer_transfer, NEEDS_ADMIN, audit_transfer);
	KIND(CLUSTER_SET, answer_cluster_set, NEEDS_ADMIN | NEEDS_REQUEST, audit_cluster_set);
	KIND(CLUSTER_UPGRADE, answer_cluster_upgrade, NEEDS_ADMIN | NEEDS_REQUEST, audit_cluster_upgrade);
	KIND(MEMBER_SET, answer_member_set, NEEDS_ADMIN | NEEDS_REQUEST, audit_member_set);
	KIND(MEMBER_LIST, answer_member_list, SERVES_BACKUP | SERVES_AUDITOR, NOT_AUDITED);
	KIND(MEMBER_ADD, answer_member_add, NEEDS_ADMIN | NEEDS_REQUEST, audit_member_add);
	KIND(MEMBER_PROMOTE, answer_member_promote, NEEDS_ADMIN | NEEDS_REQUEST, audit_member_promote);
	KIND(ADDRESS_PROBE, answer_address_probe, NEEDS_ADMIN, NOT_AUDITED);
	KIND(MEMBER_MOVE, answer_member_move, NEEDS_ADMIN | NEEDS_REQUEST, audit_member_move);
	KIND(MEMBER_REMOVE, answer_member_remove, NEEDS_ADMIN | NEEDS_REQUEST, audit_member_remove);
	KIND(MEMBER_PROBE, answer_member_probe, NEEDS_ADMIN | NEEDS_SERVING, NOT_AUDITED);
	KIND(MEMBER_MEET, answer_member_meet, NEEDS_ADMIN | NEEDS_SERVING, audit_member_meet);
	KIND(MEMBER_ADMIT, answer_member_admit, NEEDS_ADMIN | NEEDS_SERVING | NEEDS_REQUEST, audit_member_admit);
	KIND(SPARE_ADMIT, answer_spare_admit, NEEDS_ADMIN | NEEDS_SERVING, audit_spare_admit);
	KIND(SPARE_SET, answer_spare_set, NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, audit_spare_set);
	KIND(CERTIFICATE_RECORD, answer_certificate_record, NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, audit_certificate_record);
	KIND(CERTIFICATE_LIST, answer_certificate_list, NEEDS_ADMIN | CATCHES_UP, NOT_AUDITED);
	KIND(CERTIFICATE_REVOKE, answer_certificate_revoke, NEEDS_ADMIN | NEEDS_REQUEST | CATCHES_UP, audit_certificate_revoke);
	KIND(AUDIT_READ, answer_audit_read, NEEDS_ADMIN | SERVES_AUDITOR, NOT_AUDITED);
	KIND(AUDIT_EXTENTS, answer_audit_extents, NEEDS_ADMIN | SERVES_AUDITOR, NOT_AUDITED);
	KIND(TLS_SHOW, answer_tls_show, NEEDS_ADMIN, NOT_AUDITED);
	KIND(TLS_REQUEST, answer_tls_request, NEEDS_ADMIN, audit_tls_request);
	KIND(TLS_INSTALL, answer_tls_install, NEEDS_ADMIN, audit_tls_install);
	KIND(TLS_TRUST, answer_tls_trust, NEEDS_ADMIN, audit_tls_trust);
	KIND(BACKUP_BEGIN, answer_backup_begin, NEEDS_ADMIN | SERVES_BACKUP, audit_backup_begin);
	KIND(BACKUP_READ, answer_backup_read, NEEDS_ADMIN | SERVES_BACKUP, audit_backup_read);
	KIND(BACKUP_END, answer_backup_end, NEEDS_ADMIN | NEEDS_REQUEST | SERVES_BACKUP, audit_backup_end);
	case UNDISPATCHED_REQUESTS: break;
	}
	return (struct kind){ .answer = NULL };
}

/* A process that has seen no index yet may have heard in another way of what was agreed on: of a key that the command before it
 * made through another node. The first request of such a connection waits for all that anyone was told of by now. Without a
 * leader there is nobody who could tell. */
static void await_all(struct context *context)
{
	struct node *node = context->node;
	deadline_ms until = deadline_in(node->config->catch_up_ms);
	uint64_t index;
	if (context->client->was_awaited)
		return;
	context->client->was_awaited = true;
	if (!contact_is_lost(node) && node_has_leader(node))
		consensus_barrier(node->consensus, until < context->deadline ? until : context->deadline, &index);
}

/* Read your writes: whoever has seen an index is never answered from before it. */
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
		context_fail(context, CRATON__FAULT__FAULT_REFUSED, "auditor:%s may only read the audit trail and the list of keys", context->client->identity.name);
		credentials_refused(context, "may only audit");
		return false;
	}
	if (is_backup && !(needs & SERVES_BACKUP)) {
		context_fail(context, CRATON__FAULT__FAULT_REFUSED, "backup:%s may only run `craton backup save`", context->client->identity.name);
		credentials_refused(context, "may only take backups");
		return false;
	}
	if (!is_backup && !is_auditor && (needs & NEEDS_ADMIN) && !context->client->may_administer) {
		context_fail(context, CRATON__FAULT__FAULT_REFUSED, "%s may not administer: use an admin certificate, or root on the node's Unix socket",
		             context->client->identity.name);
		credentials_refused(context, "may not administer");
		return false;
	}
	return true;
}

static bool may_ask(struct context *context, unsigned needs)
{
	enum node_state state = node_state(context->node);
	if (!check_role(context, needs))
		return false;
	if ((needs & NEEDS_SERVING) && state != NODE_SERVING) {
		context_fail(context, CRATON__FAULT__FAULT_NOT_SERVING, "%s", node_state_name(state));
		return false;
	}
	if ((needs & NEEDS_REQUEST) && context->request->request_id.len != ID_SIZE) {
		context_fail(context, CRATON__FAULT__FAULT_MALFORMED, "a request id of %d bytes is needed", ID_SIZE);
		return false;
	}
	return true;
}

/* After the node has caught up: it may just have learned of a revocation. */
static bool check_certificate(struct context *context)
{
	struct client *client = context->client;
	const char *rejection = trust_check_revocations(context->node, client->certificate, &client->trust).rejection;
	if (rejection)
		context_fail(context, CRATON__FAULT__FAULT_REFUSED, "%s", rejection);
	return !rejection;
}

static bool check_needs(struct context *context, unsigned needs)
{
	if (!may_ask(context, needs))
		return false;
	if ((needs & CATCHES_UP) && !(contact_may_answer(context) && catch_up(context)))
		return false;
	if (!check_certificate(context))
		return false;
	if ((needs & NEEDS_SLOT) && !credentials_slot(context))
		return false;
	if ((needs & TAKES_TICKET) && !credentials_ticket(context, needs & VOIDS_TICKET))
		return false;
	return !(needs & MAY_NEED_LOGIN) || change_is_permitted(context);
}

static void answer_kind(struct context *context, const struct kind *kind)
{
	if (!kind->answer) {
		context_fail(context, CRATON__FAULT__FAULT_MALFORMED, "this node does not know the request; upgrade it if the client is newer");
		context->reply->is_unknown_request = true;
		return;
	}
	if (!check_needs(context, kind->needs)) {
		audit_refusal(context, kind->log_request);
		return;
	}
	const ProtobufCBinaryData *released = &context->request->released_keys;
	if (kind->needs & NEEDS_SLOT)
		key_cache_release(context->node->key_cache, context->request->slot, (struct bytes){ released->data, released->len });
	if (kind->needs & NEEDS_REQUEST)
		domain_set_cluster_level(context->node->domain, directory_level(context->node->directory));
	context->since = consensus_applied(context->node->consensus);
	audit_answer(context, kind->answer, kind->log_request);
}

int64_t dispatch_patience_ms(const struct node *node, const Craton__Request *request)
{
	int64_t ms = request->timeout_ms ? request->timeout_ms : node->config->command_ms;
	if (ms > PATIENCE_MS_MAX)
		ms = PATIENCE_MS_MAX;
	return ms - ms / 10;
}

/* The index is read last: whatever the answer shows was applied at or before it. */
Craton__Reply *dispatch_request(struct node *node, struct client *client, const Craton__Request *request)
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
	context.deadline = begun_us / 1000 + context.patience_ms;
	count_one(&node->counters, COUNTER_CALLS);
	struct kind kind = find_kind(request);
	count_begin_request(client);
	answer_kind(&context, &kind);
	count_end_request(&context, kind.needs & (NEEDS_REQUEST | NEEDS_ADMIN));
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
