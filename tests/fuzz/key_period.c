/* The values of CKA_CRATON_ROTATE_AFTER and CKA_CRATON_SCHEDULE. An accepted period is within its
 * limit, and encodes to the same bytes. */
#include "common/cryptoki/key/key_period.h"
#include "tests/fuzz/fuzz.h"
#include <stdlib.h>
#include <string.h>

static void check_period(uint64_t period_s, const uint8_t *data)
{
	uint8_t again[KEY_PERIOD_SIZE];
	key_period_encode(period_s, again);
	if (period_s > KEY_PERIOD_S_MAX || (period_s && memcmp(again, data, sizeof again) != 0))
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct attribute_list key = { NULL, 0 };
	if (attribute_list_set_ulong(&key, CKA_CLASS, CKO_SECRET_KEY) == ERR_OK &&
	    attribute_list_set_ulong(&key, CKA_KEY_TYPE, CKK_AES) == ERR_OK &&
	    attribute_list_set(&key, CKA_CRATON_ROTATE_AFTER, data, size) == ERR_OK &&
	    attribute_list_set(&key, CKA_CRATON_SCHEDULE, data, size) == ERR_OK) {
		check_period(key_period_get(&key), data);
		check_period(key_schedule_get(&key).period_s, data);
	}

	attribute_list_finish(&key);
	return 0;
}
