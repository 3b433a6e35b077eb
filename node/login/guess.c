#include "node/login/guess.h"
#include "common/base/crypto/digest.h"
#include "common/base/log/log.h"
#include "node/login/attempts.h"
#include "node/propose.h"
#include "node/request/contact.h"
#include <string.h>

/* The longest time that a login waits for a majority. It is limited because other logins to the
 * slot must wait while a wrong PIN is counted. */
#define MAJORITY_MS 5000

static void client_digest(const struct identity *client, uint8_t out[GUESSER_SIZE])
{
	char text[IDENTITY_TEXT_SIZE];
	uint8_t digest[SHA256_SIZE];
	identity_text(client, text);
	sha256(&(struct bytes){ text, strlen(text) }, 1, digest);
	memcpy(out, digest, GUESSER_SIZE);
}

static enum err read_state(struct node *node, const uint8_t *client, uint32_t slot,
                           Craton__Role role, struct guess_state *out)
{
	struct guesses guesses;
	enum err err = directory_guesses(node->directory, slot, role, &guesses);
	if (err == ERR_OK)
		*out = guesses_of(&guesses, client, clock_wall_ms());
	return err;
}

enum err guess_state(struct node *node, const struct identity *client, uint32_t slot,
                     Craton__Role role, struct guess_state *out)
{
	uint8_t digest[GUESSER_SIZE];
	client_digest(client, digest);
	return read_state(node, digest, slot, role, out);
}

static enum err count(const struct guess *guess, const struct pending_guess *pending)
{
	Craton__LoginFailed change = CRATON__LOGIN_FAILED__INIT;
	Craton__Event event = EVENT_OF(LOGIN_FAILED, login_failed, &change);
	change.slot = guess->slot;
	change.role = guess->role;
	change.client = (ProtobufCBinaryData){ GUESSER_SIZE,
		                               (uint8_t *)(uintptr_t)pending->client };

	enum err err = node_propose(guess->context->node, &pending->request, &event,
	                            context_deadline_in(guess->context, MAJORITY_MS));
	if (err == ERR_OK)
		attempts_counted(guess->context->node->attempts, guess->slot, guess->role,
		                 &pending->request);
	return err;
}

/* Commits the wrong PINs that this node has seen but the cluster has not yet counted. Then reads
 * the client's count and lockout into guess->state. Fails if such a PIN cannot be committed for
 * lack of a majority. A node without a majority thus answers only one wrong PIN, so nodes that are
 * cut off from each other do not multiply the guesses. */
static CK_RV read_counted_state(struct guess *guess)
{
	struct context *context = guess->context;
	struct node *node = context->node;
	struct pending_guess pending;

	enum err err = read_state(node, guess->client, guess->slot, guess->role, &guess->state);
	while (err == ERR_OK && attempts_pending(node->attempts, guess->slot, guess->role,
	                                         guess->client, guess->state.is_known, &pending)) {
		bool is_counted = false;
		if (consensus_has_majority(node->consensus))
			is_counted = count(guess, &pending) == ERR_OK;
		if (!is_counted)
			return context_fail(
				context, CRATON__FAULT__FAULT_NO_MAJORITY,
				"logins wait until a majority of the nodes has recorded an "
				"earlier wrong PIN; see craton status");

		err = read_state(node, guess->client, guess->slot, guess->role, &guess->state);
	}

	return context_fail_err(context, err, "reading the slot");
}

CK_RV guess_begin(struct guess *guess, struct context *context, uint32_t slot, Craton__Role role)
{
	*guess = (struct guess){ .context = context, .slot = slot, .role = role };
	client_digest(&context->client->identity, guess->client);

	CK_RV rv = read_counted_state(guess);
	if (rv == CKR_OK && guess->state.is_locked)
		return CKR_PIN_LOCKED;
	return rv;
}

CK_RV guess_failed(struct guess *guess, const struct shown_pin *shown,
                   const struct slot_record *slot)
{
	struct context *context = guess->context;
	struct node *node = context->node;
	struct pending_guess pending = { .is_known = guess->state.is_known };
	memcpy(pending.client, guess->client, GUESSER_SIZE);
	if (login_guess_key(context, shown, slot, &pending.request) != CKR_OK)
		pending.request = id_random(); /* a retry of the request is then counted again */

	attempts_add_pending(node->attempts, guess->slot, guess->role, &pending);
	enum err err = count(guess, &pending);
	struct guess_state now = guess->state;
	if (err == ERR_OK)
		/* `now` is only for the log. */
		(void)read_state(node, guess->client, guess->slot, guess->role, &now);

	count_one(&node->counters, COUNTER_LOGIN_FAILED);
	log_warn("node", "login failed slot=%u role=%s client=%s origin=%s failures=%u locked=%s",
	         guess->slot, guess->role == CRATON__ROLE__ROLE_SO ? "so" : "user",
	         context->client->name, context->client->origin, now.failures,
	         now.is_locked ? "yes" : "no");
	return now.is_locked ? CKR_PIN_LOCKED : CKR_PIN_INCORRECT;
}

void guess_end(struct guess *guess)
{
	Craton__LoginSucceeded change = CRATON__LOGIN_SUCCEEDED__INIT;
	Craton__Event event = EVENT_OF(LOGIN_SUCCEEDED, login_succeeded, &change);
	struct node *node = guess->context->node;
	if (!guess->state.needs_login || contact_is_lost(node))
		return;

	change.slot = guess->slot;
	change.role = guess->role;
	change.client = (ProtobufCBinaryData){ GUESSER_SIZE, guess->client };

	deadline_ms deadline = context_deadline_in(guess->context, MAJORITY_MS);
	if (node_propose(node, NULL, &event, deadline) != ERR_OK)
		contact_note_timeout(node);
}
