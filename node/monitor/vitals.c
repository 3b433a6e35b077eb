#include "node/monitor/vitals.h"
#include "base/buf.h"
#include "base/escape.h"
#include "node/node.h"
#include <string.h>

#define NUMBER_MAX (INT64_C(1) << 60) /* so that sums and differences do not overflow */

_Static_assert(2 + VITAL_COUNT * 8 + VITAL_TEXT_COUNT * (4 + VITAL_TEXT_SIZE) <= PEER_REPORT_MAX, "vitals do not fit a report");

void vitals_set_text(struct vitals *vitals, enum vital_text which, const void *text, size_t size)
{
	char raw[VITAL_TEXT_SIZE] = "";
	if (size)
		memcpy(raw, text, size < sizeof raw ? size : sizeof raw - 1);
	escape_controls(vitals->texts[which], VITAL_TEXT_SIZE, raw);
}

static int64_t clamp_number(int64_t number)
{
	return number > NUMBER_MAX ? NUMBER_MAX : number < -NUMBER_MAX ? -NUMBER_MAX : number;
}

bool vitals_pack(const struct vitals *vitals, struct peer_report *out)
{
	struct buf packed;
	buf_init(&packed, PEER_REPORT_MAX);
	buf_add_u8(&packed, VITAL_COUNT);
	for (size_t i = 0; i < VITAL_COUNT; i++)
		buf_add_u64(&packed, (uint64_t)vitals->numbers[i]);
	buf_add_u8(&packed, VITAL_TEXT_COUNT);
	for (size_t i = 0; i < VITAL_TEXT_COUNT; i++)
		buf_add_block(&packed, vitals->texts[i], strlen(vitals->texts[i]));
	*out = (struct peer_report){ .size = packed.failed ? 0 : packed.size };
	if (out->size)
		memcpy(out->data, packed.data, packed.size);
	buf_finish(&packed);
	return out->size;
}

bool vitals_unpack(const struct peer_report *report, struct vitals *out)
{
	struct cursor in = cursor_over(report->data, report->size);
	size_t count = cursor_u8(&in), size;
	if (count < VITAL_COUNT_MIN)
		return false;
	for (size_t i = 0; i < VITAL_COUNT; i++)
		out->numbers[i] = i < count ? clamp_number((int64_t)cursor_u64(&in)) : -1;
	if (count > VITAL_COUNT)
		cursor_bytes(&in, (count - VITAL_COUNT) * sizeof(uint64_t));
	if (cursor_u8(&in) < VITAL_TEXT_COUNT)
		return false;
	for (int i = 0; i < VITAL_TEXT_COUNT; i++) {
		const uint8_t *text = cursor_block(&in, &size);
		vitals_set_text(out, (enum vital_text)i, text, size);
	}
	return !in.failed && out->numbers[VITAL_STATE] >= 0 && out->numbers[VITAL_STATE] <= NODE_NEEDS_ENROLMENT;
}

bool vitals_have_majority(const struct peer_report *report)
{
	struct vitals vitals;
	return vitals_unpack(report, &vitals) && vitals.numbers[VITAL_HAS_MAJORITY];
}
