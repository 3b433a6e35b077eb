#include "tools/kmip/service/trail.h"
#include "common/base/array.h"
#include "common/base/clock.h"
#include "common/base/log/log.h"
#include "tools/kmip/service/object/object.h"
#include <stdio.h>

/* The most lines about refusals that one client gets in a second. */
#define REFUSAL_LINES_MAX 20

/* The most refusals of one client in a minute whose audit record has the request's identifier. */
#define IDENTIFIERS_MAX 10

/* Clients whose names have the same hash share their limits. */
#define LIMITS_COUNT 61

/* A report that fails after this time has met members that do not answer. The connection then sends
 * none for a while, so that a batch does not wait again for each of its items. */
#define REPORT_SLOW_MS 1000
#define REPORT_PAUSE_MS 2000

_Static_assert(SERVICE_NAME_SIZE_MAX <= CK_CRATON_KMIP_NAME_MAX, "the library takes every name");

/* ---- the names of operations and reasons */

static const struct trail_operation {
	const char *name;
	bool is_change;
} operations[] = {
	[0] = { "request", false }, /* a whole message, or an operation that this server lacks */
	[OPERATION_CREATE] = { "create", true },
	[OPERATION_CREATE_KEY_PAIR] = { "create-key-pair", true },
	[OPERATION_REGISTER] = { "register", true },
	[OPERATION_REKEY] = { "rekey", true },
	[OPERATION_LOCATE] = { "locate", false },
	[OPERATION_CHECK] = { "check", false },
	[OPERATION_GET] = { "get", false },
	[OPERATION_GET_ATTRIBUTES] = { "get-attributes", false },
	[OPERATION_GET_ATTRIBUTE_LIST] = { "get-attribute-list", false },
	[OPERATION_ADD_ATTRIBUTE] = { "add-attribute", true },
	[OPERATION_MODIFY_ATTRIBUTE] = { "modify-attribute", true },
	[OPERATION_DELETE_ATTRIBUTE] = { "delete-attribute", true },
	[OPERATION_ACTIVATE] = { "activate", true },
	[OPERATION_REVOKE] = { "revoke", true },
	[OPERATION_DESTROY] = { "destroy", true },
	[OPERATION_QUERY] = { "query", false },
	[OPERATION_DISCOVER_VERSIONS] = { "discover-versions", false },
	[OPERATION_ENCRYPT] = { "encrypt", false },
	[OPERATION_DECRYPT] = { "decrypt", false },
	[OPERATION_SIGN] = { "sign", false },
	[OPERATION_SIGNATURE_VERIFY] = { "signature-verify", false },
	[OPERATION_IMPORT] = { "import", true },
};

static const struct trail_operation *find_operation(int64_t number)
{
	if ((uint64_t)number < COUNT(operations) && operations[number].name)
		return &operations[number];
	return &operations[0];
}

static const char *name_reason(enum reason reason)
{
	static const char *const names[] = {
		[REASON_ITEM_NOT_FOUND] = "not-found",
		[REASON_RESPONSE_TOO_LARGE] = "response-too-large",
		[REASON_INVALID_MESSAGE] = "invalid-message",
		[REASON_OPERATION_NOT_SUPPORTED] = "operation-not-supported",
		[REASON_MISSING_DATA] = "missing-data",
		[REASON_INVALID_FIELD] = "invalid-field",
		[REASON_FEATURE_NOT_SUPPORTED] = "feature-not-supported",
		[REASON_CRYPTOGRAPHIC_FAILURE] = "cryptographic-failure",
		[REASON_ILLEGAL_OPERATION] = "illegal-operation",
		[REASON_PERMISSION_DENIED] = "permission-denied",
		[REASON_INDEX_OUT_OF_BOUNDS] = "index-out-of-bounds",
		[REASON_KEY_FORMAT_NOT_SUPPORTED] = "format-not-supported",
		[REASON_KEY_COMPRESSION_NOT_SUPPORTED] = "compression-not-supported",
		[REASON_NOT_EXTRACTABLE] = "not-extractable",
		[REASON_OBJECT_ALREADY_EXISTS] = "already-exists",
	};

	if ((size_t)reason < COUNT(names) && names[reason])
		return names[reason];
	return "general-failure";
}

/* ---- the audit trail */

void trail_claim_session(const struct service_session *session)
{
	const struct key_slot *slot = &session->slot;
	slot->craton->set_kmip_client(slot->session, session->client.name, session->client.group);
}

void trail_note_object(struct batch_item *call, CK_OBJECT_HANDLE handle, bool is_foreign)
{
	call->noted_object = handle;
	call->is_object_foreign = is_foreign;
}

void trail_note_public_fetch(struct batch_item *call)
{
	call->has_fetched_public = true;
}

/* An invalid request may be the connection's first, so its PKCS#11 session may not be open yet. */
static void send_report(const struct batch_item *call, const char *operation, const char *refusal,
                        const char *detail)
{
	struct service_session *session = call->session;
	const struct key_slot *slot = &session->slot;
	int64_t begun_ms = clock_ms();
	if (begun_ms < session->next_report_ms)
		return;
	if (atomic_load(&session->service->keeper) == CK_INVALID_HANDLE)
		return;

	CK_RV rv = CKR_OK;
	if (slot->session == CK_INVALID_HANDLE)
		rv = slot->p11->C_OpenSession(atomic_load(&session->service->slot_id),
		                              CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL,
		                              &session->slot.session);
	if (rv == CKR_OK) {
		trail_claim_session(session);
		rv = slot->craton->report_kmip_result(slot->session, operation, call->noted_object,
		                                      refusal, detail);
	}

	if (rv != CKR_OK && clock_ms() - begun_ms >= REPORT_SLOW_MS)
		session->next_report_ms = deadline_in(REPORT_PAUSE_MS);
}

