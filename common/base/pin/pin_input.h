/* Reads a PIN from a file, an environment variable, a systemd credential or the terminal. All
 * programs but the MariaDB plugin read their PINs here.
 *
 * A file must be private, as secret_load requires. It may be saved as editors save it, with a
 * byte-order mark, CRLF, blank lines or UTF-16. Spaces in the PIN's own line belong to the PIN. */
#pragma once
#include "common/base/secret.h"

/* The longest PIN that Craton sets, in bytes. An existing PIN may have one byte more, because nodes
 * have always taken that for their tokens. */
#define PIN_SIZE_MAX 255

/* The shortest PIN of a slot, and of a SoftHSM token. */
#define PIN_SIZE_MIN 4

enum pin_form {
	/* An existing PIN, without what an editor has added. */
	PIN_FORM_TEXT,

	/* An existing PIN with all its bytes but one last newline. Releases up to 0.2.0 made an
	 * editor's additions part of a new PIN. `craton key` and `craton slot pin` send both forms
	 * (pin_input_try_forms). A node's token gets only this one, because a second wrong try may
	 * lock or erase it. */
	PIN_FORM_EXACT,

	/* A PIN that is to be set, without what an editor has added. A terminal asks twice. */
	PIN_FORM_NEW,
};

struct pin_input {
	/* The sources in their order. Each may be NULL. `question` is asked on the terminal. */
	const char *file, *variable, *credential, *question;

	enum pin_form form;

	/* The least number of bytes, if that is more than 1. */
	size_t size_min;

	/* True if an empty answer on the terminal gives an empty PIN instead of an error. */
	bool is_optional;
};

/* Reads the PIN from the first source that is present. The caller destroys *out, whose origin is
 * NULL only if the PIN was typed.
 *
 * Returns ERR_NOT_FOUND if no source is present and there is no question. Returns ERR_CONFIG if the
 * source cannot be read, the size is wrong, or there is no terminal. Returns ERR_REFUSED if the two
 * entries of a new PIN differ. */
enum err pin_input_read(const struct pin_input *input, struct secret **out,
                        struct complaint *complaint);

/* Reads the exact bytes that a parent process writes to `fd`, until it closes its end. Returns
 * ERR_CONFIG if they cannot be read, or their size is wrong. */
enum err pin_input_receive(int fd, struct secret **out, struct complaint *complaint);

/* Returns the end of a warning if a new PIN has white space that may not be meant, else NULL. The
 * name of its source goes before it. */
const char *pin_input_find_white_space(const struct secret *pin);

/* Sends one form of a PIN, which is valid only during the call. Returns true if it was wrong. */
typedef bool pin_sender(void *context, const struct secret *pin);

/* Calls `send` with the text of `exact`. If that was wrong and an editor has added something, calls
 * it again with the exact bytes. */
void pin_input_try_forms(const struct secret *exact, pin_sender *send, void *context);
