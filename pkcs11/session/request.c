#include "pkcs11/session/request.h"
#include "common/base/array.h"
#include "pkcs11/session/failure.h"
#include "pkcs11/session/gate.h"
#include "common/base/secret.h"
#include "common/messages/bytes.h"
#include "common/wire/transport/call.h"
#include "common/base/log/report.h"
#include <string.h>
#include <time.h>

#define SIZE_ABSURD (SIZE_MAX / 2) /* no buffer is this long: the length was negative */

CK_RV check_bytes(const void *data, CK_ULONG size)
{
	return (data || size == 0) && size < SIZE_ABSURD ? CKR_OK : CKR_ARGUMENTS_BAD;
}

CK_RV copy_output(const void *items, size_t count, size_t item_size, void *out, CK_ULONG_PTR size)
{
	CK_RV rv;
	bool is_length_only = report_length(count, out, size, &rv);
	if (!is_length_only && count)
		memcpy(out, items, count * item_size);
	*size = count;
	return rv;
}

void object_ref_init(const struct object *object, Craton__ObjectRef *ref)
{
	craton__object_ref__init(ref);
	/* read only */
	ref->id = (ProtobufCBinaryData){ ID_SIZE, (uint8_t *)(uintptr_t)object->id.bytes };
	ref->carried = object->carried;
}

void request_set_object(struct request *request, struct object *object, Craton__ObjectRef *ref)
{
	object_ref_init(object, ref);
	ref->carried = NULL;
	request->object = ref;
	request->about = object;
}

/* The message only borrows the references to named keys: mechanism_argument_finish removes them
 * before it frees the message. */
static CK_RV find_named_keys(struct session *session, const CK_MECHANISM *mechanism,
                             struct mechanism_argument *argument)
{
	CK_OBJECT_HANDLE handles[MECHANISM_KEYS_MAX];
	size_t count = mechanism_keys(mechanism, handles);
	for (; argument->count < count; argument->count++) {
		struct object *key = session_object(session, handles[argument->count]);
		if (!key)
			return CKR_KEY_HANDLE_INVALID;

		argument->keys[argument->count] = key;
		object_ref_init(key, &argument->refs[argument->count]);
		argument->list[argument->count] = &argument->refs[argument->count];
	}

	argument->wire->keys = count ? argument->list : NULL;
	argument->wire->n_keys = count;
	return CKR_OK;
}

CK_RV mechanism_argument_read(struct session *session, const CK_MECHANISM *mechanism, CK_FLAGS use,
                              struct mechanism_argument *argument)
{
	struct offered offered;
	*argument = (struct mechanism_argument){ .wire = NULL };
	if (!mechanism)
		return CKR_ARGUMENTS_BAD;

	CK_RV rv = offer_find(session->library, mechanism->mechanism, use, &offered);
	if (rv != CKR_OK)
		return rv;

	rv = mechanism_to_wire(mechanism, offered.takes_bytes, &argument->wire);
	if (rv == CKR_OK)
		rv = mechanism_check_use(argument->wire, use);
	if (rv != CKR_OK)
		return rv;

	return find_named_keys(session, mechanism, argument);
}

void mechanism_argument_finish(struct mechanism_argument *argument)
{
	if (argument->wire) {
		argument->wire->keys = NULL;
		argument->wire->n_keys = 0;
		mechanism_free(argument->wire);
	}

	for (size_t i = 0; i < argument->count; i++)
		object_release(argument->keys[i]);
	*argument = (struct mechanism_argument){ .wire = NULL };
}

CK_RV template_read(const struct session *session, const CK_ATTRIBUTE *template_, CK_ULONG count,
                    struct attribute_list *list)
{
	*list = (struct attribute_list){ NULL, 0 };
	CK_RV rv = attributes_from_template(template_, count, list);
	if (rv == CKR_OK && !session->is_writable && attribute_list_bool(list, CKA_TOKEN, false))
		rv = CKR_SESSION_READ_ONLY;
	return rv;
}

void template_finish(struct attribute_list *list)
{
	for (size_t i = 0; i < list->count; i++)
		if (list->items[i]->value.len)
			secret_wipe(list->items[i]->value.data, list->items[i]->value.len);
	attribute_list_finish(list);
}

Craton__Mechanism *mechanism_copy(const Craton__Mechanism *mechanism)
{
	struct buf packed;
	buf_init(&packed, SIZE_MAX);

	Craton__Mechanism *copy = NULL;
	if (wire_pack_into(&mechanism->base, &packed))
		copy = craton__mechanism__unpack(NULL, packed.size, packed.data);

	buf_finish(&packed);
	return copy;
}

