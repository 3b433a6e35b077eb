/* A private key as a token has wrapped it, or its CKA_PUBLIC_KEY_INFO: each part that is found lies
 * within the input. */
#include "backend/key/format/key_info.h"
#include "backend/key/format/pkcs8.h"
#include "tests/fuzz/fuzz.h"
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const CK_ATTRIBUTE_TYPE types[] = { CKA_VALUE, CKA_SEED, CKA_PRIVATE_EXPONENT,
		                                   CKA_COEFFICIENT, CKA_LABEL };
	for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
		struct bytes part = pkcs8_find((struct bytes){ data, size }, types[i]);
		const uint8_t *start = part.data;
		if (part.size && (start < data || part.size > size - (size_t)(start - data) ||
		                  !pkcs8_holds(types[i])))
			abort();
	}
	size_t count;
	const struct parameter_set *sets = parameter_sets_all(&count);
	for (size_t i = 0; i < count; i++) {
		struct bytes value = key_info_find_public_value(&sets[i],
		                                                (struct bytes){ data, size });
		if (value.size && (value.size != sets[i].public_size || value.size >= size ||
		                   value.data != data + size - value.size))
			abort();
	}
	return 0;
}
