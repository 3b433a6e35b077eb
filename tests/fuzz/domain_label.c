/* The labels of a token's keys. A label that passes for a domain's is reserved, so no offer covers
 * it, and its number is within the limit. */
#include "backend/domain/domain_label.h"
#include "common/cryptoki/attribute/reserved_labels.h"
#include "tests/fuzz/fuzz.h"
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct bytes text = { data, size };
	struct parsed_domain_label parsed;
	if (!domain_label_parse(text, &parsed))
		return 0;

	if (!reserved_labels_include(text) || !parsed.number || parsed.number > DOMAIN_NUMBER_MAX)
		abort();
	return 0;
}
