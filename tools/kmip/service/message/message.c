/* Messages and batches (KMIP 1.4, 6 and 7). A reply has the version of its request, and no optional
 * field: strict clients refuse those that they do not know. */
#include "common/base/clock.h"
#include "tools/kmip/service/message/fields.h"
#include "tools/kmip/service/trail.h"
#include <endian.h>
#include <string.h>

#define BATCH_ITEMS_MAX 256
#define NEW_OBJECT_REPLY_SIZE 56 /* bytes of an Object Type and a Unique Identifier */
/* bytes at the end of a reply that stay free for failed items */
#define FAILURES_SIZE_MAX (128 << 10)

enum batch_option { BATCH_CONTINUE = 1, BATCH_STOP, BATCH_UNDO };
enum result_status { RESULT_SUCCESS, RESULT_FAILED };

struct batch {
	struct service_session *session;
	struct buf *reply;
	/* in the reply: its first field, and the value of its Batch Count */
	size_t start, count_at;
	size_t size_max;
	uint32_t count;
	int minor;
	struct kmip_id placeholder;
};

/* ---- the reply */

static void begin_reply(struct batch *batch)
{
	struct buf *reply = batch->reply;
	batch->start = ttlv_begin(reply, TAG_RESPONSE_MESSAGE);
	size_t header = ttlv_begin(reply, TAG_RESPONSE_HEADER);
	operation_write_version(reply, batch->minor);
	ttlv_add_number(reply, TAG_TIME_STAMP, TTLV_DATE, clock_wall_ms() / 1000);
	batch->count_at = reply->size + TTLV_HEAD_SIZE;
	ttlv_add_number(reply, TAG_BATCH_COUNT, TTLV_INTEGER, 0);
	ttlv_end(reply, header);
}

static bool end_reply(struct batch *batch)
{
	uint32_t count = htobe32(batch->count);
	if (batch->reply->failed)
		return false;
	memcpy(batch->reply->data + batch->count_at, &count, sizeof count);
	ttlv_end(batch->reply, batch->start);
	return true;
}

static size_t begin_item(struct buf *reply, struct ttlv item, enum result_status status)
{
	size_t start = ttlv_begin(reply, TAG_BATCH_ITEM);
	if (ttlv_find(item, TAG_OPERATION).type == TTLV_ENUMERATION)
		ttlv_add_item(reply, ttlv_find(item, TAG_OPERATION));
	ttlv_add_item(reply, ttlv_find(item, TAG_BATCH_ITEM_ID));
	ttlv_add_number(reply, TAG_RESULT_STATUS, TTLV_ENUMERATION, status);
	return start;
}

static void write_failure(struct buf *reply, struct ttlv item, enum reason reason,
                          const struct batch_item *call)
{
	size_t start = begin_item(reply, item, RESULT_FAILED);
	ttlv_add_number(reply, TAG_RESULT_REASON, TTLV_ENUMERATION, reason);
	ttlv_add_text(reply, TAG_RESULT_MESSAGE, call->message);

	/* A failed Check has a payload too (KMIP 1.4, 4.10). PyKMIP crashes without one. */
	if (ttlv_find_number(item, TAG_OPERATION, 0) == OPERATION_CHECK) {
		size_t payload = ttlv_begin(reply, TAG_RESPONSE_PAYLOAD);
		ttlv_add_item(reply, call->denied_field);
		ttlv_end(reply, payload);
	}

	ttlv_end(reply, start);
}

static bool refuse_message(struct batch *batch, enum reason reason, const char *message)
{
	struct batch_item call = { .session = batch->session };
	complaint_set(&call.refusal, "%s", message);
	call.message = call.refusal.text;
	if (call.session)
		trail_record_result(&call, 0, reason);

	begin_reply(batch);
	write_failure(batch->reply, (struct ttlv){ .type = TTLV_NONE }, reason, &call);
	batch->count = 1;
	return end_reply(batch);
}

/* ---- the request */

static enum reason run_item(struct batch_item *call, struct ttlv item)
{
	if (!fields_check_item(item, &call->refusal))
		return call_fail(call, REASON_INVALID_FIELD, call->refusal.text);
	if (!ttlv_find(item, TAG_OPERATION).type || !call->payload.type)
		return call_fail(call, REASON_INVALID_MESSAGE,
		                 "a batch item needs an Operation and a Request Payload");
	TTLV_FOR_EACH (field, item)
		if (field.tag == TAG_MESSAGE_EXTENSION &&
		    ttlv_find_number(field, TAG_CRITICALITY_INDICATOR, false))
			return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
			                 "this server knows no Message Extension");
	/* before anything is changed */
	if (call->reply->size + NEW_OBJECT_REPLY_SIZE > call->reply_size_max)
		return call_fail(call, REASON_RESPONSE_TOO_LARGE, REPLY_TOO_LARGE);
	return operation_run(call, ttlv_find_number(item, TAG_OPERATION, 0));
}

