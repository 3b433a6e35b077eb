#include "common/base/pin/pin_input.h"
#include "common/base/secret_text.h"
#include "common/base/terminal/prompt.h"
#include <ctype.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#define EXISTING_SIZE_MAX (PIN_SIZE_MAX + 1)

/* An editor's additions count towards the least size of an exact PIN, but not towards the most. */
static enum err load_pin(const struct pin_input *input, size_t size_min, size_t size_max,
                         struct secret **out, struct complaint *complaint)
{
	if (input->form != PIN_FORM_EXACT)
		return secret_text_load(input->file, input->variable, input->credential, size_min,
		                        size_max, out, complaint);

	struct secret *text = NULL;
	if (secret_text_load(input->file, input->variable, input->credential, size_min, size_max,
	                     &text, NULL) == ERR_OK)
		size_max = SECRET_TEXT_SIZE_MAX;
	secret_destroy(text);
	return secret_load(input->file, input->variable, input->credential, size_min, size_max, out,
	                   complaint);
}

enum err pin_input_read(const struct pin_input *input, struct secret **out,
                        struct complaint *complaint)
{
	size_t size_min = input->size_min ? input->size_min : 1;
	size_t size_max = input->form == PIN_FORM_NEW ? PIN_SIZE_MAX : EXISTING_SIZE_MAX;
	struct complaint why = { "" };
	enum err err = load_pin(input, size_min, size_max, out, &why);
	if (err == ERR_OK)
		return ERR_OK;
	if (err != ERR_NOT_FOUND || !input->question)
		return complain(complaint, err, "%s", why.text);

	if (input->is_optional)
		size_min = 0;
	if (input->form == PIN_FORM_NEW)
		return prompt_new_secret(input->question, size_min, size_max, out, complaint);
	return prompt_secret(input->question, size_min, size_max, out, complaint);
}

enum err pin_input_receive(int fd, struct secret **out, struct complaint *complaint)
{
	struct secret *pin = secret_create(NULL, EXISTING_SIZE_MAX + 1);
	if (!pin)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	size_t size = 0;
	ssize_t got;
	do {
		got = read(fd, pin->data + size, pin->size - size);
		if (got > 0)
			size += (size_t)got;
	} while (got > 0 || (got < 0 && errno == EINTR));

	if (got < 0 || size == 0 || size > EXISTING_SIZE_MAX) {
		secret_destroy(pin);
		return complain(complaint, ERR_CONFIG,
		                "descriptor %d: no PIN of at most %d bytes can be read there", fd,
		                EXISTING_SIZE_MAX);
	}

	pin->size = size;
	*out = pin;
	return ERR_OK;
}

const char *pin_input_find_white_space(const struct secret *pin)
{
	if (memchr(pin->data, '\r', pin->size) || memchr(pin->data, '\n', pin->size))
		return "has several lines, and all are part of the PIN";
	if (isblank(pin->data[0]) || isblank(pin->data[pin->size - 1]))
		return "begins or ends with a blank, which is part of the PIN";
	return NULL;
}

void pin_input_try_forms(const struct secret *exact, pin_sender *send, void *context)
{
	struct secret *text = secret_text_find_addition(exact) ? secret_text_trim(exact) : NULL;
	if (!text || send(context, text))
		send(context, exact);
	secret_destroy(text);
}
