#include "tools/commands/replace/slot_pins_plan.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include "common/base/pin/pin_input.h"
#include "common/base/text/json_result.h"
#include "node/login/pin.h"
#include "store/slot/pending_pin.h"
#include <stdio.h>
#include <stdlib.h>

/* ---- one PIN */

struct pin_name planned_pin_name(const struct planned_pin *pin)
{
	struct pin_name name;
	snprintf(name.text, sizeof name.text, "%s PIN of slot %" PRIu32 " \"%s\"",
	         pin->role == CRATON__ROLE__ROLE_SO ? "SO" : "user", pin->slot->slot,
	         pin->slot->label);
	return name;
}

static enum err explain_token_failure(const struct planned_pin *pin, CK_RV rv,
                                      struct complaint *complaint)
{
	return complain(complaint, ERR_TOKEN,
	                "the token cannot compute the verifier for the %s: %s; check the token, "
	                "and run the command again",
	                planned_pin_name(pin).text, answer_describe(rv).text);
}

static enum err set_fate(struct planned_pin *pin, enum pin_fate fate, const struct secret *value,
                         struct complaint *complaint)
{
	pin->value = secret_copy(value);
	if (!pin->value)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	pin->fate = fate;
	return ERR_OK;
}

enum err planned_pin_try(struct planned_pin *pin, struct domain *old, const struct secret *value,
                         struct complaint *complaint)
{
	struct pin_about about = { .serial = pin->slot->serial, .role = pin->role };
	CK_RV rv = pin_check(old, &about, pin->old, value->data, value->size);
	if (rv == CKR_PIN_INCORRECT)
		return ERR_OK;
	if (rv != CKR_OK)
		return explain_token_failure(pin, rv, complaint);
	return set_fate(pin, PIN_FATE_KEPT, value, complaint);
}

/* ---- the slots and their sections */

enum err slot_pins_load(const char *path, struct slot_pins **out, struct complaint *complaint)
{
	struct slot_pins *pins = calloc(1, sizeof *pins);
	*out = pins;
	if (!pins)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	pins->file.path = path;
	return path ? pins_file_load(&pins->file, complaint) : ERR_OK;
}

static enum err read_slots(struct slot_pins *pins, struct directory *directory)
{
	size_t count = 0;
	enum err err = directory_slots(directory, &pins->records, &count);
	if (err != ERR_OK)
		return err;
	pins->slots = calloc(count + 1, sizeof *pins->slots);
	if (!pins->slots)
		return ERR_NO_MEMORY;

	for (size_t i = 0; i < count; i++) {
		const struct slot_record *record = &pins->records[i];
		struct planned_slot *slot = &pins->slots[i];
		slot->id = record->slot;
		slot->pins[PIN_OF_SO] = (struct planned_pin){ .slot = record,
			                                      .role = CRATON__ROLE__ROLE_SO,
			                                      .old = &record->so };
		slot->pins[PIN_OF_USER] = (struct planned_pin){ .slot = record,
			                                        .role = CRATON__ROLE__ROLE_USER,
			                                        .old = &record->user };
	}

	qsort(pins->slots, count, sizeof *pins->slots, array_compare_keys);
	pins->count = count;
	return ERR_OK;
}

static const char *get_label(const struct planned_slot *slot)
{
	return slot->pins[PIN_OF_SO].slot->label;
}

static struct planned_slot *find_by_id(const struct slot_pins *pins, uint64_t id)
{
	return bsearch(&id, pins->slots, pins->count, sizeof *pins->slots, array_compare_keys);
}

static enum err find_by_label(const struct slot_pins *pins, const char *label,
                              struct planned_slot **out, struct complaint *complaint)
{
	for (size_t i = 0; i < pins->count; i++) {
		struct planned_slot *slot = &pins->slots[i];
		if (!slot_label_equal(get_label(slot), label))
			continue;
		if (*out)
			return complain(complaint, ERR_CONFIG,
			                "slots %" PRIu64 " and %" PRIu64
			                " both have the label \"%s\"; name each by its id",
			                (*out)->id, slot->id, label);
		*out = slot;
	}
	return ERR_OK;
}

static enum err assign_section(const struct pins_section **place,
                               const struct pins_section *section, struct complaint *complaint)
{
	if (*place)
		return complain(complaint, ERR_CONFIG,
		                "line %d names the same slot; join the two sections",
		                (*place)->line);
	*place = section;
	return ERR_OK;
}

static enum err match_section(struct slot_pins *pins, const struct pins_section *section,
                              struct complaint *complaint)
{
	struct planned_slot *slot = NULL;
	if (section->kind == SECTION_BY_ID)
		slot = find_by_id(pins, strtoull(section->name, NULL, 10));
	else if (find_by_label(pins, section->name, &slot, complaint) != ERR_OK)
		return ERR_CONFIG;