void mechanism_free(Craton__Mechanism *mechanism)
{
	if (mechanism)
		craton__mechanism__free_unpacked(mechanism, &unpack_wiping);
}

/* ---- sending */

/* Handles a rejected ticket. True if the request must be sent again with the login's new ticket. A
 * member ends a multi-part operation together with the old ticket, so the operation then counts as
 * lost and its request is not sent again. If there is no new ticket, the login ends. */
static bool retry_with_ticket(struct library *library, struct request *request,
                              const struct ticket_copy *dead, bool has_member)
{
	bool is_renewed = login_has_another(&library->login, dead);
	if (!is_renewed)
		library_logout_of(library, dead);
	else if (has_member)
		request->multipart->is_lost = true;
	return is_renewed && !has_member;
}

/* The return code for the application. The reply is freed unless the code is CKR_OK. */
static CK_RV take_result(struct library *library, struct request *request, enum err err,
                         Craton__Reply__BodyCase wanted, bool has_member, Craton__Reply **reply)
{
	CK_RV rv = err == ERR_OK ? rv_of_reply(*reply, wanted) : rv_of_err(err);
	if (rv == CKR_OK) {
		if (atomic_load(&library->presence.absent_until_ms))
			atomic_store(&library->presence.absent_until_ms, 0);
		return CKR_OK;
	}

	bool is_stopping = group_is_stopping(library->group);
	if (has_member) {
		bool is_loss = err == ERR_OK ? fault_is_loss((*reply)->fault) : err_is_loss(err);
		if (is_stopping)
			request->multipart->is_lost = false;
		else if (is_loss)
			request->multipart->is_lost = true;
	}

	/* The loss of a multi-part operation is not reported here, because the operation may begin
	 * again on another member. */
	bool is_lost = has_member && request->multipart->is_lost;
	if (!is_stopping && !is_lost)
		failure_report(library->client_name, request, err, *reply, rv);

	reply_free(*reply);
	*reply = NULL;
	return is_stopping ? CKR_CRYPTOKI_NOT_INITIALIZED : rv;
}

CK_RV request_send(struct library *library, struct request *request, Craton__Reply__BodyCase wanted,
                   Craton__Reply **reply)
{
	CK_SLOT_ID slot = atomic_load(&library->slot);
	bool needs_slot = !slot && request->message.body_case != CRATON__REQUEST__BODY_SLOT_LIST;
	bool has_member = request->multipart && multipart_is_open(request->multipart);
	struct ticket_copy ticket;
	enum err err;

	CK_RV rv = CKR_OK;
	if (needs_slot)
		rv = library_slot(library, request, &slot);
	*reply = NULL;
	if (rv == CKR_SLOT_ID_INVALID)
		return CKR_DEVICE_REMOVED; /* the slot is listed, but no token has its label */
	if (rv != CKR_OK)
		return rv;

	request->objects = library->objects;
	if (request->index_min && request->index_min < atomic_load(&library->barrier_index))
		request->index_min = atomic_load(&library->barrier_index);

	/* The request is repeated only if its ticket is rejected and the login has a new one.
	 * group_call performs the failover. */
	for (;;) {
		reply_free(*reply);
		*reply = NULL;

		login_copy(&library->login, &ticket);
		request->message.ticket = (ProtobufCBinaryData){ ticket.size, ticket.data };
		if (request->index_min && request->index_min < ticket.index)
			request->index_min = ticket.index;

		err = group_call(library->group, request, reply);
		bool is_rejected = err == ERR_OK && (*reply)->fault == CRATON__FAULT__FAULT_TICKET;
		if (!is_rejected)
			break;
		if (!retry_with_ticket(library, request, &ticket, has_member))
			break;
	}

	request->message.ticket = (ProtobufCBinaryData){ 0, NULL };
	secret_wipe(ticket.data, ticket.size);
	return take_result(library, request, err, wanted, has_member, reply);
}

CK_RV session_send(struct session *session, struct request *request, Craton__Reply__BodyCase wanted,
                   Craton__Reply **reply)
{
	Craton__KmipClaim claim = CRATON__KMIP_CLAIM__INIT;
	claim.client = session->kmip_client;
	claim.group = session->kmip_group;
	if (*claim.client || *claim.group)
		request->message.kmip_claim = &claim;

	CK_RV rv = request_send(session->library, request, wanted, reply);
	request->message.kmip_claim = NULL;
	session->exposure = *reply ? (*reply)->exposure : CK_CRATON_EXPOSURE_UNKNOWN;
	return rv;
}

