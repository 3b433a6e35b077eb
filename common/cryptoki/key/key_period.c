#include "common/cryptoki/key/key_period.h"
#include "common/cryptoki/key/kmip_head.h"
#include <endian.h>
#include <string.h>

/* The members' clocks may differ by this much before a time of creation counts as wrong. */
#define CLOCK_DIFFERENCE_MS_MAX INT64_C(86400000)

static bool is_aes_key(const struct attribute_list *object)
{
	return attribute_list_ulong(object, CKA_CLASS, CKO_DATA) == CKO_SECRET_KEY &&
	       attribute_list_ulong(object, CKA_KEY_TYPE, CKK_GENERIC_SECRET) == CKK_AES;
}

bool key_is_master(const struct attribute_list *object)
{
	return is_aes_key(object) && attribute_list_bool(object, CKA_TOKEN, false) &&
	       attribute_list_bool(object, CKA_PRIVATE, false) &&
	       attribute_list_bytes(object, CKA_LABEL).size &&
	       !attribute_list_get(object, CKA_CRATON_KMIP);
}

/* ---- the period */

void key_period_encode(uint64_t period_s, uint8_t out[KEY_PERIOD_SIZE])
{
	uint64_t encoded = htobe64(period_s);
	memcpy(out, &encoded, sizeof encoded);
}

/* The type is tested because a key of a vendor's type can store any attribute. */
static bool parse_period(const struct attribute_list *key, uint64_t *period_s)
{
	struct bytes value = attribute_list_bytes(key, CKA_CRATON_ROTATE_AFTER);
	if (value.size != KEY_PERIOD_SIZE || !is_aes_key(key))
		return false;

	struct cursor in = cursor_over(value.data, value.size);
	*period_s = cursor_u64(&in);
	return *period_s <= KEY_PERIOD_S_MAX || *period_s == KEY_PERIOD_REFUSED;
}

bool key_period_is_stored(const struct attribute_list *key)
{
	uint64_t period_s;
	return parse_period(key, &period_s);
}

uint64_t key_period_get(const struct attribute_list *key)
{
	uint64_t period_s;
	return parse_period(key, &period_s) && period_s != KEY_PERIOD_REFUSED ? period_s : 0;
}

bool key_refuses_rotation(const struct attribute_list *key)
{
	uint64_t period_s;
	return parse_period(key, &period_s) && period_s == KEY_PERIOD_REFUSED;
}

bool key_period_is_running(const struct attribute_list *key)
{
	return key_period_get(key) && key_is_master(key) &&
	       attribute_list_bool(key, CKA_ENCRYPT, false);
}

/* ---- the schedule */

struct key_schedule key_schedule_judge(uint64_t period_s, int64_t created_ms, int64_t now_ms)
{
	struct key_schedule schedule = { .period_s = period_s, .is_due = true };
	if (created_ms <= 0 || created_ms > now_ms + CLOCK_DIFFERENCE_MS_MAX)
		return schedule;

	schedule.due_ms = created_ms + ((int64_t)period_s * 1000);
	schedule.is_due = now_ms >= schedule.due_ms;
	return schedule;
}

void key_schedule_encode(const struct key_schedule *schedule, uint8_t out[KEY_SCHEDULE_SIZE])
{
	const uint64_t fields[] = { htobe64(schedule->period_s),
		                    htobe64((uint64_t)schedule->due_ms),
		                    htobe64(schedule->is_due) };
	memcpy(out, fields, sizeof fields);
}

struct key_schedule key_schedule_get(const struct attribute_list *key)
{
	struct bytes value = attribute_list_bytes(key, CKA_CRATON_SCHEDULE);
	struct cursor in = cursor_over(value.data, value.size);

	struct key_schedule schedule;
	schedule.period_s = cursor_u64(&in);
	schedule.due_ms = (int64_t)cursor_u64(&in);
	schedule.is_due = cursor_u64(&in) != 0;

	if (in.failed || !schedule.period_s || schedule.period_s > KEY_PERIOD_S_MAX ||
	    schedule.due_ms < 0)
		return (struct key_schedule){ .period_s = 0 };
	return schedule;
}
