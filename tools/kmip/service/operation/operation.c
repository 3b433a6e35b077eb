/* The table of operations, the two that describe it (KMIP 1.4, 4.25 and 4.26), and the repetition
 * of attempts. */
#include "common/base/array.h"
#include "tools/kmip/service/memory.h"
#include "tools/kmip/service/object/managed_type.h"
#include "tools/kmip/service/trail.h"

#define PAUSE_MIN_MS 2
#define PAUSE_MAX_MS 250

enum query_function { QUERY_OPERATIONS = 1, QUERY_OBJECTS, QUERY_SERVER_INFORMATION };
/* A search, and a read of a record, prefer the members in contact, and a change returns only when
 * these have it. So an object that is found needs no barrier, but its absence does: a creation
 * waits for fewer members. */
enum operation_need { NEEDS_NOTHING, NEEDS_MEMBER, NEEDS_CURRENT };

static operation_attempt answer_query, discover_versions;

static const struct kmip_operation {
	enum operation_number number;
	int since_minor; /* Query lists it from this version 1.x on */
	enum operation_need need;
	operation_attempt *attempt;
} operations[] = {
	{ OPERATION_QUERY, 0, NEEDS_NOTHING, answer_query },
	{ OPERATION_LOCATE, 0, NEEDS_MEMBER, operation_locate },
	{ OPERATION_DESTROY, 0, NEEDS_CURRENT, operation_destroy },
	{ OPERATION_GET, 0, NEEDS_MEMBER, operation_get },
	{ OPERATION_CREATE, 0, NEEDS_MEMBER, operation_create },
	{ OPERATION_CREATE_KEY_PAIR, 0, NEEDS_MEMBER, operation_create_key_pair },
	{ OPERATION_REGISTER, 0, NEEDS_MEMBER, operation_register },
	{ OPERATION_GET_ATTRIBUTES, 0, NEEDS_MEMBER, operation_get_attributes },
	{ OPERATION_GET_ATTRIBUTE_LIST, 0, NEEDS_MEMBER, operation_get_attribute_list },
	{ OPERATION_ADD_ATTRIBUTE, 0, NEEDS_CURRENT, operation_add_attribute },
	{ OPERATION_MODIFY_ATTRIBUTE, 0, NEEDS_CURRENT, operation_modify_attribute },
	{ OPERATION_DELETE_ATTRIBUTE, 0, NEEDS_CURRENT, operation_delete_attribute },
	{ OPERATION_ACTIVATE, 0, NEEDS_CURRENT, operation_activate },
	{ OPERATION_REVOKE, 0, NEEDS_CURRENT, operation_revoke },
	{ OPERATION_REKEY, 0, NEEDS_CURRENT, operation_rekey },
	{ OPERATION_CHECK, 0, NEEDS_MEMBER, operation_check },
	{ OPERATION_DISCOVER_VERSIONS, 1, NEEDS_NOTHING, discover_versions },
	{ OPERATION_ENCRYPT, 2, NEEDS_MEMBER, operation_encrypt },
	{ OPERATION_DECRYPT, 2, NEEDS_MEMBER, operation_decrypt },
	{ OPERATION_SIGN, 2, NEEDS_MEMBER, operation_sign },
	{ OPERATION_SIGNATURE_VERIFY, 2, NEEDS_MEMBER, operation_signature_verify },
	{ OPERATION_IMPORT, 4, NEEDS_CURRENT, operation_import },
};

static bool has_function(const struct batch_item *call, enum query_function function)
{
	TTLV_FOR_EACH (field, call->payload)
		if (field.tag == TAG_QUERY_FUNCTION && ttlv_get_number(field, 0) == function)
			return true;
	return false;
}

