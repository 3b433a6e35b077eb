/* Reads the SO PIN of the node's token. The daemon itself never reads it. Only the commands that
 * bring the domain keys into a token, or copy them out of it, need the SO PIN. */
#pragma once
#include "common/base/secret.h"
#include "node/config/config.h"

#define SO_PIN_VARIABLE "CRATON_TOKEN_SO_PIN"

/* The places from which a command may get the SO PIN. */
struct so_pin_source {
	/* The file that --so-pin-file names. If this is NULL, the PIN comes from the environment,
	 * the systemd credential so-pin or the terminal. */
	const char *file;

	/* A descriptor through which the parent process passes the PIN, or -1. A descriptor takes
	 * precedence over all other sources. */
	int fd;

	/* The PIN if so_pin_hold has read it in advance, or else NULL. */
	struct secret *held;
};

/* Reads the SO PIN into source->held, if it is in a file, the environment or a credential. Call
 * this before the process gives up the rights that it needs to read the PIN. Never prompts, and
 * ignores failures. */
void so_pin_hold(struct so_pin_source *source);

/* Gets the SO PIN from `source`, and prompts on the terminal if no other source has it. The caller
 * destroys *out. Returns ERR_CONFIG if the PIN cannot be read, or if none is given and there is no
 * terminal. */
enum err so_pin_load(const struct node_config *config, const struct so_pin_source *source,
                     struct secret **out, struct complaint *complaint);
