/* `cratond restore`: founds a cluster from a backup, with one node that has a token of its domain. man/cratond.8 */
#pragma once
#include "node/config/config.h"
#include "node/config/so_pin.h"
#include <stdbool.h>

struct restore_options {
	const char *backup;      /* the file */
	const char *address;     /* HOST:PORT where the other nodes will reach this one; NULL: as the settings have it */
	bool is_copy;            /* for a rehearsal: the cluster gets an id of its own */
	bool ends_logins;        /* every application must log in again */
	bool is_yes;             /* it is not asked whether to go on */
};
/* The exit status. */
int restore_run(struct node_config *config, struct so_pin_source *so_pin, const struct restore_options *options);