static enum reason answer_query(struct batch_item *call, struct kmip_object *object)
{
	bool lists_operations = has_function(call, QUERY_OPERATIONS);
	(void)object;
	for (size_t i = 0; lists_operations && i < COUNT(operations); i++)
		if (operations[i].since_minor <= call->minor)
			ttlv_add_number(call->reply, TAG_OPERATION, TTLV_ENUMERATION,
			                operations[i].number);
	if (has_function(call, QUERY_OBJECTS))
		managed_type_write_all(call->reply);
	if (has_function(call, QUERY_SERVER_INFORMATION)) {
		ttlv_add_text(call->reply, TAG_VENDOR_IDENTIFICATION, "Craton HA " CRATON_VERSION);
		ttlv_end(call->reply, ttlv_begin(call->reply, TAG_SERVER_INFORMATION));
	}
	return REASON_NONE;
}

void operation_write_version(struct buf *out, int minor)
{
	size_t start = ttlv_begin(out, TAG_VERSION);
	ttlv_add_number(out, TAG_VERSION_MAJOR, TTLV_INTEGER, 1);
	ttlv_add_number(out, TAG_VERSION_MINOR, TTLV_INTEGER, minor);
	ttlv_end(out, start);
}

static enum reason discover_versions(struct batch_item *call, struct kmip_object *object)
{
	(void)object;
	for (int minor = VERSION_MINOR_MAX; minor >= 0; minor--) {
		bool is_shared = !ttlv_find(call->payload, TAG_VERSION).type;
		TTLV_FOR_EACH (version, call->payload)
			is_shared |= ttlv_find_number(version, TAG_VERSION_MAJOR, 0) == 1 &&
			             ttlv_find_number(version, TAG_VERSION_MINOR, -1) == minor;
		if (is_shared)
			operation_write_version(call->reply, minor);
	}
	return REASON_NONE;
}

static enum reason make_attempt(struct batch_item *call, const struct kmip_operation *operation)
{
	struct kmip_object object;
	enum reason reason = operation->need == NEEDS_NOTHING ? REASON_NONE : slot_begin(call);
	if (!reason && operation->need == NEEDS_CURRENT)
		reason = slot_require_current(call);
	if (!reason && operation->need != NEEDS_NOTHING)
		trail_claim_session(call->session);

	object_init(&object);
	if (!reason)
		reason = operation->attempt(call, &object);
	object_finish(&object);
	return reason;
}

static enum reason repeat_attempts(struct batch_item *call, const struct kmip_operation *operation)
{
	const struct service_peer *peer = &call->session->peer;
	for (int pause_ms = PAUSE_MIN_MS;;
	     pause_ms = pause_ms < PAUSE_MAX_MS / 2 ? 2 * pause_ms : PAUSE_MAX_MS) {
		bool had_barrier = call->needs_current;
		enum reason reason = make_attempt(call, operation);
		if (reason != REASON_RETRY)
			return reason;

		bool lacked_barrier = call->needs_current && !had_barrier;
		if (lacked_barrier)
			continue;
		if (!watchdog_note_retry(call->session) || !peer->wait(peer->context, pause_ms))
			return REASON_RETRY;
	}
}

static enum reason run_operation(struct batch_item *call, const struct kmip_operation *operation)
{
	call->change = id_random();
	call->reply_start = call->reply->size;
	call->needs_current = operation->need == NEEDS_CURRENT;
	if (memory_expect_reply(call, 0))
		return REASON_RETRY;

	watchdog_begin_operation(call->session);
	enum reason reason = repeat_attempts(call, operation);
	watchdog_end_operation(call->session);
	return reason;
}

enum reason operation_run(struct batch_item *call, int64_t number)
{
	const struct kmip_operation *operation = operations;
	while (operation->number != number)
		if (++operation == operations + COUNT(operations))
			return call_fail(call, REASON_OPERATION_NOT_SUPPORTED,
			                 "this server does not have that operation; Query lists "
			                 "those that it has");

	return run_operation(call, operation);
}

enum reason operation_run_attempts(struct batch_item *call, operation_attempt *attempt)
{
	struct kmip_operation operation = { .need = NEEDS_CURRENT, .attempt = attempt };

	return run_operation(call, &operation);
}
