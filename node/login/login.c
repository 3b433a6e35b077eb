#include "node/login/login.h"
#include "common/base/log/log.h"
#include "node/login/attempts.h"
#include "node/login/guess.h"
#include "node/request/ticket.h"
#include "store/slot/pending_pin.h"
#include <stdlib.h>
#include <string.h>

static const struct pin_record *record_of(const struct slot_record *slot, Craton__Role role)
{
	return role == CRATON__ROLE__ROLE_SO ? &slot->so : &slot->user;
}

/* Computes the id under which a wrong PIN is counted. The id is a MAC over both the request id and
 * the PIN. So a retried request is counted once, while another PIN under the same request id is
 * counted again. The MAC's key is in the token, so the id reveals nothing about the PIN. */
CK_RV login_guess_key(struct context *context, const struct shown_pin *shown,
                      const struct slot_record *slot, struct id *out)
{
	uint8_t mac[SHA256_SIZE];
	uint8_t role = (uint8_t)shown->role;
	struct id request = change_key(slot->slot, &context->request->request_id, 0);

	CK_RV rv = domain_mac(context->node->domain, "guess",
	                      (struct bytes[]){ { request.bytes, ID_SIZE },
	                                        { &slot->generation, sizeof slot->generation },
	                                        { &role, 1 },
	                                        { shown->pin->data, shown->pin->len } },
	                      4, mac);
	memcpy(out->bytes, mac, ID_SIZE);
	return rv;
}

/* Verifies the PIN in the token, which may mean waiting in the queue for a token session. Other
 * logins to the slot wait behind this one. attempts_note_wait lets them watch that queue, so that
 * they do not time out while it advances. */
static CK_RV check_in_token(struct context *context, const struct shown_pin *shown,
                            const struct slot_record *slot)
{
	struct node *node = context->node;
	struct pin_about about = { .serial = slot->serial, .role = shown->role };

	attempts_note_wait(node->attempts, slot->slot, token_get_progress(node->token));
	CK_RV rv = pin_check(node->domain, &about, record_of(slot, shown->role), shown->pin->data,
	                     shown->pin->len);
	attempts_note_wait(node->attempts, slot->slot, NULL);

	/* The token may have hung in that call, and another member may have counted the same wrong
	 * PIN meanwhile. Counting it only once needs login_guess_key, which needs the token. So the
	 * result is dropped, for a right PIN too, and the client learns nothing. */
	if (node_token_state(node) != NODE_SERVING)
		return context_fail(context, CRATON__FAULT__FAULT_NOT_SERVING,
		                    "the node's token has gone out of service during the login");
	return rv;
}

static CK_RV check_and_count(struct context *context, const struct shown_pin *shown,
                             const struct slot_record *slot, struct guess *guess)
{
	CK_RV rv = guess_begin(guess, context, slot->slot, shown->role);
	if (rv != CKR_OK)
		return rv;

	rv = check_in_token(context, shown, slot);
	if (rv == CKR_PIN_INCORRECT)
		return guess_failed(guess, shown, slot);
	return context_check_rv(context, rv);
}

static CK_RV check(struct context *context, const struct shown_pin *shown, struct slot_record *slot,
                   struct guess *guess)
{
	struct node *node = context->node;
	struct request_record done;
	enum err err = directory_slot(node->directory, context->request->slot, slot);
	if (err == ERR_NOT_FOUND)
		return CKR_SLOT_ID_INVALID;
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the slot");

	/* If an earlier attempt of this request has already changed the PIN, the old PIN in the
	 * request was right, although it no longer matches. This test must follow the reading of
	 * the slot. Otherwise a change applied between the two steps would make the old PIN count
	 * as wrong. */
	if (shown->change && change_is_known(context, shown->change, &done))
		return CKR_OK;

	/* This role has no PIN yet, so the attempt is not counted as a guess. An application that
	 * keeps trying is therefore not locked out by the time its PIN is set. */
	if (!pin_is_usable(record_of(slot, shown->role))) {
		if (shown->role == CRATON__ROLE__ROLE_USER)
			return CKR_USER_PIN_NOT_INITIALIZED;
		return CKR_PIN_INCORRECT;
	}

	return check_and_count(context, shown, slot, guess);
}

CK_RV login_check(struct context *context, const struct shown_pin *shown, struct slot_record *slot)
{
	uint32_t id = context->request->slot;
	struct guess guess = { .context = NULL };
	if (shown->role != CRATON__ROLE__ROLE_USER && shown->role != CRATON__ROLE__ROLE_SO)
		return CKR_USER_TYPE_INVALID;

	enum err err = attempts_enter(context->node->attempts, id, context->deadline);
	if (err == ERR_TIMEOUT)
		return context_fail(context, CRATON__FAULT__FAULT_BUSY,
		                    "too many logins to this slot are in progress; try again");
	if (err != ERR_OK)
		return context_fail_err(context, err, "login");

	CK_RV rv = check(context, shown, slot, &guess);
	attempts_leave(context->node->attempts, id);

	if (rv == CKR_OK && guess.context)
		guess_end(&guess);
	return rv;
}

static void write_ticket(const struct context *context, const struct secret *key,
                         struct ticket *ticket, uint8_t out[TICKET_SIZE])
{
	const struct client *client = context->client;

	/* A ticket is the client's proof of its login. A client that is logged in with this role
	 * already, as after a change of PIN, gets back the ticket that it sent. A new ticket would
	 * name the present client as the one that logged in, which may have been another. */
	if (context_has_role(context, ticket->role)) {
		memcpy(out, context->request->ticket.data, TICKET_SIZE);
		return;
	}

	ticket->index = client->slot_index;
	ticket->mark = access_compute_mark(&client->identity, client->called);
	ticket_make(key, &client->identity, ticket, out);
}

CK_RV login_ticket(struct context *context, Craton__Role role, const struct slot_record *slot)
{
	struct ticket ticket = { .role = role, .slot = slot->slot, .logins = slot->user_logins };
	if (role == CRATON__ROLE__ROLE_SO)
		ticket.logins = slot->so_logins;

	const struct secret *key = domain_ticket_key(context->node->domain);
	if (!key)
		return context_fail(
			context, CRATON__FAULT__FAULT_NOT_SERVING,
			"the node's token has not provided the key for login tickets yet");

	Craton__LoginReply *body = REPLY_BODY(context->reply, LOGIN, login);
	uint8_t *bytes = body ? malloc(TICKET_SIZE) : NULL;
	if (!bytes)
		return CKR_HOST_MEMORY;

	write_ticket(context, key, &ticket, bytes);
	body->ticket = (ProtobufCBinaryData){ TICKET_SIZE, bytes };
	return CKR_OK;
}

CK_RV answer_login(struct context *context)
{
	const Craton__Login *login = context->request->login;
	struct shown_pin shown = { .role = login->role, .pin = &login->pin };
	struct slot_record slot = { .slot = 0 };
	if (login->role == CRATON__ROLE__ROLE_SO && context->asker.read_only)
		return CKR_SESSION_READ_ONLY_EXISTS;

	CK_RV rv = login_check(context, &shown, &slot);
	if (rv != CKR_OK)
		return rv;

	count_one(&context->node->counters, COUNTER_LOGIN);
	return login_ticket(context, login->role, &slot);
}
