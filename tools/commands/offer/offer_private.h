/* The parts that `cratond offer`, `offers` and `withdraw` share. These commands edit or show the
 * sections [offer NAME] of cratond.conf, and ask the running node which keys those match. */
#pragma once
#include "common/base/path.h"
#include "tools/admin/request.h"
#include "tools/commands/commands_private.h"

/* One run of such a command. A function that fails writes the reason to `complaint`. */
struct offer_command {
	const struct options *options;

	/* The URI or the name from the command line, in the form that the settings have. */
	struct path operand;

	/* True if offer_fetch_keys has the node compare the operand with its token. */
	bool is_planning;

	/* The settings, as they were read under the lock. */
	struct node_config config;

	/* The node's latest replies to SlotList and OfferList, or NULL. */
	Craton__Reply *slots, *offers;

	struct complaint complaint;
};

/* Runs `act` while no other of these commands edits the settings, and returns the exit status. */
int offer_command_run(const struct options *options, enum err (*act)(struct offer_command *));

/* Fetches command->slots, which may be stale. Returns ERR_CLOSED if the node does not run. */
enum err offer_fetch_slots(struct offer_command *command);

/* Fetches command->offers. With `is_fresh`, the node first reads its settings and searches. */
enum err offer_fetch_keys(struct offer_command *command, bool is_fresh);

/* Returns the slot with this serial in command->slots, or NULL. */
const Craton__SlotInfo *offer_find_slot(const struct offer_command *command, const char *serial);

/* Returns the node's view of `offer` in command->offers, or NULL if the node has not read it. */
const Craton__OfferState *offer_find_state(const struct offer_command *command,
                                           const struct node_offer *offer);

/* Sets marks[i] for each key i of command->offers that `offer` matches. */
enum err offer_mark_keys(const struct offer_command *command, const struct node_offer *offer,
                         bool *marks);

/* Like offer_mark_keys, but also marks those keys where they are listed for another slot. */
enum err offer_mark_keys_of_any_slot(const struct offer_command *command,
                                     const struct node_offer *offer, bool *marks);

/* Prints a line for `key`, and appends it to the JSON array `list`. */
void offer_print_key(const Craton__OfferedKey *key, json_t *list);

/* Prints `offer` with its keys and the command that attaches them, and adds it to the JSON. */
enum err offer_print(const struct offer_command *command, const struct node_offer *offer);

/* Prints a warning if the node says that its list of keys may be incomplete. */
void offer_print_trouble(const struct offer_command *command);
