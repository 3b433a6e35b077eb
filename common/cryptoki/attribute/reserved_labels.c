#include "common/cryptoki/attribute/reserved_labels.h"
#include "common/base/array.h"
#include "common/base/text/format.h"
#include <string.h>

static const char *const prefixes[] = {
	RESERVED_PREFIX_TRUSTED,
	RESERVED_PREFIX_USER,
	RESERVED_PREFIX_ADOPTED,
};

static const char *const labels[] = {
	RESERVED_LABEL_RUNS,
	RESERVED_LABEL_CLUSTER,
	RESERVED_LABEL_ERA,
	RESERVED_LABEL_TRIAL,
};

bool reserved_labels_include(struct bytes label)
{
	for (size_t i = 0; i < COUNT(prefixes); i++)
		if (text_has_prefix(label.data, label.size, prefixes[i]))
			return true;

	for (size_t i = 0; i < COUNT(labels); i++)
		if (bytes_equal(label, (struct bytes){ labels[i], strlen(labels[i]) }))
			return true;
	return false;
}
