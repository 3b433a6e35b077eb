/* A thread that finds out whether the node could still log in to its token at its next start. It
 * checks the PIN in use at the interval [token] pin_check, when the PIN file has changed, and for
 * `craton status`. If the token has a new PIN and [token] pin_file holds it, that PIN becomes the
 * one in use.
 *
 * All functions that take a `watch` accept NULL for it. */
#pragma once
#include "backend/token/module.h"
#include "node/node.h"

struct pin_watch;

/* Creates the watch without starting its thread. Returns NULL if memory runs out. */
struct pin_watch *pin_watch_create(struct node *node);

/* Starts the thread, unless [token] pin_check is 0. Only cratond may call this, because each check
 * starts the same program again as a worker, which its main() must support
 * (node/pin/pin_check.h). */
void pin_watch_start(struct pin_watch *watch);

/* Cancels a running check of the PIN, and stops the thread. */
void pin_watch_stop(struct pin_watch *watch);

/* Frees the watch. If it was started, pin_watch_stop must have been called before. */
void pin_watch_destroy(struct pin_watch *watch);

/* Returns the latest finding about the token's PIN. Returns TOKEN_PIN_FITS if no problem is known,
 * or if `watch` is NULL. */
Craton__TokenPinState pin_watch_get_state(const struct pin_watch *watch);

/* Asks the thread to update its finding about the PIN, and waits for that until the deadline.
 * Logins are rate-limited (pin_watch_plan_check), so not every call leads to a login to the
 * token. */
void pin_watch_refresh(struct pin_watch *watch, deadline_ms deadline);

/* Tells the watch that the node itself has tried to log in with `pin`, and whether the token has
 * accepted it. An accepted PIN becomes the PIN in use. */
void pin_watch_note_login(struct pin_watch *watch, const struct secret *pin, bool is_accepted);

/* Returns a copy of the PIN in use if that differs from `pin`, for example because the watch has
 * found a new PIN in the PIN file. The caller destroys the copy. Returns NULL if the PINs are
 * equal, no PIN is in use yet, or memory runs out. */
struct secret *pin_watch_copy_new_pin(struct pin_watch *watch, const struct secret *pin);

/* The facts that the watch has collected about the PIN in use and about the PIN file. */
struct pin_facts {
	/* The result of the last check of the PIN that the running node uses. */
	enum pin_verdict in_use;

	enum {
		/* The PIN file holds the PIN in use, or the node has no PIN file. */
		PIN_FILE_SAME,

		/* The PIN file holds another PIN than the one in use. */
		PIN_FILE_OTHER,

		/* The PIN file has changed, and the node is not allowed to read it. */
		PIN_FILE_HIDDEN,

		/* The PIN file is missing or unusable. */
		PIN_FILE_MISSING,
	} file;

	/* The result of checking the PIN in the file. It matters only if `file` is PIN_FILE_OTHER
	 * or PIN_FILE_HIDDEN. */
	enum pin_verdict of_file;
};

/* Returns the state of the PIN that `craton status` shows for these facts. The function is pure. */
Craton__TokenPinState pin_watch_judge(const struct pin_facts *facts);

/* Returns the earliest time at which `craton status` may cause the next check of the PIN. The last
 * check was allowed from `planned_ms` on, and ran from `begun_ms` to `ended_ms`.
 *
 * Checks are at least 10 s apart on average, and more if the token is slow. Up to six unused checks
 * are saved up, so that the command notices a change that was made just after its last run. The
 * function is pure. */
int64_t pin_watch_plan_check(int64_t planned_ms, int64_t begun_ms, int64_t ended_ms);
