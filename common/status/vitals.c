#include "common/status/vitals.h"
#include "common/base/buf.h"
#include "common/base/escape.h"
#include <string.h>

#define NUMBER_MAX (INT64_C(1) << 60) /* so that sums and differences do not overflow */

/* bytes of label, model and serial together, if all their bytes are escaped */
#define NAMES_SIZE_MAX 256
#define ALGORITHMS_SIZE_MAX 256
#define LONG_TEXT_COUNT (VITAL_TEXT_COUNT - VITAL_TOKEN_TROUBLE - 1)
_Static_assert(2 + VITAL_COUNT * 8 + VITAL_TEXT_COUNT * 4 + NAMES_SIZE_MAX + ALGORITHMS_SIZE_MAX +
                               LONG_TEXT_COUNT * VITAL_TEXT_SIZE <=
                       VITALS_SIZE_MAX,
               "vitals do not fit a report");

static const char *const state_names[] = {
	[NODE_STARTING] = "starting",       [NODE_SERVING] = "serving",
	[NODE_STOPPING] = "stopping",       [NODE_TOKEN_OUT] = "token out",
	[NODE_TOKEN_HANGS] = "token hangs", [NODE_NEEDS_ENROLMENT] = "needs enrolment",
	[NODE_STATE_COUNT] = "unknown",
};

const char *node_state_name(enum node_state state)
{
	return state_names[state];
}

enum node_state node_state_parse(const char *name)
{
	enum node_state state = 0;
	while (state < NODE_STATE_COUNT && strcmp(state_names[state], name) != 0)
		state++;
	return state;
}

void vitals_set_text(struct vitals *vitals, enum vital_text which, const void *text, size_t size)
{
	char raw[VITAL_TEXT_SIZE] = "";
	if (size)
		memcpy(raw, text, size < sizeof raw ? size : sizeof raw - 1);

	size_t size_max = which == VITAL_FAILING_ALGORITHMS ? ALGORITHMS_SIZE_MAX : VITAL_TEXT_SIZE;
	escape_controls(vitals->texts[which], size_max, raw);
}

static int64_t clamp_number(int64_t number)
{
	return number > NUMBER_MAX ? NUMBER_MAX : number < -NUMBER_MAX ? -NUMBER_MAX : number;
}

size_t vitals_pack(const struct vitals *vitals, uint8_t out[VITALS_SIZE_MAX])
{
	struct buf packed;
	buf_init(&packed, VITALS_SIZE_MAX);
	buf_add_u8(&packed, VITAL_COUNT);
	for (size_t i = 0; i < VITAL_COUNT; i++)
		buf_add_u64(&packed, (uint64_t)vitals->numbers[i]);
	buf_add_u8(&packed, VITAL_TEXT_COUNT);
	for (size_t i = 0; i < VITAL_TEXT_COUNT; i++)
		buf_add_block(&packed, vitals->texts[i], strlen(vitals->texts[i]));
	size_t size = packed.failed ? 0 : packed.size;
	if (size)
		memcpy(out, packed.data, size);
	buf_finish(&packed);
	return size;
}

bool vitals_unpack(const uint8_t *data, size_t size, struct vitals *out)
{
	struct cursor in = cursor_over(data, size);
	size_t count = cursor_u8(&in);
	if (count < VITAL_COUNT_MIN)
		return false;
	for (size_t i = 0; i < VITAL_COUNT; i++)
		out->numbers[i] = i < count ? clamp_number((int64_t)cursor_u64(&in)) : -1;
	if (count > VITAL_COUNT)
		cursor_bytes(&in, (count - VITAL_COUNT) * sizeof(uint64_t));
	count = cursor_u8(&in);
	if (count < VITAL_TEXT_COUNT_MIN)
		return false;
	for (size_t i = 0; i < VITAL_TEXT_COUNT; i++) {
		size_t text_size = 0;
		const uint8_t *text = i < count ? cursor_block(&in, &text_size) : NULL;
		vitals_set_text(out, (enum vital_text)i, text, text ? text_size : 0);
	}
	return !in.failed && out->numbers[VITAL_STATE] >= 0 &&
	       out->numbers[VITAL_STATE] < NODE_STATE_COUNT;
}
