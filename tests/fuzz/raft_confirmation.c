#include "raft/peer/confirmation.h"
#include "tests/fuzz/fuzz.h"
#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct confirmation first, second;
	struct buf packed;
	if (confirmation_parse(
		    &(struct link_frame){ .kind = LINK_CONFIRM, .payload = data, .size = size },
		    &first) != ERR_OK)
		return 0;
	buf_init(&packed, LINK_PAYLOAD_EARLY_MAX);
	confirmation_pack(&first, &packed);
	assert(!packed.failed);
	enum err err = confirmation_parse(&(struct link_frame){ .kind = LINK_CONFIRM,
	                                                        .payload = packed.data,
	                                                        .size = packed.size },
	                                  &second);
	assert(err == ERR_OK && second.verdict == first.verdict && second.level == first.level &&
	       second.era == first.era);
	assert(id_equal(&second.instance, &first.instance) &&
	       second.listen.port == first.listen.port &&
	       strcmp(second.listen.host, first.listen.host) == 0);
	buf_finish(&packed);
	return 0;
}
