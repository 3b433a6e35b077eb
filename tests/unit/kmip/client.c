#include "tests/unit/kmip/client.h"
#include "tests/unit/kmip/notation.h"

struct client client;

static struct service *services[2];
static struct service_session *sessions[2];
static struct buf text;

static bool wait_for_cluster(void *context, int ms)
{
	(void)context;
	client.waits += ms > 0;
	if (client.waits == 2 && client.on_wait)
		client.on_wait();
	return client.waits < CLIENT_WAITS_MAX;
}

void client_stop(void)
{
	for (size_t i = 0; i < 2; i++) {
		service_session_destroy(sessions[i]);
		service_destroy(services[i]);
		sessions[i] = NULL;
		services[i] = NULL;
	}
	buf_finish(&text);
	fake_slot_reset();
}

void client_start(void)
{
	client_stop();
	client = (struct client){ .minor = 2 };
	buf_init(&text, SIZE_MAX);
	for (size_t i = 0; i < 2; i++) {
		setenv("CRATON_PIN", FAKE_PIN, 1);
		CU_ASSERT_EQUAL_FATAL(service_create(&fake_settings, &services[i], NULL), ERR_OK);
		sessions[i] = service_session_create(
			services[i], (struct service_peer){ wait_for_cluster, NULL });
	}
}

struct service_session *client_session_at(size_t index)
{
	return sessions[index];
}

static void print_item(struct ttlv message)
{
	struct ttlv item = ttlv_find(message, TAG_BATCH_ITEM);
	struct bytes words = ttlv_find(item, TAG_RESULT_MESSAGE).value;
	snprintf(client.message, sizeof client.message, "%.*s", (int)words.size,
	         words.size ? (const char *)words.data : "");

	if (ttlv_find_number(item, TAG_RESULT_STATUS, -1) != 0)
		buf_add_format(&text, "failed %d",
		               (int)ttlv_find_number(item, TAG_RESULT_REASON, -1));
	notation_print(ttlv_find(item, TAG_RESPONSE_PAYLOAD), &text);
}

static const char *exchange_messages(struct service_session *session, struct bytes request,
                                     bool is_whole)
{
	struct buf reply;
	struct ttlv message = { .type = TTLV_NONE };
	buf_init(&reply, SERVICE_REPLY_SIZE_MAX);
	client.waits = 0;
	bool is_answered = service_answer(session, request, &reply);
	buf_reset(&text);
	if (is_answered)
		CU_ASSERT(ttlv_parse((struct bytes){ reply.data, reply.size }, &message));
	if (!is_answered)
		buf_add_format(&text, "closed");
	else if (is_whole)
		notation_print(message, &text);
	else
		print_item(message);
	buf_add_u8(&text, 0);
	buf_finish(&reply);
	return (const char *)text.data;
}

static const char *send_text(struct service_session *session, struct buf *source, bool is_whole)
{
	struct buf request;
	buf_init(&request, SIZE_MAX);
	notation_encode((const char *)source->data, &request);
	const char *result =
		exchange_messages(session, (struct bytes){ request.data, request.size }, is_whole);
	buf_finish(&request);
	buf_finish(source);
	return result;
}

const char *client_send_bytes(struct bytes request)
{
	return exchange_messages(sessions[0], request, false);
}

const char *client_send_message(const char *fields)
{
	struct buf source;
	buf_init(&source, SIZE_MAX);
	buf_add_format(&source, "REQUEST_MESSAGE{%s}", fields);
	return send_text(sessions[0], &source, true);
}

static const char *send_item(struct service_session *session, enum operation_number operation,
                             const char *payload)
{
	struct buf source;
	buf_init(&source, SIZE_MAX);
	buf_add_format(&source,
	               "REQUEST_MESSAGE{REQUEST_HEADER{VERSION{VERSION_MAJOR=1 VERSION_MINOR=%d} "
	               "BATCH_COUNT=1} BATCH_ITEM{OPERATION=%d REQUEST_PAYLOAD{%s}}}",
	               client.minor, operation, payload);
	return send_text(session, &source, false);
}

const char *client_send(enum operation_number operation, const char *payload)
{
	return send_item(sessions[0], operation, payload);
}

const char *client_send_to_other(enum operation_number operation, const char *payload)
{
	return send_item(sessions[1], operation, payload);
}

const char *client_format_failure(enum reason reason)
{
	static char failure[32];
	snprintf(failure, sizeof failure, "failed %d", reason);
	return failure;
}

void client_check_has(const char *reply, const char *expected)
{
	if (!strstr(reply, expected))
		CU_ASSERT_STRING_EQUAL(reply, expected);
}