	if (!slot)
		return complain(complaint, ERR_CONFIG,
		                "there is no slot %.64s; write an id of the list above, or a label "
		                "in quotes",
		                section->name);
	return assign_section(&slot->section, section, complaint);
}

static enum err match_sections(struct slot_pins *pins, struct complaint *complaint)
{
	const struct pins_section *others = NULL;
	for (size_t i = 0; i < pins->file.count; i++) {
		const struct pins_section *section = &pins->file.sections[i];
		enum err err;
		if (section->kind == SECTION_FOR_OTHERS)
			err = assign_section(&others, section, complaint);
		else
			err = match_section(pins, section, complaint);
		if (err != ERR_OK)
			return pins_file_locate(&pins->file, section->line, err, complaint);
	}

	for (size_t i = 0; i < pins->count; i++)
		if (!pins->slots[i].section)
			pins->slots[i].section = others;
	return ERR_OK;
}

/* ---- tables */

static const char *describe_state(const struct planned_pin *pin)
{
	if (!pin->old->is_set)
		return "none";
	return pin_is_pending(pin->old) ? "pending" : "set";
}

static const char *describe_fate(const struct planned_pin *pin)
{
	static const char *const names[] = {
		[PIN_FATE_LEFT] = "pending",
		[PIN_FATE_KEPT] = "kept",
		[PIN_FATE_REPLACED] = "new",
	};
	return pin->old->is_set ? names[pin->fate] : "none";
}

static void print_table(const struct slot_pins *pins, const char *title,
                        const char *(*describe)(const struct planned_pin *))
{
	if (!pins->count)
		return;

	printf("\n%s\n  %10s  %-8s  %-8s  LABEL\n", title, "SLOT", "SO-PIN", "USER-PIN");
	for (size_t i = 0; i < pins->count; i++) {
		const struct planned_slot *slot = &pins->slots[i];
		printf("  %10" PRIu64 "  %-8s  %-8s  %s\n", slot->id,
		       describe(&slot->pins[PIN_OF_SO]), describe(&slot->pins[PIN_OF_USER]),
		       get_label(slot));
	}
	fflush(stdout);
}

enum err slot_pins_list(struct slot_pins *pins, struct directory *directory,
                        struct complaint *complaint)
{
	enum err err = read_slots(pins, directory);
	if (err != ERR_OK)
		return complain(complaint, err, "the slots cannot be read (%s)", err_name(err));

	print_table(pins, "Each of these PINs must be given again, replaced, or left for later:",
	            describe_state);
	return match_sections(pins, complaint);
}

/* ---- collecting */

struct pin_comparison {
	struct planned_pin *pin;
	struct domain *old;
	struct complaint *complaint;
	enum err err;
};

static bool compare_form(void *context, const struct secret *form)
{
	struct pin_comparison *task = context;
	task->err = planned_pin_try(task->pin, task->old, form, task->complaint);
	return task->err == ERR_OK && task->pin->fate != PIN_FATE_KEPT;
}

static enum err keep_from_file(struct planned_pin *pin, struct domain *old,
                               const struct pins_entry *entry, struct complaint *complaint)
{
	struct pin_comparison task = { pin, old, complaint, ERR_OK };
	pin_input_try_forms(entry->pin, compare_form, &task);
	if (task.err != ERR_OK || pin->fate == PIN_FATE_KEPT)
		return task.err;

	return complain(complaint, ERR_REFUSED,
	                "%s does not hold the %s; correct it, write new_ before the key to make it "
	                "the new PIN, or remove the line to leave the PIN for later",
	                entry->path, planned_pin_name(pin).text);
}

/* [slot *] passes over the PINs that its line cannot apply to. */
static enum err take_entry(struct planned_slot *slot, enum pin_index index, struct domain *old,
                           struct complaint *complaint)
{
	const struct pins_entry *entry = &slot->section->entries[index];
	struct planned_pin *pin = &slot->pins[index];
	if (!entry->pin)
		return ERR_OK;
	if (entry->is_new && pin->old->is_set)
		return set_fate(pin, PIN_FATE_REPLACED, entry->pin, complaint);
	if (pin_is_usable(pin->old))
		return keep_from_file(pin, old, entry, complaint);
	if (slot->section->kind == SECTION_FOR_OTHERS)
		return ERR_OK;

	if (pin->old->is_set)
		return complain(complaint, ERR_CONFIG,
		                "the %s is pending, so it cannot be checked; write new_ before the "
		                "key to set it",
		                planned_pin_name(pin).text);
	return complain(complaint, ERR_CONFIG,
	                "the %s was never set; remove the line, and set it afterwards with `craton "
	                "slot pin %" PRIu64 " --reset`",
	                planned_pin_name(pin).text, slot->id);
}

