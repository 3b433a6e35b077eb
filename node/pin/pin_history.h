/* The file `pin-checks` in the state folder. It records which PINs the token has refused, so that
 * no check tries a wrong PIN twice. The node and the commands of cratond share the file. It never
 * holds a PIN, nor a digest of the PIN that the token accepts. */
#pragma once
#include "backend/token/module.h"
#include "common/base/id.h"

#define PIN_HISTORY_FILE "pin-checks"

/* The number of refused PINs that the file remembers. A further one replaces the oldest. */
#define PIN_HISTORY_SIZE 16

/* The contents of the file, exactly as they are on disk. Any bytes are valid. */
struct pin_history {
	/* The digests of the refused PINs (pin_history_digest), the newest first. An unused entry
	 * is all zeros. */
	struct id refused[PIN_HISTORY_SIZE];

	/* The version of the PIN file that a command has last checked, as pin_file_stamp gives it
	 * (node/pin/pin_check.h). */
	struct id file_stamp;

	/* The result of the last check of the PIN in the PIN file, for the version of that file
	 * which `file_stamp` identifies, as an enum pin_verdict. */
	uint8_t file_verdict;

	/* Nonzero if the token showed a flag such as CKF_USER_PIN_COUNT_LOW after the last refusal,
	 * and no check has logged in since. If that flag disappears, another program has logged
	 * in. */
	uint8_t is_count_low;
};

/* Returns the digest under which a refused `pin` is recorded. It is a truncated HMAC under the
 * cluster secret. */
struct id pin_history_digest(const struct secret *cluster_secret, const struct secret *pin);

bool pin_history_has_refusal(const struct pin_history *history, const struct id *digest);
void pin_history_add_refusal(struct pin_history *history, const struct id *digest);

/* Notes a successful login with the PIN that has this `digest`. Removes that PIN from the refused
 * ones, and clears history->is_count_low. Changes only the copy in memory. */
void pin_history_note_login(struct pin_history *history, const struct id *digest);

/* Clears the list of refused PINs and history->is_count_low. Changes only the copy in memory. */
void pin_history_forget_refusals(struct pin_history *history);

/* Opens, reads and reserves the file in `state_folder` (common/base/pin/pin_record.h). Returns the
 * descriptor, which the caller closes to release the lock, or -1 with errno set. */
int pin_history_open(const char *state_folder, struct pin_history *out);

/* Only opens and reads the file. Also fails if it does not exist, or is locked already. */
int pin_history_open_existing(const char *state_folder, struct pin_history *out);
