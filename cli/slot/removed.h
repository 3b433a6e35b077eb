/* Slots in their grace period: removed ones, and those that C_InitToken has replaced. */
#pragma once
#include "cli/slot/slots.h"

struct removed_slots {
	Craton__Reply *reply;     /* the list of the slots that exist */
	Craton__Destroyed **list; /* oldest first; empty unless an administrator asks */
	size_t count;
};
/* Release `out` after an error, too. */
enum err removed_slots_fetch(struct admin *admin, struct removed_slots *out, struct complaint *complaint);
void removed_slots_release(struct removed_slots *slots);

/* Whether `name` is its id or its label. */
bool removed_slot_is_named(const Craton__Destroyed *slot, const char *name);
/* A table of those with this name, or of all if it is NULL. */
void removed_slots_print(FILE *out, const struct removed_slots *slots, const char *name);
json_t *removed_slots_to_json(const struct removed_slots *slots);
