/*
 * Creates, finds and describes the cluster's slots, for `craton slot` and `craton dev start`. These
 * are the virtual slots that applications see, and not the slots of the nodes' tokens.
 */
#pragma once
#include "common/base/text/json_output.h"
#include "tools/cli/command.h"
#include "common/wire/access_list.h"
#include <stdio.h>

/* The most entries in a slot's access list. */
#define WHO_MAX 64

/*
 * A slot's access list, parsed from a text such as "client:a=sign,user:b". The entries in `names`
 * point into `copy`.
 */
struct who {
	char *copy;

	char *names[WHO_MAX];
	size_t count;

	/* True if the list admits every client. It is then empty. */
	bool is_open;
};

/*
 * Parses `text`, the value of --allow. NULL means the same as "none". It leaves the check
 * of the names to the nodes. Returns ERR_CONFIG for invalid rights or too many names. The caller
 * frees who->copy, also after an error.
 */
enum err who_parse(const char *text, struct who *who, struct complaint *complaint);

/*
 * Writes the slot's access list to `text`, in the form that --allow takes. If the list does not
 * fit, the text ends with "...".
 */
void who_print(const Craton__SlotInfo *slot, char *text, size_t size);

/*
 * Returns true if the slot's access list names `identity`, such as "client:web". Returns false for
 * a slot that is open to every client.
 */
bool slot_lists(const Craton__SlotInfo *slot, const char *identity);

/*
 * Returns the rights that the identity in `entry` has in `slot`. That is RIGHTS_ALL in a slot that
 * is open to every client, and RIGHTS_NONE if the access list lacks the identity. A suffix such as
 * "=sign" in `entry` is ignored.
 */
enum rights slot_get_rights(const Craton__SlotInfo *slot, const char *entry);

/* Adds one `entry` to the slot's access list, or removes it. */
enum err slot_edit_access(struct admin *admin, const Craton__SlotInfo *slot, const char *entry,
                          bool is_removed, struct complaint *complaint);

/* Does all that `craton slot access` does with these `options`. */
enum err slot_change_access(struct admin *admin, const struct options *options,
                            struct complaint *complaint);

/* Warns on stderr that the command is about to end the logins of all clients of `slot`. */
void slot_warn_of_logout(const Craton__SlotInfo *slot);

/*
 * Parses the options of `slot set`, such as --max-objects, into `out`. The caller sets out->slot.
 * Returns ERR_CONFIG for an invalid value.
 */
enum err slot_parse_limits(const struct options *options, Craton__SlotSet *out,
                           struct complaint *complaint);

/* Returns true if `limits` changes at least one limit. */
bool slot_sets_limits(const Craton__SlotSet *limits);

/* Returns true if `limits` gives at least one limit of `slot` another value. */
bool slot_limits_differ(const Craton__SlotInfo *slot, const Craton__SlotSet *limits);

/* Returns a sentence which says that the slot `id` refuses software keys, and what to do. */
struct complaint slot_explain_software_refusal(uint32_t id);

/* Returns true if the slot `id` refuses software keys, and false also if no member answers. */
bool slot_fetch_software_refusal(struct admin *admin, uint32_t id);

/* The description of a slot that is to be created. */
struct new_slot {
	const char *label;

	/* The SO PIN and the user PIN. `pin` may be NULL, which leaves the user PIN unset. */
	const struct secret *so_pin, *pin;

	struct who who;

	/* The limits that replace the nodes' defaults. */
	Craton__SlotSet limits;
};

/*
 * Creates a slot. All retries carry the same request id, so one call creates at most one slot. The
 * caller frees the reply `*out`.
 */
enum err slot_create(struct admin *admin, const struct new_slot *slot, Craton__Reply **out,
                     struct complaint *complaint);

/*
 * Fetches the list of all slots that `admin` may see into (*out)->slot_list. The caller frees the
 * reply.
 */
enum err slots_fetch(struct admin *admin, Craton__Reply **out, struct complaint *complaint);

json_t *slots_to_json(const Craton__SlotListReply *list);

/*
 * Adds the current description of the slot `id` to the command's result for --json. Call it after a
 * change. If no member answers, only the id is added.
 */
void slot_put_result(struct admin *admin, uint32_t id);

/* Returns the slot with this id, or NULL if `list` has none. */
const Craton__SlotInfo *slot_with_id(const Craton__SlotListReply *list, uint64_t id);

/*
 * Returns true if `name` names the slot with this id and label. A name of only digits is compared
 * with the id, and any other name with the label.
 */
bool slot_is_named(uint32_t slot, const char *label, const char *name);

/*
 * Returns the slot whose id (if `name` has only digits) or label is `name`. Returns NULL, and sets
 * the complaint, if there is no such slot or several slots have the label.
 */
const Craton__SlotInfo *slot_named(const Craton__SlotListReply *list, const char *name,
                                   struct complaint *complaint);

typedef enum err slot_action(struct admin *admin, const struct options *options,
                             const Craton__SlotInfo *slot, struct complaint *complaint);

/*
 * Calls `act` for the slot that the command's operand names, and adds the slot's id and label to
 * the result for --json. Returns ERR_NOT_FOUND if the operand does not name exactly one slot.
 */
enum err slot_run_action(struct admin *admin, const struct options *options, slot_action *act,
                         struct complaint *complaint);

/*
 * removed.c lists the slots that can still be undeleted. They were removed, or C_InitToken has
 * replaced them, and their grace period has not ended.
 */

struct removed_slots {
	/* The reply with the list of the slots that currently exist. */
	Craton__Reply *reply;

	/* The slots that can be undeleted, oldest first. Only an administrator gets any. */
	Craton__Destroyed **list;

	size_t count;
};
typedef enum err removed_slots_action(struct admin *admin, const struct options *options,
                                      const struct removed_slots *slots,
                                      struct complaint *complaint);

/* Fetches the existing slots and those that can be undeleted, and calls `act` with both lists. */
enum err removed_slots_run(struct admin *admin, const struct options *options,
                           removed_slots_action *act, struct complaint *complaint);

/* Returns true if `name` is the id or the label of the removed slot. */
bool removed_slot_is_named(const Craton__Destroyed *slot, const char *name);

/* Prints a table of the removed slots whose id or label is `name`, or of all if `name` is NULL. */
void removed_slots_print(FILE *out, const struct removed_slots *slots, const char *name);

json_t *removed_slots_to_json(const struct removed_slots *slots);

/* slot_pin.c reads a slot's PINs from the administrator. */

/* Reads a new PIN for a slot with pin_input_read, and tells the administrator about bytes in the
 * file or variable that may not be meant. */
enum err slot_pin_read_new(const char *file, const char *variable, const char *question,
                           struct secret **out, struct complaint *complaint);

/*
 * Asks the cluster whether `pin` is the slot's PIN for `role`. Returns ERR_REFUSED if the PIN is
 * wrong or locked. A wrong PIN counts towards the lockout.
 */
enum err slot_pin_verify(struct admin *admin, const Craton__SlotInfo *slot, Craton__Role role,
                         const struct secret *pin, struct complaint *complaint);

/*
 * Sets *first to the index of the first member that the command reaches over a Unix socket. Returns
 * false if there is none. A node recognises root only on that socket.
 */
bool slots_find_unix_member(const struct admin *admin, size_t *first);
