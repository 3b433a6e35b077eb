/* The TTLV parser, and all operations behind it: a connection's requests against a slot in memory.
 * Each reply must be valid TTLV. */
#include "tools/kmip/service/message/ttlv.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/kmip/fake_slot.h"
#include <stdlib.h>

/* The fake slot has no failure, so a request that waits would wait for ever. */
static bool refuse_to_wait(void *context, int ms)
{
	(void)context;
	if (ms)
		abort();
	return true;
}

/* Returns the size of the request, or 0 at the end of the connection. */
static size_t answer_request(struct service_session *session, const uint8_t *data, size_t size)
{
	struct buf reply;
	struct ttlv message;
	buf_init(&reply, SERVICE_REPLY_SIZE_MAX);
	size_t request_size = service_measure_request(data, &reply);
	if (request_size > size)
		request_size = size;
	bool has_reply = !request_size ||
	                 service_answer(session, (struct bytes){ data, request_size }, &reply);
	if (has_reply && !ttlv_parse((struct bytes){ reply.data, reply.size }, &message))
		abort();
	buf_finish(&reply);
	return request_size;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct service *service = NULL;
	fake_slot_reset();
	if (service_create(&fake_settings, &service, NULL) != ERR_OK)
		abort();
	struct service_session *session =
		service_session_create(service, (struct service_peer){ refuse_to_wait, NULL });
	for (size_t used = 1; used && size >= SERVICE_PREFIX_SIZE; data += used, size -= used)
		used = answer_request(session, data, size);
	service_session_destroy(session);
	service_destroy(service);
	return 0;
}
