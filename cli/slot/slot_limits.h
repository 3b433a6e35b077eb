/* A slot's quota and its need of a login, between text and messages. */
#pragma once
#include "cli/command.h"
#include "cli/print.h"
#include "wire/craton.pb-c.h"

/* Reads --max-objects, --max-bytes and --require-login into `out`. ERR_CONFIG if one is invalid, or none is given. */
enum err slot_limits_parse(const struct options *options, Craton__SlotSet *out, struct complaint *complaint);

#define SLOT_LIMITS_TITLES "OBJECTS BYTES LOGIN"
void slot_limits_add_cells(struct table *table, const Craton__SlotInfo *slot);
void slot_limits_add_json(json_t *object, const Craton__SlotInfo *slot);
