/* A thread that finds out whether the node's next start could log in to its token. It checks the
 * PIN in use every [token] pin_check, when the PIN file has changed, and for `craton status`. If
 * the token has a new PIN and [token] pin_file holds it, that becomes the PIN in use.
 *
 * All functions but the first accept NULL. */
#pragma once
#include "backend/token/module.h"
#include "node/node.h"

struct pin_watch;

/* NULL without memory. */
struct pin_watch *pin_watch_create(struct node *node);
/* Only in cratond, whose main() runs the worker (node/pin/pin_check.h). Does nothing with pin_check
 * = 0. */
void pin_watch_start(struct pin_watch *watch);
void pin_watch_stop(struct pin_watch *watch);
void pin_watch_destroy(struct pin_watch *watch); /* stopped by now */

Craton__TokenPinState pin_watch_get_state(const struct pin_watch *watch);
/* Brings the state up to date, and waits for that until the deadline. Frequent calls do not all
 * check the token: see pin_watch_plan_check. */
void pin_watch_refresh(struct pin_watch *watch, deadline_ms deadline);

/* The node itself has logged in with this PIN, or was refused. */
void pin_watch_note_login(struct pin_watch *watch, const struct secret *pin, bool is_accepted);
/* A copy of the PIN in use if it differs from `pin`, for the caller to destroy; else NULL. */
struct secret *pin_watch_copy_new_pin(struct pin_watch *watch, const struct secret *pin);

struct pin_facts {
	enum pin_verdict in_use;
	enum {
		PIN_FILE_SAME, /* as the PIN in use; or there is no file */
		PIN_FILE_OTHER,
		PIN_FILE_HIDDEN,  /* it has changed, and the node may not read it */
		PIN_FILE_MISSING, /* or unusable */
	} file;
	enum pin_verdict of_file; /* PIN_FILE_OTHER, PIN_FILE_HIDDEN */
};
/* Pure. */
Craton__TokenPinState pin_watch_judge(const struct pin_facts *facts);
/* The earliest time of the next check for `craton status`, after a check whose earliest time was
 * `planned_ms`. Checks are 10 s apart on average, more if the token is slow. Up to six that were
 * not used are saved, so that the command sees a change that was made just after its last run.
 * Pure. */
int64_t pin_watch_plan_check(int64_t planned_ms, int64_t begun_ms, int64_t ended_ms);
