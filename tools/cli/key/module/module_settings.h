/* The slot of a `craton key` command, and the settings by which the library reaches it.
 *
 * An administrator's certificate cannot use a slot. With such settings the library gets the first
 * of these that sees the same slot: the application's craton.conf, the Unix sockets in the
 * administrator's file, the socket of a node on this host. */
#pragma once
#include "tools/cli/command.h"

struct module_settings {
	/* the members, and the identity by which the library reaches them; for a client's own
	 * requests */
	struct admin client;
	/* the settings that `client` stands in for; all zero if it is their own */
	struct admin administrator;
	uint32_t slot; /* 0: the one that the file names */
};

/* `slot_name` is an id or a label. NULL: the slot that the settings name, the only one, or slot 1
 * as for any application. Close `out` after an error, too. */
enum err module_settings_find(const struct options *options, const char *slot_name,
                              struct module_settings *out, struct complaint *complaint);
void module_settings_close(struct module_settings *settings);
/* Points $CRATON_CONF at these settings. For a chosen slot, that is a file in memory, which stays
 * open until the process ends. */
enum err module_settings_export(const struct module_settings *settings,
                                struct complaint *complaint);

/* The same choice of a slot, for an administrator's request, but without the last resort of slot
 * 1. */
enum err module_settings_choose_slot(struct admin *admin, const char *slot_name, uint32_t *slot,
                                     struct complaint *complaint);
