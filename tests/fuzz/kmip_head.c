/* The head of a KMIP record. One that is accepted encodes to the same bytes, and has a state with a
 * name at any time. The summary of its record has the same owner and type. */
#include "tests/fuzz/fuzz.h"
#include "common/cryptoki/key/kmip_head.h"
#include "common/messages/bytes.h"
#include <stdlib.h>
#include <string.h>

static void check_summary(struct bytes record, const struct kmip_head *head)
{
	struct buf out;
	buf_init(&out, record.size);
	kmip_record_summarize(record, head, &out);

	struct bytes summary = { out.data, out.size };
	struct bytes owner = kmip_record_get_owner(record);
	if (out.failed || owner.size > KMIP_OWNER_SIZE_MAX ||
	    !bytes_equal(kmip_record_get_owner(summary), owner) ||
	    kmip_record_get_type(summary) != kmip_record_get_type(record))
		abort();
	buf_finish(&out);
}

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

	check_summary((struct bytes){ data, size }, &head);
	return 0;
}
