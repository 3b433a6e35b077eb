/* Wrong PINs of one role of a slot, counted by client: which client has to wait, and how long.
 * Pure: all times are the log's, so nodes that apply the same entries keep the same counts.
 *
 * A client has GUESSES_FREE wrong PINs. That and each further one lock it, for GUESS_LOCK_MS at
 * first, twice as long each time, at most GUESS_LOCK_MS_MAX. Locks add up: wrong PINs that several
 * nodes took at the same moment cost as much as one after the other. A login clears the client's
 * own count only.
 *
 * Wrong PINs of clients that have never logged in also count together: one takes up one of
 * STRANGERS_FREE places for STRANGERS_MS, and while there is no free place none of these clients
 * may try. That limits guessing under many names. Clients that have logged in before are not
 * affected by it. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "common/base/err.h"
#include "store/setting_types.h"
#include "common/messages/craton.pb-c.h"
#include <stdbool.h>
#include <stdint.h>

#define GUESSES_FREE 10
#define GUESS_LOCK_MS (10 * 1000ll)
#define GUESS_LOCK_MS_MAX (60 * 60 * 1000ll)
#define STRANGERS_FREE 50
/* less than GUESS_LOCK_MS_MAX, so that one name alone never takes up all places */
#define STRANGERS_MS (30 * 60 * 1000ll)

/* How many clients are remembered. Known ones are evicted by the age of their last login, others by
 * how soon they may try again; neither kind evicts the other. */
#define GUESSERS_KNOWN_MAX 256
#define GUESSERS_STRANGE_MAX 64

#define GUESSER_SIZE 16 /* bytes: a digest of the client's kind and name */
struct guesser {
	uint8_t client[GUESSER_SIZE];
	uint32_t failures; /* since its last login */
	int64_t locked_until_ms;
	int64_t login_ms; /* its last login, to within GUESSES_LOGIN_AGE_MS; 0: none yet */
};
struct guesses {
	struct guesser list[GUESSERS_KNOWN_MAX + GUESSERS_STRANGE_MAX];
	size_t count;
	int64_t strangers_ms; /* when all places will be free again */
};

/* `client` NULL: one whose name is not known. */
void guesses_fail(struct guesses *guesses, const uint8_t *client, int64_t now_ms);
void guesses_login(struct guesses *guesses, const uint8_t *client, int64_t now_ms);
/* Ends every lock; clients that have logged in stay known. */
void guesses_unlock(struct guesses *guesses);

/* How one client stands. */
struct guess_state {
	bool is_known; /* it has logged in before */
	uint32_t failures;
	bool is_final; /* the next wrong PIN locks it */
	bool is_locked;
	bool needs_login; /* a login now has something to record: guesses_login */
};
#define GUESSES_LOGIN_AGE_MS (24 * 60 * 60 * 1000ll)
struct guess_state guesses_of(const struct guesses *guesses, const uint8_t *client, int64_t now_ms);
/* The worst of all clients, for administrators. */
struct guess_state guesses_worst(const struct guesses *guesses, int64_t now_ms);

/* As bytes, both ways. ERR_NO_MEMORY; ERR_DAMAGED. */
enum err guesses_pack(const struct guesses *guesses, struct buf *out);
enum err guesses_unpack(const struct bytes *packed, struct guesses *out);

/* The name of the setting that holds the wrong PINs of a role. */
struct setting_name guesses_name(uint32_t slot, Craton__Role role);
