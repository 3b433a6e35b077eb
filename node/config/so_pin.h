/* The SO PIN of this node's token, which the daemon itself never needs: for the commands that bring
 * a domain's keys in or out. */
#pragma once
#include "common/base/secret.h"
#include "node/config/config.h"

#define SO_PIN_VARIABLE "CRATON_TOKEN_SO_PIN"

struct so_pin_source {
	const char *file; /* NULL: the environment, the credential so-pin, or the terminal */
	int fd; /* read instead of all these, for a process that starts the command; -1: none */
	struct secret *held; /* read before by so_pin_hold; NULL: it was not */
};

/* A PIN that another process has written there, whose end it has closed. ERR_CONFIG: none, or too
 * long. */
enum err pin_read(int fd, struct secret **out, struct complaint *complaint);
/* Reads it now, if it need not be asked for: the process is about to lose the right to. */
void so_pin_hold(struct so_pin_source *source);
/* ERR_CONFIG: there is none, or no terminal to ask on. */
enum err so_pin_load(const struct node_config *config, const struct so_pin_source *source,
                     struct secret **out, struct complaint *complaint);
