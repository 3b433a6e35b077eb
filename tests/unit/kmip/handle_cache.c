/* The cache of object handles. */
#include "tools/kmip/service/object/handle_cache.h"
#include "tests/check.h"
#include <stdio.h>

static void identifier_never_gets_the_handle_of_another(void)
{
	static struct kmip_handles cache;
	kmip_handles_init(&cache);

	/* There are more identifiers than entries, so some share one. */
	for (CK_OBJECT_HANDLE handle = 1; handle <= KMIP_HANDLES_MAX + 1; handle++) {
		char id[24];
		snprintf(id, sizeof id, "%lu", handle);

		CHECK_EQUAL(kmip_handles_get(&cache, id), CK_INVALID_HANDLE);
		kmip_handles_put(&cache, id, handle);
		CHECK_EQUAL(kmip_handles_get(&cache, id), handle);
	}
}

TESTS("handle_cache", SAY(identifier_never_gets_the_handle_of_another))
