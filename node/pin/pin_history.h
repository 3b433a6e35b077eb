/* The file pin-checks in the state folder: the PINs that the token has refused, so that no check
 * tries one twice. The node and the commands of cratond share it. It holds no PIN, and nothing that
 * is derived from a PIN while the token accepts it. */
#pragma once
#include "backend/token/module.h"
#include "common/base/id.h"

#define PIN_HISTORY_FILE "pin-checks"
#define PIN_HISTORY_SIZE 16 /* refusals; the oldest is dropped */

/* As it is on disk. Any bytes are valid. */
struct pin_history {
	/* digests (pin_history_digest), the newest first; zero: unused */
	struct id refused[PIN_HISTORY_SIZE];
	/* the version of the PIN file that a command checked last (node/pin/pin_check.h) */
	struct id file_stamp;
	uint8_t file_verdict; /* an enum pin_verdict, for that version */
	/* the token has set CKF_USER_PIN_COUNT_LOW at the last refusal, and no check has logged in
	 * since */
	uint8_t is_count_low;
};

struct id pin_history_digest(const struct secret *cluster_secret, const struct secret *pin);
bool pin_history_has_refusal(const struct pin_history *history, const struct id *digest);
void pin_history_add_refusal(struct pin_history *history, const struct id *digest);
void pin_history_note_login(struct pin_history *history, const struct id *digest);
void pin_history_forget_refusals(struct pin_history *history);

/* Creates, locks and reads the file, and writes it once to be sure that it can. Returns its
 * descriptor, whose close() unlocks it; -1 with errno. */
int pin_history_open(const char *state_folder, struct pin_history *out);
/* The same without creating or waiting. */
int pin_history_open_existing(const char *state_folder, struct pin_history *out);
bool pin_history_write(int fd, const struct pin_history *history);
