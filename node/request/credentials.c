#include "common/base/log/log.h"
#include "common/base/log/reminder.h"
#include "node/access.h"
#include "node/request/change.h"
#include "node/request/ticket.h"
#include "store/slot/ended_logins.h"
#include <string.h>

void credentials_refused(struct context *context, const char *reason)
{
	static struct seldom seldom;
	struct client *client = context->client;
	unsigned untold;
	count_one(&context->node->counters, COUNTER_CALLS_REFUSED);

	if (client->was_told)
		return;
	if (!seldom_may_tell(&seldom, &untold))
		return;

	client->was_told = true;
	log_warn("node", "call refused client=%s origin=%s slot=%u reason=\"%s\" suppressed=%u",
	         client->name, client->origin, context->request->slot, reason, untold);
}

/* ---- Access to the slot */

/* Returns false, and sets the fault, if the rights cannot be determined now. */
static bool read_rights(struct context *context)
{
	struct client *client = context->client;
	struct slot_access access;
	enum err err = directory_slot_access(context->node->directory, context->request->slot,
	                                     &access);
	bool is_decided = err == ERR_OK &&
	                  access_complete_name(&client->identity, &access, client->called);

	client->rights = RIGHTS_NONE;
	if (is_decided)
		client->rights = access_get_rights(&client->identity, client->called, &access);
	else if (err == ERR_OK)
		context_fail(context, CRATON__FAULT__FAULT_NOT_SERVING,
		             "the name of the user %s cannot be looked up; check the host's name "
		             "service",
		             client->identity.name);
	else if (err != ERR_NOT_FOUND)
		context_fail_err(context, err, "reading the slot");

	slot_access_finish(&access);
	return is_decided || err == ERR_NOT_FOUND;
}

/* Returns true if the client has access to the request's slot. The result is cached for the
 * connection while the applied log index stays the same, because only a new entry can change an
 * access list. */
static bool find_slot(struct context *context)
{
	struct client *client = context->client;
	/* Read the index before the access list, so that the cached result is never older than its
	 * index. */
	uint64_t index = consensus_applied(context->node->consensus);
	if (client->has_slot && client->slot == context->request->slot &&
	    client->slot_index == index)
		return true;

	client->has_slot = false;
	if (!read_rights(context))
		return false;

	if (client->rights == RIGHTS_NONE) {
		context->reply->rv = CKR_SLOT_ID_INVALID;
		credentials_refused(context,
		                    "the slot does not exist, or this client has no access to it");
		return false;
	}

	client->slot = context->request->slot;
	client->slot_index = index;
	client->has_slot = true;
	return true;
}

bool credentials_slot(struct context *context)
{
	bool is_visible = find_slot(context);
	context->asker.read_only = context->client->rights != RIGHTS_ALL;
	return is_visible;
}

/* ---- The login ticket */

/* Returns false if the logins of the ticket's role have been ended since it was issued. */
static bool is_current(struct context *context, const struct ticket *ticket)
{
	struct slot_record slot;
	if (directory_slot(context->node->directory, ticket->slot, &slot) != ERR_OK)
		return false;

	uint64_t logins = ticket->role == CRATON__ROLE__ROLE_SO ? slot.so_logins : slot.user_logins;
	return logins == ticket->logins;
}

/* Returns true if the client is known to have kept its access to the slot, without a read of the
 * table of ended logins. That needs two things. The connection's last valid ticket has the same
 * slot, client name (`mark`) and log index as `ticket`. And no login has been ended since that last
 * ticket was checked. Log entries of other kinds do not affect the result. */
static bool remembers_access(const struct context *context, const struct ticket *ticket)
{
	const struct client *client = context->client;
	const struct ticket *last = &client->ticket;
	return last->slot == ticket->slot && last->mark == ticket->mark &&
	       last->index == ticket->index &&
	       !ended_logins_may_follow(context->node->directory, client->ticket_index);
}

/* Returns false if the client to which the login ticket was issued has lost access to the slot
 * since then. Also returns false if the table of ended logins cannot be read. It then sets
 * FAULT_NOT_SERVING, so that the client library keeps its login and tries another member. */
static bool check_kept_access(struct context *context, const struct ticket *ticket)
{
	const struct client *client = context->client;
	if (remembers_access(context, ticket))
		return true;

	/* An older ticket of a local user does not record the user's name (LOGIN_MARK_ANY_USER). If
	 * the caller is on the Unix socket, use the caller's name instead. It is the same user,
	 * because verifying the ticket has shown that the caller has the ticket's uid. */
	uint64_t mark = ticket->mark;
	if (mark == LOGIN_MARK_ANY_USER && client->identity.kind == IDENTITY_LOCAL_USER)
		mark = access_compute_mark(&client->identity, client->called);

	uint64_t index_min;
	enum err err = ended_logins_read(context->node->directory, ticket->slot, mark, &index_min);
	if (err != ERR_OK) {
		context_fail(context, CRATON__FAULT__FAULT_NOT_SERVING,
		             "the slot's logins cannot be read: %s", err_name(err));
		return false;
	}
	return ticket->index >= index_min;
}

/* Returns true if the connection has found this ticket valid at the same applied log index. It is
 * then still valid, because only a new entry can end a login. */
static bool remembers_ticket(const struct context *context, uint64_t index)
{
	const struct client *client = context->client;
	const ProtobufCBinaryData *bytes = &context->request->ticket;
	return client->has_ticket && client->ticket.slot == context->request->slot &&
	       client->ticket_index == index &&
	       secret_equal(client->ticket_bytes, TICKET_SIZE, bytes->data, bytes->len);
}

static void remember_ticket(struct client *client, const ProtobufCBinaryData *bytes,
                            const struct ticket *ticket, uint64_t index)
{
	memcpy(client->ticket_bytes, bytes->data, TICKET_SIZE);
	client->ticket = *ticket;
	client->ticket_index = index;
	client->has_ticket = true;
}

/* Returns true if the request's login ticket is genuine and still valid, and decodes it into
 * `ticket`. A ticket that is forged, or was issued for another client or slot, is counted and
 * logged as a refusal. An outdated ticket is not, because that is normal for an honest client. */
static bool is_good(struct context *context, struct ticket *ticket)
{
	const ProtobufCBinaryData *bytes = &context->request->ticket;
	const struct secret *key = domain_ticket_key(context->node->domain);
	bool is_genuine = key && ticket_check(key, &context->client->identity, bytes->data,
	                                      bytes->len, ticket) == ERR_OK;
	if (!is_genuine || ticket->slot != context->request->slot) {
		credentials_refused(context,
		                    "the login ticket was not issued for this client and slot");
		return false;
	}

	return is_current(context, ticket) && check_kept_access(context, ticket);
}

bool credentials_ticket(struct context *context)
{
	struct client *client = context->client;
	const ProtobufCBinaryData *bytes = &context->request->ticket;
	/* Read the index before the slot, so that the cached result is never older than its
	 * index. */
	uint64_t index = consensus_applied(context->node->consensus);
	struct ticket ticket;
	if (bytes->len == 0)
		return true;

	if (remembers_ticket(context, index)) {
		ticket = client->ticket;
	} else {
		client->has_ticket = false;
		if (!is_good(context, &ticket)) {
			context_fail(context, CRATON__FAULT__FAULT_TICKET,
			             "the login is no longer valid; log in again");
			return false;
		}
		remember_ticket(client, bytes, &ticket, index);
	}

	context->ticket = ticket;
	context->asker.role = ticket.role;
	return true;
}
