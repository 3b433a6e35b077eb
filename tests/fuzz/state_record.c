/* The file `state` of a state folder: what is accepted is exactly what was written. */
#include "common/base/state/state_record.h"
#include "tests/fuzz/fuzz.h"
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint8_t key[32] = { 3 };
	static struct secret *secret;
	char again[STATE_RECORD_SIZE_MAX];
	struct state_record record;
	struct buf text;
	if (!secret && !(secret = secret_create(key, sizeof key)))
		abort();
	buf_init(&text, STATE_RECORD_SIZE_MAX);
	buf_add(&text, data, size);
	if (state_record_decode(&text, secret, &record) == ERR_OK) {
		state_record_encode(&record, secret, again);
		if (strlen(again) != size || memcmp(again, data, size) != 0)
			abort();
	}
	buf_finish(&text);
	return 0;
}
