/* `craton-kmip create`: the request that a client would send. */
#include "common/base/clock.h"
#include "tools/kmip/service/service_private.h"
#include <string.h>

#define NAME_TYPE_TEXT 1 /* Uninterpreted Text String */

static void write_request(struct buf *out, const char *name)
{
	struct buf fields, list;
	buf_init(&fields, SERVICE_REQUEST_SIZE_MAX);
	buf_init(&list, SERVICE_REQUEST_SIZE_MAX);
	ttlv_add_text(&fields, TAG_NAME_VALUE, name);
	ttlv_add_number(&fields, TAG_NAME_TYPE, TTLV_ENUMERATION, NAME_TYPE_TEXT);
	attribute_set_value(&list, ATTRIBUTE_NAME, ttlv_view_buffer(&fields).value);
	attribute_set_number(&list, ATTRIBUTE_ALGORITHM, ALGORITHM_AES);
	attribute_set_number(&list, ATTRIBUTE_LENGTH, 256);
	attribute_set_number(&list, ATTRIBUTE_ACTIVATION_DATE, clock_wall_ms() / 1000);
	ttlv_add_number(out, TAG_OBJECT_TYPE, TTLV_ENUMERATION, OBJECT_SYMMETRIC_KEY);
	ttlv_add_bytes(out, TAG_TEMPLATE_ATTRIBUTE, TTLV_STRUCTURE, ttlv_view_buffer(&list).value);
	buf_finish(&fields);
	buf_finish(&list);
}

enum err service_create_key(struct service_session *session, const char *name,
                            char id[ID_TEXT_SIZE], struct complaint *complaint)
{
	struct buf request, reply;
	struct kmip_id created = { "" };
	buf_init(&request, SERVICE_REQUEST_SIZE_MAX);
	buf_init(&reply, SERVICE_REPLY_SIZE_MAX);
	write_request(&request, name);
	struct batch_item call = { .session = session,
		                   .minor = VERSION_MINOR_MAX,
		                   .payload = ttlv_view_buffer(&request),
		                   .placeholder = &created,
		                   .reply = &reply };
	enum reason reason = operation_run(&call, OPERATION_CREATE);
	buf_finish(&request);
	buf_finish(&reply);
	memcpy(id, created.text, ID_TEXT_SIZE);
	if (reason == REASON_RETRY)
		return complain(
			complaint, ERR_CLOSED,
			"the cluster did not confirm the key; `craton doctor` finds the cause");
	return reason ? complain(complaint, ERR_REFUSED, "the key cannot be created: %s",
	                         call.message)
	              : ERR_OK;
}