CK_RV request_slot_info(struct library *library, bool is_barrier, bool is_look,
                        Craton__Reply **reply)
{
	struct request request = REQUEST_INIT;
	Craton__SlotInfoRequest body = CRATON__SLOT_INFO_REQUEST__INIT;

	body.is_barrier = is_barrier;
	request.message.body_case = CRATON__REQUEST__BODY_SLOT_INFO;
	request.message.slot_info = &body;
	request.is_look = is_look;

	return request_send(library, &request, CRATON__REPLY__BODY_SLOT_INFO, reply);
}

/* ---- the slot's id, where craton.conf gives only its label */

static void report_label_error(const struct client_config *config, const char *wrong)
{
	report_line(LOG_ERROR_LINE, "pkcs11", NULL,
	            "slot not found by label file=%s line=%d label=\"%s\" reason=\"%s\"",
	            config->file, config_find(config->file, "slot", "label", NULL, 0),
	            config->slot_label, wrong);
}

static CK_SLOT_ID find_slot_by_label(const Craton__SlotListReply *list,
                                     const struct client_config *config)
{
	const char *label = config->slot_label;
	CK_SLOT_ID found = 0;

	for (size_t i = 0; i < list->n_list; i++) {
		if (strcmp(list->list[i]->label, label) != 0)
			continue;
		if (found) {
			report_label_error(
				config,
				"several slots have this label; write [slot] id = NUMBER instead");
			return 0;
		}
		found = list->list[i]->slot;
	}

	if (!found)
		report_label_error(config, "no slot has this label, or this client may not use it");
	return found;
}

static CK_RV request_slot_id(struct library *library, const struct request *cause, CK_SLOT_ID *slot)
{
	struct request request = REQUEST_INIT;
	Craton__SlotListRequest body = CRATON__SLOT_LIST_REQUEST__INIT;
	Craton__Reply *reply;

	request.message.body_case = CRATON__REQUEST__BODY_SLOT_LIST;
	request.message.slot_list = &body;
	if (cause) {
		request.is_look = cause->is_look;
		request.most_ms = cause->most_ms;
	}

	CK_RV rv = request_send(library, &request, CRATON__REPLY__BODY_SLOT_LIST, &reply);
	if (rv == CKR_OK) {
		*slot = find_slot_by_label(reply->slot_list, &library->config);
		if (!*slot)
			rv = CKR_SLOT_ID_INVALID;
	}

	reply_free(reply);
	return rv;
}

/* Returns false if the time of `cause` runs out while another thread waits for the cluster. It
 * waits a second at a time, so that a pause of the process costs it only one of them. */
static bool lock_slot_id(struct library *library, const struct request *cause)
{
	if (!cause || !cause->most_ms)
		return pthread_mutex_lock(&library->slot_lock) == 0;

	for (int64_t left_ms = cause->most_ms; left_ms > 0; left_ms -= 1000) {
		struct timespec until;
		clock_gettime(CLOCK_REALTIME, &until);
		until.tv_sec++;
		if (pthread_mutex_timedlock(&library->slot_lock, &until) == 0)
			return true;
	}
	return false;
}

/* All other requests need the slot id first. One thread requests it, and the others wait for the
 * lock instead of sending the same request. */
CK_RV library_slot(struct library *library, const struct request *cause, CK_SLOT_ID *slot)
{
	CK_RV rv = CKR_OK;
	*slot = atomic_load(&library->slot);
	if (*slot)
		return CKR_OK;

	if (!lock_slot_id(library, cause))
		return CKR_DEVICE_REMOVED;

	*slot = atomic_load(&library->slot);
	bool is_unknown = !*slot;
	if (is_unknown)
		rv = request_slot_id(library, cause, slot);
	if (is_unknown && rv == CKR_OK) {
		group_set_slot(library->group, (uint32_t)*slot);
		atomic_store(&library->slot, *slot);
	}
	pthread_mutex_unlock(&library->slot_lock);
	return rv;
}

CK_RV slot_enter(CK_SLOT_ID slot, const void *out, struct library **library)
{
	CK_RV rv = gate_enter_slot(slot, library);
	if (rv != CKR_OK)
		return rv;

	CK_SLOT_ID own_slot = slot_set_get_id(*library);
	if (!own_slot)
		rv = library_slot(*library, NULL, &own_slot);
	if (rv == CKR_OK && slot != own_slot)
		rv = CKR_SLOT_ID_INVALID;
	else if (rv == CKR_OK && !out)
		rv = CKR_ARGUMENTS_BAD;

	if (rv != CKR_OK)
		gate_leave_slot(*library);
	return rv_for_slot(rv);
}

