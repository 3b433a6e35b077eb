/* The state behind slot_pins.h: the treatment that each PIN will get. */
#pragma once
#include "tools/commands/replace/pins_file.h"
#include "tools/commands/replace/slot_pins.h"

struct planned_pin {
	const struct slot_record *slot;
	Craton__Role role;

	/* The verifier under the old domain, inside `slot`. */
	const struct pin_record *old;

	enum pin_fate fate;

	/* The PIN after the replacement, or NULL with PIN_FATE_LEFT. */
	struct secret *value;
};

struct planned_slot {
	uint64_t id; /* the key for array_compare_keys */
	struct planned_pin pins[PINS_OF_SLOT];

	/* The section of the file that applies to the slot, or NULL. */
	const struct pins_section *section;
};

struct slot_pins {
	/* Its path is NULL without --pins. */
	struct pins_file file;

	/* Both arrays have `count` items. `slots` is sorted by id. */
	struct slot_record *records;
	struct planned_slot *slots;
	size_t count;
};

struct pin_name {
	char text[96];
};

/* Returns a name for messages, such as `SO PIN of slot 1 "payments"`. */
struct pin_name planned_pin_name(const struct planned_pin *pin);

/* Keeps the PIN if `value` matches its verifier under the `old` domain. A wrong value is no error,
 * and leaves pin->fate as it is. */
enum err planned_pin_try(struct planned_pin *pin, struct domain *old, const struct secret *value,
                         struct complaint *complaint);

/* Prompts for each PIN, if there is a terminal (slot_pins_prompt.c). */
enum err slot_pins_prompt(struct slot_pins *pins, struct domain *old, struct complaint *complaint);