static enum err take_file(struct slot_pins *pins, struct domain *old, struct complaint *complaint)
{
	for (size_t i = 0; i < pins->count; i++) {
		struct planned_slot *slot = &pins->slots[i];
		const struct pins_section *section = slot->section;
		for (enum pin_index index = 0; section && index < PINS_OF_SLOT; index++) {
			enum err err = take_entry(slot, index, old, complaint);
			if (err != ERR_OK)
				return pins_file_locate(&pins->file, section->entries[index].line,
				                        err, complaint);
		}
	}
	return ERR_OK;
}

static size_t count_left(const struct slot_pins *pins, enum pin_index index)
{
	size_t count = 0;
	for (size_t i = 0; i < pins->count; i++) {
		const struct planned_pin *pin = &pins->slots[i].pins[index];
		count += pin->old->is_set && pin->fate == PIN_FATE_LEFT;
	}
	return count;
}

enum err slot_pins_collect(struct slot_pins *pins, struct domain *old, bool may_prompt,
                           struct complaint *complaint)
{
	if (!pins->count || (!pins->file.path && !may_prompt))
		return ERR_OK;

	enum err err;
	if (pins->file.path)
		err = take_file(pins, old, complaint);
	else
		err = slot_pins_prompt(pins, old, complaint);
	if (err != ERR_OK)
		return err;

	print_table(pins, "The PINs under the new domain keys:", describe_fate);
	size_t so_count = count_left(pins, PIN_OF_SO);
	size_t user_count = count_left(pins, PIN_OF_USER);
	if (so_count || user_count)
		fprintf(stderr,
		        "cratond: warning: %zu SO and %zu user PINs are left for later; no login "
		        "with such a PIN works until it is set\n",
		        so_count, user_count);
	return ERR_OK;
}

/* ---- the result */

enum err slot_pins_convert(const struct slot_pins *pins, struct domain *next,
                           const struct slot_record *slot, Craton__Role role,
                           struct converted_pin *out, struct complaint *complaint)
{
	const struct planned_slot *planned = find_by_id(pins, slot->slot);
	if (!planned)
		return complain(complaint, ERR_NOT_FOUND,
		                "slot %" PRIu32
		                " was not in the list of PINs; run the command again",
		                slot->slot);

	const struct planned_pin *pin =
		&planned->pins[role == CRATON__ROLE__ROLE_SO ? PIN_OF_SO : PIN_OF_USER];
	out->fate = pin->fate;
	if (pin->fate == PIN_FATE_LEFT)
		return ERR_OK;

	struct pin_about about = { .serial = slot->serial, .role = role };
	Craton__PinVerifier verifier;
	CK_RV rv = pin_verifier_make(next, &about, pin->value->data, pin->value->size, &verifier);
	if (rv != CKR_OK)
		return explain_token_failure(pin, rv, complaint);

	memcpy(out->verifier.salt, verifier.salt.data, sizeof out->verifier.salt);
	memcpy(out->verifier.mac, verifier.mac.data, sizeof out->verifier.mac);
	pin_verifier_finish(&verifier);
	return ERR_OK;
}

static void advise_on_pending_pins(const struct slot_pins *pins)
{
	bool needs_root = count_left(pins, PIN_OF_SO) > 0;
	bool needs_so = count_left(pins, PIN_OF_USER) > 0;
	if (needs_root || needs_so)
		printf("\nWhen the node runs, set the PINs that `craton slot list` shows as "
		       "pending:\n");
	if (needs_root)
		printf("    craton slot reset-so-pin SLOT    # the SO PIN, as root on this host\n");
	if (needs_so)
		printf("    craton slot pin SLOT --reset     # the user PIN, with the SO PIN\n");
}

void slot_pins_report(const struct slot_pins *pins, bool is_replaced)
{
	json_t *list = json_result_list("pins");
	for (size_t i = 0; i < pins->count; i++) {
		const struct planned_slot *slot = &pins->slots[i];
		json_t *object = json_append(list, json_object());
		json_put_unsigned(object, "slot", slot->id);
		json_put_text(object, "label", get_label(slot));
		json_put_text(object, "so", describe_fate(&slot->pins[PIN_OF_SO]));
		json_put_text(object, "user", describe_fate(&slot->pins[PIN_OF_USER]));
	}

	if (is_replaced)
		advise_on_pending_pins(pins);
}

void slot_pins_destroy(struct slot_pins *pins)
{
	if (!pins)
		return;

	for (size_t i = 0; i < pins->count; i++)
		for (enum pin_index index = 0; index < PINS_OF_SLOT; index++)
			secret_destroy(pins->slots[i].pins[index].value);

	pins_file_finish(&pins->file);
	free(pins->slots);
	free(pins->records);
	free(pins);
}
