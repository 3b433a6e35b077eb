/* The dialogue in which the operator types the slots' PINs. One hidden prompt takes either a PIN or
 * a choice, so a PIN is never echoed by mistake. A choice is shorter than any PIN. */
#include "tools/commands/replace/slot_pins_plan.h"
#include "common/base/pin/pin_input.h"
#include "common/base/terminal/prompt.h"
#include "node/login/pin.h"
#include "store/slot/pending_pin.h"
#include <ctype.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define CHOICES "n: a new PIN, l: later, a: all the rest later"

/* The prompt cannot tell an empty line from the end of the input, so this many end the command. */
#define EMPTY_ANSWERS_MAX 3

struct pin_dialogue {
	struct domain *old;
	struct complaint *complaint;

	unsigned empty_answers;
	bool leaves_pin, leaves_rest;
};

static bool has_terminal(void)
{
	int fd = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
	if (fd >= 0)
		close(fd);
	return fd >= 0;
}

/* A mistake leads back to the PIN's prompt, so that the PINs typed so far are not lost. */
static void prompt_for_new_pin(struct planned_pin *pin)
{
	char question[sizeof(struct pin_name) + sizeof "New "];
	snprintf(question, sizeof question, "New %s", planned_pin_name(pin).text);

	const struct pin_input input = { .question = question,
		                         .form = PIN_FORM_NEW,
		                         .size_min = PIN_SIZE_MIN };
	enum err err = pin_input_read(&input, &pin->value, NULL);
	if (err == ERR_OK)
		pin->fate = PIN_FATE_REPLACED;
	else if (err == ERR_REFUSED)
		fprintf(stderr, "The two entries differ.\n");
	else
		fprintf(stderr, "A PIN has %d to %d bytes.\n", PIN_SIZE_MIN, PIN_SIZE_MAX);
}

static enum err take_typed_pin(const struct pin_dialogue *dialogue, struct planned_pin *pin,
                               const struct secret *value)
{
	if (pin_is_pending(pin->old)) {
		fprintf(stderr,
		        "This PIN is pending, so it cannot be checked. Type n to set it.\n");
		return ERR_OK;
	}

	enum err err = planned_pin_try(pin, dialogue->old, value, dialogue->complaint);
	if (err == ERR_OK && pin->fate != PIN_FATE_KEPT)
		fprintf(stderr, "That is not the present PIN.\n");
	return err;
}

static enum err take_answer(struct pin_dialogue *dialogue, struct planned_pin *pin,
                            const struct secret *answer)
{
	if (!answer->size) {
		if (++dialogue->empty_answers < EMPTY_ANSWERS_MAX)
			return ERR_OK;
		return complain(
			dialogue->complaint, ERR_REFUSED,
			"no answer for the %s; nothing was done. A script gives --pins FILE",
			planned_pin_name(pin).text);
	}

	dialogue->empty_answers = 0;
	int choice = answer->size == 1 ? tolower(answer->data[0]) : 0;
	if (choice == 'n')
		prompt_for_new_pin(pin);
	else if (choice == 'l')
		dialogue->leaves_pin = true;
	else if (choice == 'a')
		dialogue->leaves_rest = true;
	else
		return take_typed_pin(dialogue, pin, answer);
	return ERR_OK;
}

static enum err prompt_for_pin(struct pin_dialogue *dialogue, struct planned_pin *pin)
{
	char question[sizeof(struct pin_name) + sizeof "Present  (" CHOICES ")"];
	snprintf(question, sizeof question, "%s %s (" CHOICES ")",
	         pin_is_pending(pin->old) ? "Pending" : "Present", planned_pin_name(pin).text);

	enum err err = ERR_OK;
	dialogue->leaves_pin = !pin->old->is_set;
	while (err == ERR_OK && pin->fate == PIN_FATE_LEFT && !dialogue->leaves_pin &&
	       !dialogue->leaves_rest) {
		struct secret *answer = NULL;
		err = prompt_secret(question, 0, SIZE_MAX, &answer, dialogue->complaint);
		if (err == ERR_OK)
			err = take_answer(dialogue, pin, answer);
		secret_destroy(answer);
	}
	return err;
}

enum err slot_pins_prompt(struct slot_pins *pins, struct domain *old, struct complaint *complaint)
{
	if (!has_terminal()) {
		fprintf(stderr, "cratond: warning: there is no terminal and no --pins FILE, so all "
		                "PINs are left for later\n");
		return ERR_OK;
	}

	struct pin_dialogue dialogue = { .old = old, .complaint = complaint };
	fprintf(stderr, "\nType each PIN to keep it, or one of the letters. Nothing that you type "
	                "is shown.\n");
	for (size_t i = 0; i < pins->count; i++) {
		for (enum pin_index index = 0; index < PINS_OF_SLOT; index++) {
			enum err err = prompt_for_pin(&dialogue, &pins->slots[i].pins[index]);
			if (err != ERR_OK)
				return err;
		}
	}
	return ERR_OK;
}
