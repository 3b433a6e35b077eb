#include "node/config/so_pin.h"
#include "common/base/path.h"
#include "common/base/pin/pin_input.h"
#include "common/cryptoki/uri/uri.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool is_same_pin(const char *pin, const char *file, const char *variable)
{
	struct secret *other = NULL;
	const struct pin_input input = { .file = file,
		                         .variable = variable,
		                         .form = PIN_FORM_EXACT };
	bool is_same = pin_input_read(&input, &other, NULL) == ERR_OK &&
	               secret_equal(other->data, other->size, pin, strlen(pin));
	secret_destroy(other);
	return is_same;
}

/* Returns true if `pin`, the value of CRATON_SO_PIN, is the SO PIN of a virtual slot rather than of
 * the node's token. `craton dev` writes a file `env` that sets both CRATON_SO_PIN and
 * CRATON_SLOT_SO_PIN to its slot's PIN. An older `env` sets only CRATON_SO_PIN, so `pin` is also
 * compared with the file slot.so-pin. The values must be equal, because a script may have set
 * CRATON_SO_PIN to another PIN after reading `env`. */
static bool is_slot_pin(const char *pin)
{
	const char *conf = secure_getenv("CRATON_CONF");
	struct path file = path_format("%s/slot.so-pin", path_parent(conf).text);
	return is_same_pin(pin, NULL, "CRATON_SLOT_SO_PIN") ||
	       (conf && is_same_pin(pin, file.text, NULL));
}

/* Returns the environment variable from which to read the token's SO PIN. The older name
 * CRATON_SO_PIN is skipped if it holds a slot's PIN, because a token may erase itself after a few
 * wrong SO PINs. */
static const char *choose_variable(void)
{
	const char *old = secure_getenv("CRATON_SO_PIN");
	return old && !secure_getenv(SO_PIN_VARIABLE) && !is_slot_pin(old) ? "CRATON_SO_PIN"
	                                                                   : SO_PIN_VARIABLE;
}

static enum err read_stored_pin(const char *file, struct secret **out, struct complaint *complaint)
{
	const struct pin_input input = {
		.file = file,
		.variable = choose_variable(),
		.credential = "so-pin",
		.form = PIN_FORM_EXACT,
	};
	return pin_input_read(&input, out, complaint);
}

void so_pin_hold(struct so_pin_source *source)
{
	if (source->fd < 0 && !source->held)
		/* So_pin_load reports it. */
		(void)read_stored_pin(source->file, &source->held, NULL);
}

enum err so_pin_load(const struct node_config *config, const struct so_pin_source *source,
                     struct secret **out, struct complaint *complaint)
{
	struct complaint why = { "" };
	char question[256];
	if (source->fd >= 0)
		return pin_input_receive(source->fd, out, complaint);
	if (source->held)
		return (*out = secret_copy(source->held))
		               ? ERR_OK
		               : complain(complaint, ERR_NO_MEMORY, "out of memory");

	enum err err = read_stored_pin(source->file, out, &why);
	if (config->is_spare)
		snprintf(question, sizeof question, "SO PIN of token %s (%.180s)", config->name,
		         uri_redact(config->uri).text);
	else
		snprintf(question, sizeof question, "SO PIN of this node's token (%.200s)",
		         uri_redact(config->uri).text);
	if (err == ERR_NOT_FOUND &&
	    pin_input_read(&(struct pin_input){ .question = question }, out, NULL) == ERR_OK)
		return ERR_OK;
	if (err == ERR_OK)
		return ERR_OK;

	return complain(complaint, ERR_CONFIG,
	                "the token's SO PIN (--so-pin-file FILE, CRATON_TOKEN_SO_PIN or the "
	                "credential so-pin; a token without an SO holds the domain "
	                "keys at --level user): %s",
	                *why.text ? why.text : err_name(err));
}