static enum reason answer_item(struct batch *batch, struct ttlv item)
{
	struct buf *reply = batch->reply;
	struct batch_item call = { .session = batch->session,
		                   .minor = batch->minor,
		                   .payload = ttlv_find(item, TAG_REQUEST_PAYLOAD),
		                   .placeholder = &batch->placeholder,
		                   .reply = reply,
		                   .reply_size_max = batch->size_max };
	size_t before = reply->size, start = begin_item(reply, item, RESULT_SUCCESS),
	       payload = ttlv_begin(reply, TAG_RESPONSE_PAYLOAD);
	enum reason reason = reply->failed ? REASON_RETRY : run_item(&call, item);
	ttlv_end(reply, payload);
	ttlv_end(reply, start);
	if (!reason && (reply->failed || reply->size > batch->size_max))
		reason = call_fail(&call, REASON_RESPONSE_TOO_LARGE, REPLY_TOO_LARGE);

	trail_record_result(&call, ttlv_find_number(item, TAG_OPERATION, 0), reason);
	if (reason > REASON_NONE) {
		ttlv_truncate(reply, before);
		write_failure(reply, item, reason, &call);
		/* so that the next item does not act on an earlier item's object */
		batch->placeholder = (struct kmip_id){ "" };
	}
	batch->count++;
	return reason;
}

static bool answer_items(struct batch *batch, struct ttlv message, bool continues)
{
	enum reason reason = REASON_NONE;
	begin_reply(batch);
	TTLV_FOR_EACH (item, message)
		if (item.tag == TAG_BATCH_ITEM &&
		    (!reason || (continues && reason != REASON_RETRY)))
			reason = answer_item(batch, item);
	return reason != REASON_RETRY && end_reply(batch);
}

size_t service_measure_request(const uint8_t prefix[SERVICE_PREFIX_SIZE], struct buf *reply)
{
	struct ttlv head = ttlv_read_head(prefix);
	bool is_request = head.tag == TAG_REQUEST_MESSAGE && head.type == TTLV_STRUCTURE;
	if (is_request && head.value.size <= SERVICE_REQUEST_SIZE_MAX - TTLV_HEAD_SIZE)
		return TTLV_HEAD_SIZE + head.value.size;
	refuse_message(&(struct batch){ .reply = reply }, REASON_INVALID_MESSAGE,
	               is_request ? "a request has at most 1 MiB"
	                          : "this is not a KMIP request in TTLV");
	return 0;
}

bool service_answer(struct service_session *session, struct bytes request, struct buf *reply)
{
	struct batch batch = { .session = session,
		               .reply = reply,
		               .size_max = SERVICE_REPLY_SIZE_MAX - FAILURES_SIZE_MAX };
	struct ttlv message;
	if (!ttlv_parse(request, &message) || message.tag != TAG_REQUEST_MESSAGE)
		return refuse_message(&batch, REASON_INVALID_MESSAGE,
		                      "the request is not valid TTLV, or has more than 16 levels");
	struct ttlv header = ttlv_find(message, TAG_REQUEST_HEADER),
		    version = ttlv_find(header, TAG_VERSION);
	int64_t major = ttlv_find_number(version, TAG_VERSION_MAJOR, 0),
		minor = ttlv_find_number(version, TAG_VERSION_MINOR, -1);
	int64_t count = (int64_t)ttlv_count(message, TAG_BATCH_ITEM),
		option = ttlv_find_number(header, TAG_BATCH_ERROR_OPTION, BATCH_STOP);
	int64_t size_max = ttlv_find_number(header, TAG_MAXIMUM_RESPONSE_SIZE, 0);
	batch.minor = major > 1 || minor > VERSION_MINOR_MAX ? VERSION_MINOR_MAX
	              : minor < 0                            ? 0
	                                                     : (int)minor;
	if (major != 1 || minor < 0)
		return refuse_message(&batch, REASON_INVALID_MESSAGE,
		                      "the request needs a valid header of KMIP 1.0 to 1.4");
	struct complaint refusal;
	if (!fields_check_message(message, &refusal))
		return refuse_message(&batch, REASON_INVALID_MESSAGE, refusal.text);
	if (!count || count > BATCH_ITEMS_MAX ||
	    count != ttlv_find_number(header, TAG_BATCH_COUNT, 0))
		return refuse_message(
			&batch, REASON_INVALID_MESSAGE,
			"a request has 1 to 256 batch items, and as many as its Batch Count says");
	if (option == BATCH_UNDO && count > 1)
		return refuse_message(&batch, REASON_FEATURE_NOT_SUPPORTED,
		                      "this server cannot undo a batch");
	if (size_max > 0 && (size_t)size_max < batch.size_max)
		batch.size_max = (size_t)size_max;
	return answer_items(&batch, message, option == BATCH_CONTINUE);
}
