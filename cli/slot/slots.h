/* Virtual slots, for `craton slot` and `craton dev start`. */
#pragma once
#include "base/text/json_output.h"
#include "cli/command.h"
#include <stdio.h>

#define WHO_MAX 64 /* names in a slot's list */

/* "client:a,user:b" as a list: its texts are within `copy`, which the caller frees. "everyone" is the empty list. What a name
 * may be the nodes judge. ERR_CONFIG. */
struct who {
	char *copy;
	char *names[WHO_MAX];
	size_t count;
};
enum err who_parse(const char *text, struct who *who, struct complaint *complaint);

/* Who may see the slot, as --allow takes it; that there are more than fit shows. */
void who_print(const Craton__SlotInfo *slot, char *text, size_t size);

/* A slot that does not exist yet. */
struct new_slot {
	const char *label;
	const struct secret *so_pin, *pin; /* pin may be NULL */
	struct who who;
};
/* Once, whichever member is asked and however often. */
enum err slot_create(struct admin *admin, const struct new_slot *slot, Craton__Reply **out, struct complaint *complaint);

/* All slots, the caller's. */
enum err slots_fetch(struct admin *admin, Craton__Reply **out, struct complaint *complaint);
json_t *slots_to_json(const Craton__SlotListReply *list);
/* A name of digits alone is an id. */
bool slot_is_named(uint32_t slot, const char *label, const char *name);
/* The one with this id (all digits) or label. ERR_NOT_FOUND with a line, also where several have the label. */
const Craton__SlotInfo *slot_named(const Craton__SlotListReply *list, const char *name, struct complaint *complaint);

typedef enum err slot_action(struct admin *admin, const struct options *options, const Craton__SlotInfo *slot, struct complaint *complaint);
/* Runs `act` on the slot that the operand names. */
enum err slot_run_action(struct admin *admin, const struct options *options, slot_action *act, struct complaint *complaint);