/* ---- the server's log */

struct logged_id {
	char text[KMIP_ID_SIZE_MAX + 1];
};

/* Returns the identifier in the payload of a request or a reply. It is empty if there is none. */
static struct logged_id find_identifier(struct ttlv payload)
{
	struct ttlv field = ttlv_find(payload, TAG_UNIQUE_IDENTIFIER);
	if (!field.type)
		field = ttlv_find(payload, TAG_PRIVATE_KEY_UNIQUE_IDENTIFIER);

	struct logged_id id = { "" };
	if (field.type == TTLV_TEXT)
		snprintf(id.text, sizeof id.text, "%.*s", (int)field.value.size,
		         (const char *)field.value.data);
	return id;
}

static void log_change(const struct batch_item *call, const char *operation)
{
	struct ttlv payload = { .type = TTLV_STRUCTURE,
		                .value = { call->reply->data + call->reply_start,
		                           call->reply->size - call->reply_start } };

	log_info("kmip", "object changed client=%s operation=%s object=%s",
	         call->session->client.name, operation, find_identifier(payload).text);
}

/* ---- floods */

/* The number of events in the current second or minute. */
struct period_count {
	_Atomic int64_t period;
	atomic_uint count;
};

/* Each client has its own limits, so that its flood does not hide the refusals of the others. */
struct refusal_limits {
	struct period_count lines, identifiers;
	atomic_uint suppressed;
};

static struct refusal_limits *find_limits(const char *client)
{
	static struct refusal_limits limits[LIMITS_COUNT];

	size_t hash = 0;
	for (; *client; client++)
		hash = hash * 31 + (uint8_t)*client;
	return &limits[hash % LIMITS_COUNT];
}

/* Counts an event, and returns the number of earlier ones in its period. */
static unsigned count_in_period(struct period_count *events, int64_t period_ms)
{
	int64_t period = clock_ms() / period_ms;
	if (atomic_exchange(&events->period, period) != period)
		atomic_store(&events->count, 0);

	return atomic_fetch_add(&events->count, 1);
}

/* ---- results */

static void record_refusal(const struct batch_item *call, const char *operation, enum reason reason)
{
	const char *client = call->session->client.name;
	const char *outcome = name_reason(reason);
	const char *message = call->message ? call->message : "";
	if (reason == REASON_ITEM_NOT_FOUND && call->is_object_foreign) {
		outcome = "other-group";
		message = "the object belongs to another group";
	}

	struct refusal_limits *limits = find_limits(client);
	struct logged_id id = find_identifier(call->payload);
	if (count_in_period(&limits->lines, 1000) < REFUSAL_LINES_MAX)
		log_info("kmip",
		         "operation refused client=%s operation=%s object=%s outcome=%s "
		         "reason=\"%s\" suppressed=%u",
		         client, operation, id.text, outcome, message,
		         atomic_exchange(&limits->suppressed, 0));
	else
		atomic_fetch_add(&limits->suppressed, 1);

	/* Each detail gets its own record. So the trail has no formatted message, and only a few of
	 * the identifiers for which no object was read. */
	char named[sizeof "identifier=" + sizeof id.text];
	snprintf(named, sizeof named, "identifier=%s", id.text);
	const char *detail = message == call->refusal.text ? "" : message;
	if (*id.text && call->noted_object == CK_INVALID_HANDLE &&
	    count_in_period(&limits->identifiers, 60000) < IDENTIFIERS_MAX)
		detail = named;

	send_report(call, operation, outcome, detail);
}

void trail_record_result(struct batch_item *call, int64_t number, enum reason reason)
{
	const struct trail_operation *operation = find_operation(number);
	if (reason < REASON_NONE || !*call->session->client.name)
		return;

	/* A search examines many objects, and is about none of them. */
	if (number == OPERATION_LOCATE)
		trail_note_object(call, CK_INVALID_HANDLE, false);

	if (reason)
		record_refusal(call, operation->name, reason);
	else if (operation->is_change)
		log_change(call, operation->name);
	else if (call->has_fetched_public)
		send_report(call, operation->name, "", "");
}

void service_record_unreadable(struct service_session *session)
{
	struct batch_item call = { .session = session,
		                   .message = "the request is not TTLV, or is too large" };
	trail_record_result(&call, 0, REASON_INVALID_MESSAGE);
}

/* ---- digests */

enum reason trail_read_digest(struct batch_item *call, CK_OBJECT_HANDLE handle,
                              uint8_t digest[SHA256_SIZE], bool *has_digest)
{
	const struct key_slot *slot = &call->session->slot;
	CK_ATTRIBUTE attribute = { CKA_CRATON_KMIP_DIGEST, digest, SHA256_SIZE };

	CK_RV rv = key_slot_read(slot, handle, &attribute, 1);
	*has_digest = rv == CKR_OK && attribute.ulValueLen == SHA256_SIZE;

	/* The next attempt finds out whether the object was destroyed. */
	if (rv == CKR_OBJECT_HANDLE_INVALID)
		return REASON_RETRY;
	return slot_check_read(call, rv);
}
