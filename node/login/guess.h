/* Wrong PINs counted by client (store/guesses.h), from LOGINS_LEVEL on. Between attempts_enter and
 * attempts_leave but for guess_end. */
#pragma once
#include "node/login/login.h"

/* One PIN that a client shows. */
struct guess {
	struct context *context;
	uint32_t slot;
	Craton__Role role;
	uint8_t client[GUESSER_SIZE];
	struct guess_state state; /* how the client stood before */
};

/* How this client stands, by the node's clock. */
enum err guess_state(struct node *node, const struct identity *client, uint32_t slot,
                     Craton__Role role, struct guess_state *out);

/* May the client try a PIN now? CKR_PIN_LOCKED. FAULT_NO_MAJORITY: an earlier wrong PIN has yet to
 * be counted, which another member may be able to do. */
CK_RV guess_begin(struct guess *guess, struct context *context, uint32_t slot, Craton__Role role);
/* It was wrong: counted before it is answered, if there is a majority. CKR_PIN_INCORRECT;
 * CKR_PIN_LOCKED: it was one too many. */
CK_RV guess_failed(struct guess *guess, const struct shown_pin *shown,
                   const struct slot_record *slot);
/* It was right: clears the client's count, and makes the client known. Waits for the majority while
 * the leader changes or contact lapses on a busy host. A node that has lost contact does without:
 * the PIN is right all the same. */
void guess_end(struct guess *guess);
