/* Counts wrong PINs for each client in the directory, and locks out clients that guess
 * (store/slot/guesses.h). The caller runs
 * guess_begin and guess_failed between attempts_enter and attempts_leave, and guess_end
 * afterwards. */
#pragma once
#include "node/login/login.h"

/* One attempt of a client to log in with a PIN. guess_begin fills it. */
struct guess {
	struct context *context;
	uint32_t slot;
	Craton__Role role;

	/* The digest of the client's identity, under which its wrong PINs are counted. */
	uint8_t client[GUESSER_SIZE];

	/* The client's count of wrong PINs and its lockout, as they were before this attempt. */
	struct guess_state state;
};

/* Reads from the directory how many wrong PINs `client` has given for this slot and role, and
 * whether it is locked out by the node's clock. */
enum err guess_state(struct node *node, const struct identity *client, uint32_t slot,
                     Craton__Role role, struct guess_state *out);

/* Initialises `guess`, and returns CKR_OK if the client may try a PIN. Returns CKR_PIN_LOCKED if
 * the client is locked out. Sets FAULT_NO_MAJORITY if this node cannot get an earlier wrong PIN
 * recorded, in which case another member may be able to serve the login. */
CK_RV guess_begin(struct guess *guess, struct context *context, uint32_t slot, Craton__Role role);

/* Counts a wrong PIN. With a majority, the count is committed before the function returns, and
 * otherwise it stays pending on this node. Returns CKR_PIN_INCORRECT, or CKR_PIN_LOCKED if this PIN
 * has locked the client out. */
CK_RV guess_failed(struct guess *guess, const struct shown_pin *shown,
                   const struct slot_record *slot);

/* Records a correct PIN. This clears the client's count of wrong PINs, and marks the client as
 * having logged in before. It waits up to 5 s for a majority, which covers a change of leader or a
 * short lapse of the lease. A node that has lost contact skips the record, and the login still
 * succeeds. */
void guess_end(struct guess *guess);
