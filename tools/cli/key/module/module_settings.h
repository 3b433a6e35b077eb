/*
 * Chooses the slot for a `craton key` command, and the settings with which the PKCS#11 library
 * reaches that slot.
 *
 * An administrator's certificate cannot use a slot. If the command has an administrator's settings,
 * the library therefore gets the first of these that sees the same slot: the application's
 * craton.conf, the Unix sockets in the administrator's file, or the socket of a node on this host.
 */
#pragma once
#include "common/wire/access_list.h"
#include "tools/cli/command.h"

struct module_settings {
	/*
	 * The members and the identity that the library uses. The command also sends its own
	 * requests as a client through this.
	 */
	struct admin client;

	/*
	 * The administrator's settings, if the command was given those and `client` had to be found
	 * in their place. Otherwise all fields are zero.
	 */
	struct admin administrator;

	/* The id of the chosen slot, or 0 to use the slot that the settings file names. */
	uint32_t slot;

	/* The serial of the chosen slot. It is empty if `slot` is 0. */
	char serial[17];

	/* The settings of the library's second slot, if keys move between two slots, or NULL. */
	struct module_settings *other;
};

/* Reads the settings in `file`, or the application's if it is NULL. The caller calls admin_close
 * also after an error. */
enum err module_settings_open_client(const char *file, struct admin *client,
                                     struct complaint *complaint);

/* Returns the client's rights in the slot with the id `slot`, or RIGHTS_NONE if no member tells. */
enum rights module_settings_fetch_rights(const struct module_settings *settings, uint32_t slot);

/*
 * Finds the slot and the settings for the library. `slot_name` is a slot's id or label. If it is
 * NULL, the slot is the one that the settings name, else the only one, else slot 1 as for any
 * application. A label that the client does not see is searched among the further clients that its
 * settings list. The caller calls module_settings_close also after an error.
 */
enum err module_settings_find(const struct options *options, const char *slot_name,
                              struct module_settings *out, struct complaint *complaint);

void module_settings_close(struct module_settings *settings);

/*
 * Sets $CRATON_CONF so that the library reads `settings`. If a slot was chosen, the variable names
 * a file in memory, which stays open until the process ends. The library then sees no further
 * slot but that of settings->other.
 */
enum err module_settings_export(const struct module_settings *settings,
                                struct complaint *complaint);

/*
 * Chooses the slot for an administrator's request, as module_settings_find does, except that it
 * does not fall back to slot 1. Returns ERR_NOT_FOUND if no single slot results.
 */
enum err module_settings_choose_slot(struct admin *admin, const char *slot_name, uint32_t *slot,
                                     struct complaint *complaint);
