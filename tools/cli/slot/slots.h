/* Virtual slots, for `craton slot` and `craton dev start`. */
#pragma once
#include "common/base/text/json_output.h"
#include "tools/cli/command.h"
#include "common/wire/access_list.h"
#include <stdio.h>

#define WHO_MAX 64 /* names in a slot's list */

/* "client:a=sign,user:b" as a list: its texts are within `copy`, which the caller frees. "everyone"
 * is the empty list. What a name may be the nodes judge. ERR_CONFIG. */
struct who {
	char *copy;
	char *names[WHO_MAX];
	size_t count;
};
enum err who_parse(const char *text, struct who *who, struct complaint *complaint);

/* Who may see the slot, as --allow takes it; that there are more than fit shows. */
void who_print(const Craton__SlotInfo *slot, char *text, size_t size);

/* Whether the slot's access list has `identity`, such as "client:web". False for a slot that is
 * open to every client. */
bool slot_lists(const Craton__SlotInfo *slot, const char *identity);
/* All in a slot that is open to every client. `entry` is an identity; rights that it names are
 * ignored. */
enum rights slot_get_rights(const Craton__SlotInfo *slot, const char *entry);

/* ERR_REFUSED, with advice, unless the version gate has reached `level` (common/wire/levels.h).
 * `subject` begins the complaint: "rights of clients". */
enum err slots_require_level(struct admin *admin, uint32_t level, const char *subject,
                             struct complaint *complaint);
/* The same for a list that names rights. */
enum err who_require_level(struct admin *admin, const struct who *who, struct complaint *complaint);

/* The limits that --max-objects, --max-bytes and --require-login name, without the slot.
 * ERR_CONFIG. */
enum err slot_parse_limits(const struct options *options, Craton__SlotSet *out,
                           struct complaint *complaint);
bool slot_sets_limits(const Craton__SlotSet *limits);

/* A slot that does not exist yet. */
struct new_slot {
	const char *label;
	const struct secret *so_pin, *pin; /* pin may be NULL */
	struct who who;
	/* only for `craton slot create`, which sets them by a second request */
	Craton__SlotSet limits;
};
/* Once, whichever member is asked and however often. */
enum err slot_create(struct admin *admin, const struct new_slot *slot, Craton__Reply **out,
                     struct complaint *complaint);

/* All slots, the caller's. */
enum err slots_fetch(struct admin *admin, Craton__Reply **out, struct complaint *complaint);
json_t *slots_to_json(const Craton__SlotListReply *list);
/* Describes the slot in the command's result, as it is after a change. If no member answers any
 * more, only by its id. */
void slot_put_result(struct admin *admin, uint32_t id);
/* NULL if the list has no slot with this id. */
const Craton__SlotInfo *slot_with_id(const Craton__SlotListReply *list, uint64_t id);
/* A name of digits alone is an id. */
bool slot_is_named(uint32_t slot, const char *label, const char *name);
/* The one with this id (all digits) or label. ERR_NOT_FOUND with a line, also where several have
 * the label. */
const Craton__SlotInfo *slot_named(const Craton__SlotListReply *list, const char *name,
                                   struct complaint *complaint);

typedef enum err slot_action(struct admin *admin, const struct options *options,
                             const Craton__SlotInfo *slot, struct complaint *complaint);
/* Runs `act` on the slot that the operand names, and puts its id and label into the command's
 * result. */
enum err slot_run_action(struct admin *admin, const struct options *options, slot_action *act,
                         struct complaint *complaint);

/* ---- removed.c: slots in their grace period: removed ones, and those that C_InitToken has
 * replaced */

struct removed_slots {
	Craton__Reply *reply;     /* the list of the slots that exist */
	Craton__Destroyed **list; /* oldest first; empty unless an administrator asks */
	size_t count;
};
typedef enum err removed_slots_action(struct admin *admin, const struct options *options,
                                      const struct removed_slots *slots,
                                      struct complaint *complaint);
/* Fetches both lists, and runs `act` on them. */
enum err removed_slots_run(struct admin *admin, const struct options *options,
                           removed_slots_action *act, struct complaint *complaint);

/* Whether `name` is its id or its label. */
bool removed_slot_is_named(const Craton__Destroyed *slot, const char *name);
/* A table of those with this name, or of all if it is NULL. */
void removed_slots_print(FILE *out, const struct removed_slots *slots, const char *name);
json_t *removed_slots_to_json(const struct removed_slots *slots);

/* ---- slot_pin.c: a slot's PINs, as an administrator gives them: in a file, in a variable or on
 * the terminal, in this order */

struct pin_origin {
	const char *file; /* NULL: none */
	const char *variable;
	const char *question;
};

bool slot_pin_is_typed(const struct pin_origin *origin);
/* A PIN that the slot has, with any additions of an editor. ERR_CONFIG. */
enum err slot_pin_read(const struct pin_origin *origin, struct secret **out,
                       struct complaint *complaint);
/* A PIN that is being chosen: typed twice, or read without an editor's additions
 * (common/base/secret_text.h). ERR_CONFIG, ERR_REFUSED. */
enum err slot_pin_read_new(const struct pin_origin *origin, struct secret **out,
                           struct complaint *complaint);
/* Whether the slot has this PIN. A wrong one is counted. ERR_REFUSED. */
enum err slot_pin_verify(struct admin *admin, const Craton__SlotInfo *slot, Craton__Role role,
                         const struct secret *pin, struct complaint *complaint);
