/* Guesses at PINs, as one node sees them. A wrong guess is counted in the directory before it is answered; here is what
 * the directory does not see: that one node takes one guess per slot at a time, and guesses that
 * could not be counted because there was no majority. */
#pragma once
#include "common/base/clock.h"
#include "store/directory.h"

struct attempts;
struct queue_progress;

struct attempts *attempts_create(void); /* NULL without memory */
void attempts_destroy(struct attempts *attempts); /* accepts NULL */

/* Waits until nobody else on this node tries a PIN of the slot. ERR_TIMEOUT; ERR_NO_MEMORY. The slot is ours until attempts_leave:
 * a turn taken, not a lock held. Processes take turns, and the time until `deadline` starts again whenever the queue advances. */
enum err attempts_enter(struct attempts *attempts, uint32_t slot, deadline_ms deadline);
void attempts_leave(struct attempts *attempts, uint32_t slot);
/* Between the two: names the queue in which the slot's holder waits from now on, or NULL. Its progress counts for the waiting logins too. */
void attempts_note_wait(struct attempts *attempts, uint32_t slot, const struct queue_progress *queue);

/* Between the two: the last wrong guess that may not be counted yet, of this client or, if that has never logged
 * in, of any other such client. At most one of each is kept: until it is counted they try no more. */
struct pending_guess {
	uint8_t client[GUESSER_SIZE];
	bool is_known;
	struct id request;       /* its event's */
};
bool attempts_pending(struct attempts *attempts, uint32_t slot, Craton__Role role, const uint8_t *client, bool is_known,
                      struct pending_guess *out);
void attempts_add_pending(struct attempts *attempts, uint32_t slot, Craton__Role role, const struct pending_guess *guess);
void attempts_counted(struct attempts *attempts, uint32_t slot, Craton__Role role, const struct id *request);
