#include "node/config/so_pin.h"
#include "common/base/path.h"
#include "common/base/terminal/prompt.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SIZE_MAX_PIN 256

enum err pin_read(int fd, struct secret **out, struct complaint *complaint)
{
	uint8_t pin[SIZE_MAX_PIN];
	size_t size = 0;
	ssize_t got = 1;
	while (size < sizeof pin && (got = read(fd, pin + size, sizeof pin - size)) != 0 &&
	       (got > 0 || errno == EINTR))
		size += got > 0 ? (size_t)got : 0;
	bool is_read = got == 0 && size > 0;
	*out = is_read ? secret_create(pin, size) : NULL;
	secret_wipe(pin, sizeof pin);
	if (!is_read)
		return complain(complaint, ERR_CONFIG,
		                "descriptor %d: no PIN of at most %d bytes can be read there", fd,
		                SIZE_MAX_PIN - 1);
	return *out ? ERR_OK : complain(complaint, ERR_NO_MEMORY, "out of memory");
}

static bool is_same_pin(const char *pin, const char *file, const char *variable)
{
	struct secret *other = NULL;
	bool is_same = secret_load(file, variable, NULL, 1, SIZE_MAX_PIN, &other,
	                           &(struct complaint){ "" }) == ERR_OK &&
	               secret_equal(other->data, other->size, pin, strlen(pin));
	secret_destroy(other);
	return is_same;
}

/* The file env of `craton dev` sets CRATON_SO_PIN to the PIN of its slot, and repeats it as
 * CRATON_SLOT_SO_PIN. An older file does not, and is recognised by the PIN in the cluster's folder.
 * A script may still set the variable afterwards. */
static bool is_slot_pin(const char *pin)
{
	const char *conf = secure_getenv("CRATON_CONF");
	struct path file = path_format("%s/slot.so-pin", path_parent(conf).text);
	return is_same_pin(pin, NULL, "CRATON_SLOT_SO_PIN") ||
	       (conf && is_same_pin(pin, file.text, NULL));
}

/* A token allows few wrong SO PINs, and may then erase itself. */
static const char *choose_variable(void)
{
	const char *old = secure_getenv("CRATON_SO_PIN");
	return old && !secure_getenv(SO_PIN_VARIABLE) && !is_slot_pin(old) ? "CRATON_SO_PIN"
	                                                                   : SO_PIN_VARIABLE;
}

void so_pin_hold(struct so_pin_source *source)
{
	struct complaint unasked;
	if (source->fd < 0 && !source->held)
		secret_load(source->file, choose_variable(), "so-pin", 1, SIZE_MAX_PIN,
		            &source->held, &unasked);
}

enum err so_pin_load(const struct node_config *config, const struct so_pin_source *source,
                     struct secret **out, struct complaint *complaint)
{
	struct complaint why = { "" }, unasked;
	char question[256];
	if (source->fd >= 0)
		return pin_read(source->fd, out, complaint);
	if (source->held)
		return (*out = secret_copy(source->held))
		               ? ERR_OK
		               : complain(complaint, ERR_NO_MEMORY, "out of memory");
	enum err err = secret_load(source->file, choose_variable(), "so-pin", 1, SIZE_MAX_PIN, out,
	                           &why);
	if (config->is_spare)
		snprintf(question, sizeof question, "SO PIN of token %s (%.180s)", config->name,
		         config->uri);
	else
		snprintf(question, sizeof question, "SO PIN of this node's token (%.200s)",
		         config->uri);
	if (err == ERR_NOT_FOUND &&
	    prompt_secret(question, 1, SIZE_MAX_PIN, out, &unasked) == ERR_OK)
		return ERR_OK;
	if (err == ERR_OK)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "the token's SO PIN (--so-pin-file FILE, CRATON_TOKEN_SO_PIN or the "
	                "credential so-pin; a token without an SO holds the domain "
	                "keys at --level user): %s",
	                *why.text ? why.text : err_name(err));
}
