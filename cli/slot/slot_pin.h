/* The PINs of a virtual slot, as an administrator gives them: in a file, in a variable or on the terminal, in this order. */
#pragma once
#include "cli/command.h"

struct pin_origin {
	const char *file; /* NULL: none */
	const char *variable;
	const char *question;
};

bool slot_pin_is_typed(const struct pin_origin *origin);
/* A PIN that is being chosen: typed twice, or read without an editor's additions (base/secret_text.h). ERR_CONFIG, ERR_REFUSED. */
enum err slot_pin_read_new(const struct pin_origin *origin, struct secret **out, struct complaint *complaint);
/* Whether the slot has this PIN. A wrong one is counted. ERR_REFUSED. */
enum err slot_pin_verify(struct admin *admin, const Craton__SlotInfo *slot, Craton__Role role, const struct secret *pin, struct complaint *complaint);
