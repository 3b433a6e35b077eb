#include "common/base/secret_text.h"
#include "tests/fuzz/fuzz.h"
#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct secret raw = { .data = (uint8_t *)(uintptr_t)data, .size = size };
	struct secret *trimmed = secret_text_trim(&raw);
	assert(trimmed && trimmed->size <= 2 * size);
	if (secret_text_find_addition(&raw))
		assert(trimmed->size && !memchr(trimmed->data, '\r', trimmed->size) &&
		       !memchr(trimmed->data, '\n', trimmed->size));
	else
		assert(secret_equal(trimmed->data, trimmed->size, data, size));
	secret_destroy(trimmed);
	return 0;
}
