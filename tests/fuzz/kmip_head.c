/* The head of a KMIP record. One that is accepted encodes to the same bytes, and has a state with a
 * name at any time. */
#include "tests/fuzz/fuzz.h"
#include "common/cryptoki/kmip_head.h"
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct kmip_head head;
	struct buf again;
	if (!kmip_head_parse((struct bytes){ data, size }, &head))
		return 0;
	buf_init(&again, KMIP_HEAD_SIZE);
	kmip_head_encode(&head, &again);
	if (again.size != KMIP_HEAD_SIZE || memcmp(again.data, data, KMIP_HEAD_SIZE) != 0 ||
	    !*kmip_state_name(kmip_head_find_state(&head, 0)))
		abort();
	buf_finish(&again);
	return 0;
}
