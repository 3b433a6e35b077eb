/* The bytes of a file for `craton key import --type`. */
#include "common/base/array.h"
#include "tools/cli/key/import/import.h"
#include "tests/fuzz/fuzz.h"
#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct key_kind kinds[] = { { "aes-128", CKK_AES, "", 16 },
		                                 { "hmac-sha256", CKK_GENERIC_SECRET, "", 32 } };
	static const char *const formats[] = { NULL, "hex", "base64", "raw" };
	for (size_t i = 0; i < 2 * COUNT(formats); i++) {
		struct complaint complaint = { "" };
		struct secret *value = NULL;
		const char *format = formats[i / 2];
		if (import_parse_secret("input", (struct bytes){ data, size }, &kinds[i % 2],
		                        &format, &value, &complaint) == ERR_OK)
			assert(format && value->size > 0 && value->size <= size &&
			       (i % 2 || value->size == 16));
		else
			assert(complaint.text[0]);
		secret_destroy(value);
	}
	return 0;
}
