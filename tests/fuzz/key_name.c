/* A key's name from a command line. The label and id of an accepted name must survive formatting as
 * a URI and parsing again. The text is also read as a setting's URI. */
#include "common/pki/key_name.h"
#include "tests/fuzz/fuzz.h"
#include <stdlib.h>
#include <string.h>

static bool is_same(const struct uri_value *a, const struct uri_value *b)
{
	return a->size == b->size && memcmp(a->data, b->data, a->size) == 0;
}

static void check_filter(const struct key_filter *filter, CK_OBJECT_CLASS class)
{
	struct key_name again;
	if (filter->label.size == 0 && filter->id.size == 0)
		return;
	char *uri = uri_format("a;b", filter->label.data, filter->label.size, filter->id.data,
	                       filter->id.size, class);
	if (uri && (key_name_parse(uri, &again, NULL) != ERR_OK ||
	            !is_same(&filter->label, &again.filters[0].label) ||
	            !is_same(&filter->id, &again.filters[0].id) || again.class != class ||
	            !key_name_fits_slot(&again, 1, "a;b", "")))
		abort();
	free(uri);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct key_name name;
	struct complaint complaint;
	char *text = strndup(size ? (const char *)data : "", size);
	if (text && key_name_parse(text, &name, &complaint) == ERR_OK)
		for (size_t i = 0; i < name.filter_count; i++)
			check_filter(&name.filters[i], name.class);

	const struct uri_target target = { .library = &(CK_INFO){ .flags = 0 },
		                           .slot = &(CK_SLOT_INFO){ .flags = 0 },
		                           .token = &(CK_TOKEN_INFO){ .flags = 0 } };
	if (text && uri_parse(text, URI_SYNTAX_SETTING, &name.uri, &complaint) == ERR_OK)
		(void)uri_check_skipped(&name.uri, uri_compare(&name.uri, &target), ~0u,
		                        &complaint);
	free(text);
	return 0;
}