CK_RV slot_leave(const struct library *library, CK_RV rv)
{
	gate_leave_slot(library);
	return rv_for_slot(rv);
}

/* ---- errors and faults as CK_RV */

struct request_failure {
	CK_RV rv;
	bool is_loss;
};

/* Errors of group_call: no member has replied. An error that is not in the table counts as
 * ERR_CLOSED. */
static const struct request_failure errors[] = {
	[ERR_CLOSED] = { CKR_DEVICE_REMOVED, true }, /* every member is lost */
	/* every member is lost, the last one by a timeout */
	[ERR_TIMEOUT] = { CKR_DEVICE_REMOVED, true },
	[ERR_TOO_BIG] = { CKR_DATA_LEN_RANGE, false },
	[ERR_NO_MEMORY] = { CKR_HOST_MEMORY, false },
};

/* The fault in the last reply, when the time was up or no other member was left to try. */
static const struct request_failure faults[] = {
	[CRATON__FAULT__FAULT_BEHIND] = { CKR_DEVICE_ERROR, true },
	[CRATON__FAULT__FAULT_NOT_SERVING] = { CKR_DEVICE_ERROR, true },
	/* No majority in time. The mutation may have been applied or not; the next request shows
	 * which. */
	[CRATON__FAULT__FAULT_NO_MAJORITY] = { CKR_FUNCTION_FAILED, true },
	/* destroyed by another application */
	[CRATON__FAULT__FAULT_UNKNOWN_OBJECT] = { CKR_OBJECT_HANDLE_INVALID, false },
	[CRATON__FAULT__FAULT_MALFORMED] = { CKR_DEVICE_ERROR, false },
	/* not permitted to this client */
	[CRATON__FAULT__FAULT_REFUSED] = { CKR_FUNCTION_REJECTED, false },
	[CRATON__FAULT__FAULT_BUSY] = { CKR_DEVICE_ERROR, true },
	[CRATON__FAULT__FAULT_TICKET] = { CKR_USER_NOT_LOGGED_IN, false },
	/* no member's token can open or use the key */
	[CRATON__FAULT__FAULT_UNABLE] = { CKR_KEY_FUNCTION_NOT_PERMITTED, false },
};

static const struct request_failure *failure_of_err(enum err err)
{
	bool is_known = (size_t)err < COUNT(errors) && errors[err].rv != CKR_OK;
	return is_known ? &errors[err] : &errors[ERR_CLOSED];
}

/* A fault that only newer nodes know counts as FAULT_NOT_SERVING. */
static const struct request_failure *failure_of_fault(Craton__Fault fault)
{
	bool is_known = (size_t)fault < COUNT(faults) && faults[fault].rv != CKR_OK;
	return is_known ? &faults[fault] : &faults[CRATON__FAULT__FAULT_NOT_SERVING];
}

CK_RV rv_of_err(enum err err)
{
	return failure_of_err(err)->rv;
}

bool err_is_loss(enum err err)
{
	return failure_of_err(err)->is_loss;
}

bool fault_is_loss(Craton__Fault fault)
{
	return fault != CRATON__FAULT__FAULT_NONE && failure_of_fault(fault)->is_loss;
}

CK_RV rv_of_reply(const Craton__Reply *reply, Craton__Reply__BodyCase wanted)
{
	if (reply->fault != CRATON__FAULT__FAULT_NONE)
		return failure_of_fault(reply->fault)->rv;

	/* the slot was removed, or this client may no longer use it: its token is gone */
	if (reply->rv == CKR_SLOT_ID_INVALID)
		return CKR_DEVICE_REMOVED;
	if (reply->rv != CKR_OK)
		return (CK_RV)reply->rv;

	if (wanted == ANY_BODY || reply->body_case == wanted)
		return CKR_OK;
	return failure_reject_reply("it belongs to another kind of request");
}

CK_RV rv_for_slot(CK_RV rv)
{
	return rv == CKR_DEVICE_REMOVED ? CKR_TOKEN_NOT_PRESENT : rv;
}

CK_RV rv_for_key(CK_RV rv)
{
	return rv == CKR_OBJECT_HANDLE_INVALID ? CKR_KEY_HANDLE_INVALID : rv;
}
