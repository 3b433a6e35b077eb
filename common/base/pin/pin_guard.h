/* Remembers that a token has refused a PIN, so that a program which runs again and again does not
 * lock the token. The caller puts pin_guard_begin and pin_guard_end around its login.
 *
 * Each refusal is an empty file, named refused-pin-TOKEN-XX. XX is one byte of the PIN's hash. That
 * recognises the PIN also in a variable, or in a file that is rewritten before each run. It
 * cannot confirm a guess, because every 256th PIN has the same byte. For the same reason a
 * corrected PIN may be taken for the refused one, and the operator then removes the file. Nothing
 * is stored about a PIN that the token accepts. A typed PIN is always sent, and never recorded.
 *
 * One user's commands with the same folder log in one at a time, so that commands which start
 * together send a wrong PIN only once. A server waits for no other process. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/path.h"
#include "common/base/secret.h"

/* A server's last refused PIN. It starts as zeros, and its owner destroys `pin` in the end. After
 * its first login attempt, a server compares PINs with `pin`, and ignores the files. */
struct pin_memory {
	struct secret *pin;
	uint8_t token_hash[SHA256_SIZE];
	bool has_sent;
};

struct pin_guard {
	/* The folder of the records, or NULL if there is none. */
	const char *folder;

	/* The parts that identify the token and its user. A slot's PIN generation belongs here, so
	 * that a PIN is tried again after the slot's PINs have changed. */
	const struct bytes *token;
	size_t token_count;

	const struct secret *pin;

	/* The caller sets this if the token's flags show a wrong PIN, which may have been this one.
	 * The PIN is then sent only if `folder` is writable. The text tells the operator how to
	 * clear the flags. */
	const char *wrong_pin_advice;

	/* A server's memory, or NULL for a command. */
	struct pin_memory *memory;

	/* Private, from pin_guard_begin to pin_guard_end. */
	uint8_t token_hash[SHA256_SIZE];
	struct path record;
	int lock;
};

enum pin_outcome {
	PIN_OUTCOME_ACCEPTED,
	PIN_OUTCOME_REFUSED,

	/* The token has not judged the PIN, as in an outage or during a slot's lockout. */
	PIN_OUTCOME_UNJUDGED,
};

/* Returns ERR_CONFIG if the PIN must not be sent; the complaint says how to go on. After ERR_OK,
 * pin_guard_end must follow. */
enum err pin_guard_begin(struct pin_guard *guard, struct complaint *complaint);

/* Durably records a refusal, or forgets that of an accepted PIN. Returns ERR_CONFIG if the PIN was
 * refused and the record cannot be written; the complaint says both. */
enum err pin_guard_end(struct pin_guard *guard, enum pin_outcome outcome,
                       struct complaint *complaint);

/* Chooses the folder for a scheduled command: systemd's $STATE_DIRECTORY, else the folder of
 * `settings_file`, else craton in $XDG_STATE_HOME or ~/.local/state, which it creates. A folder
 * that this process may not write to is skipped. If all are, returns one of them. `settings_file`
 * may be NULL. */
struct path pin_guard_choose_folder(const char *settings_file);
