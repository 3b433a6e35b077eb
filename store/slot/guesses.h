/* Limits the guessing of PINs. For one role of one slot, this module counts the wrong PINs of each
 * client, and decides which client is locked out and for how long. The functions are pure. The
 * times come from the log, so all nodes that apply the same entries have the same counts.
 *
 * A client is locked out by its GUESSES_FREE-th wrong PIN, and by each further one. The first lock
 * lasts GUESS_LOCK_MS, and each further lock twice as long as the last, up to GUESS_LOCK_MS_MAX.
 * Locks add up, so wrong PINs sent to several nodes at once cost as much time as wrong PINs sent in
 * sequence. A successful login clears only that client's count.
 *
 * A *stranger* is a client that has never logged in. To limit guessing under many names, all
 * strangers also share an allowance of STRANGERS_FREE wrong PINs. It refills at the rate of one
 * wrong PIN every STRANGERS_MS. While it is used up, no stranger may try a PIN. Clients that have
 * logged in before are not affected by this. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "common/base/err.h"
#include "store/setting_types.h"
#include "common/messages/craton.pb-c.h"
#include <stdbool.h>
#include <stdint.h>

/* A client is locked out for the first time when it has sent this many wrong PINs since its last
 * login. */
#define GUESSES_FREE 10

/* The length of a client's first lockout. Each further wrong PIN doubles the length. */
#define GUESS_LOCK_MS (10 * 1000ll)

/* The longest lockout that one wrong PIN adds. */
#define GUESS_LOCK_MS_MAX (60 * 60 * 1000ll)

/* The allowance of wrong PINs that is shared by all clients that have never logged in. */
#define STRANGERS_FREE 50

/* The time in which the shared allowance (STRANGERS_FREE) regains one wrong PIN. It is shorter than
 * GUESS_LOCK_MS_MAX, so that a single client can never use up the allowance. */
#define STRANGERS_MS (30 * 60 * 1000ll)

/* The number of remembered clients that have logged in before. When there are more, the client with
 * the oldest login is evicted. Clients that have never logged in cannot evict these. */
#define GUESSERS_KNOWN_MAX 256

/* The number of remembered clients that have never logged in. When there are more, the client whose
 * lockout ends first is evicted. Clients that have logged in have their own limit. */
#define GUESSERS_STRANGE_MAX 64

/* The size in bytes of the digest of a client's kind and name, which identifies the client here. */
#define GUESSER_SIZE 16

/* The wrong PINs and the lockout of one client. */
struct guesser {
	/* The digest of the client's kind and name. */
	uint8_t client[GUESSER_SIZE];

	/* The number of wrong PINs since the client's last login. */
	uint32_t failures;

	/* The wall clock time until which the client may not try a PIN. 0 if it was not locked. */
	int64_t locked_until_ms;

	/* The wall clock time of the client's last recorded login, or 0 if it has never logged in.
	 * Not every login is recorded, so the time can be up to GUESSES_LOGIN_AGE_MS too early. */
	int64_t login_ms;
};

/* The wrong PINs of all clients for one role (user or SO) of one slot. */
struct guesses {
	/* The remembered clients, in no particular order. The first `count` elements are in use. */
	struct guesser list[GUESSERS_KNOWN_MAX + GUESSERS_STRANGE_MAX];
	size_t count;

	/* The wall clock time at which the clients that have never logged in will have their whole
	 * shared allowance of wrong PINs (STRANGERS_FREE) again. */
	int64_t strangers_ms;
};

/* Counts a wrong PIN of `client`, a digest of GUESSER_SIZE bytes, and locks the client out if it
 * has had too many. `client` is NULL if its name is not known. The wrong PIN then counts only
 * against the allowance that clients without an earlier login share. */
void guesses_fail(struct guesses *guesses, const uint8_t *client, int64_t now_ms);

/* Records a successful login of `client`, which clears its count of wrong PINs and its lockout.
 * `client` must not be NULL. */
void guesses_login(struct guesses *guesses, const uint8_t *client, int64_t now_ms);

/* Ends all lockouts and clears all counts of wrong PINs. Clients that have logged in before stay
 * remembered as such. */
void guesses_unlock(struct guesses *guesses);

/* Tells whether one client may try a PIN, and how close it is to a lockout. */
struct guess_state {
	/* True if the client has logged in before. */
	bool is_known;

	/* The number of wrong PINs since the client's last login. */
	uint32_t failures;

	/* True if the client may try a PIN, but the next wrong PIN locks it out. */
	bool is_final;

	/* True if the client may not try a PIN at present. */
	bool is_locked;

	/* True if a successful login must be recorded with guesses_login. That is so if the client
	 * is new, has wrong PINs to clear, or was last recorded more than GUESSES_LOGIN_AGE_MS
	 * ago. */
	bool needs_login;
};

/* A client's successful login is recorded again once its last recorded login is this old. Most
 * logins therefore need no log entry. */
#define GUESSES_LOGIN_AGE_MS (24 * 60 * 60 * 1000ll)

/* Returns the state of `client`, a digest of GUESSER_SIZE bytes, at the time `now_ms`. */
struct guess_state guesses_of(const struct guesses *guesses, const uint8_t *client, int64_t now_ms);

/* Returns a summary of all clients, for administrators. It has the highest count of wrong PINs, and
 * `is_locked` and `is_final` are true if they are true for any client. */
struct guess_state guesses_worst(const struct guesses *guesses, int64_t now_ms);

/* Appends `guesses` to `out` as a packed Guesses message (store/events.proto). Returns
 * ERR_NO_MEMORY on failure. */
enum err guesses_pack(const struct guesses *guesses, struct buf *out);

/* Parses the output of guesses_pack into `out`. Empty input gives an empty list. Returns
 * ERR_DAMAGED if the input cannot be parsed. */
enum err guesses_unpack(const struct bytes *packed, struct guesses *out);

/* Returns the name of the setting that stores the wrong PINs of `role` in `slot`, such as
 * "guesses.1.user". */
struct setting_name guesses_name(uint32_t slot, Craton__Role role);
