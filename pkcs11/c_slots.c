/* Slot and token management (PKCS#11 2.40, 5.5), except C_InitToken and PINs (c_login.c). */
#include "pkcs11/session/gate.h"
#include "pkcs11/session/text.h"
#include "pkcs11/session/request.h"
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

/* The library has one slot, which is present even while no member is available. The list is empty
 * only if craton.conf names the slot by a label, and no slot or more than one has it. */
CK_RV C_GetSlotList(CK_BBOOL token_present, CK_SLOT_ID_PTR slots, CK_ULONG_PTR count)
{
	struct library *library;
	CK_SLOT_ID slot;
	CK_RV rv = gate_enter(&library);
	(void)token_present;
	if (rv != CKR_OK)
		return rv;
	rv = count ? library_slot(library, false, &slot) : CKR_ARGUMENTS_BAD;
	if (rv == CKR_OK || rv == CKR_SLOT_ID_INVALID)
		rv = copy_output(&slot, rv == CKR_OK, sizeof slot, slots, count);
	else if (rv == CKR_DEVICE_REMOVED || rv == CKR_DEVICE_ERROR)
		rv = CKR_FUNCTION_FAILED; /* no member could look up the label */
	gate_leave();
	return rv;
}

/* CKF_HW_SLOT depends on the cluster's tokens, and is requested once. While no member replies, the
 * slot is present without it. */
static CK_FLAGS get_slot_flags(struct library *library)
{
	struct request request = REQUEST_INIT;
	Craton__SlotInfoRequest body = CRATON__SLOT_INFO_REQUEST__INIT;
	Craton__Reply *reply;
	CK_FLAGS flags = atomic_load(&library->slot_flags);
	if (flags)
		return flags;
	body.wants_slot_flags = true;
	request.message.body_case = CRATON__REQUEST__BODY_SLOT_INFO;
	request.message.slot_info = &body;
	request.is_look = true;
	request.most_ms = library->config.connect_ms;
	if (request_send(library, &request, CRATON__REPLY__BODY_SLOT_INFO, &reply) != CKR_OK)
		return CKF_TOKEN_PRESENT;
	flags = CKF_TOKEN_PRESENT | ((CK_FLAGS)reply->slot_info->slot_flags & CKF_HW_SLOT);
	reply_free(reply);
	atomic_store(&library->slot_flags, flags);
	return flags;
}

CK_RV C_GetSlotInfo(CK_SLOT_ID slot, CK_SLOT_INFO_PTR info)
{
	struct library *library;
	CK_RV rv = slot_enter(slot, info, &library);
	if (rv != CKR_OK)
		return rv;
	*info = (CK_SLOT_INFO){ .flags = get_slot_flags(library), .firmwareVersion = { 0, 1 } };
	PAD(info->slotDescription, "Craton HA virtual slot");
	PAD(info->manufacturerID, "Craton");
	return slot_leave(CKR_OK);
}

/* A CK_ULONG may have 32 bits, and its highest value means CK_UNAVAILABLE_INFORMATION. */
static CK_ULONG clamp_memory(uint64_t bytes)
{
	return bytes < CK_UNAVAILABLE_INFORMATION ? (CK_ULONG)bytes
	                                          : CK_UNAVAILABLE_INFORMATION - 1;
}

/* Public and private objects share the quota. CK_TOKEN_INFO has no number of objects: a slot that
 * takes no further one has no free memory. */
static void fill_quota(const Craton__SlotInfo *slot, CK_TOKEN_INFO *info)
{
	if (slot->bytes_max) {
		info->ulTotalPublicMemory = clamp_memory(slot->bytes_max);
		info->ulFreePublicMemory = clamp_memory(
			slot->bytes < slot->bytes_max ? slot->bytes_max - slot->bytes : 0);
	}
	if (slot->objects_max && slot->objects >= slot->objects_max)
		info->ulFreePublicMemory = 0;
	info->ulTotalPrivateMemory = info->ulTotalPublicMemory;
	info->ulFreePrivateMemory = info->ulFreePublicMemory;
}

static void fill_token_info(struct library *library, const Craton__SlotInfo *slot,
                            CK_TOKEN_INFO *info)
{
	size_t count, read_only;
	sessions_count(library, &count, &read_only);
	*info = (CK_TOKEN_INFO){
		.flags = (CK_FLAGS)slot->token_flags | CKF_DUAL_CRYPTO_OPERATIONS,
		.ulMaxSessionCount = CK_EFFECTIVELY_INFINITE,
		.ulSessionCount = count,
		.ulMaxRwSessionCount = CK_EFFECTIVELY_INFINITE,
		.ulRwSessionCount = count - read_only,
		.ulMaxPinLen = (CK_ULONG)slot->pin_size_max,
		.ulMinPinLen = (CK_ULONG)slot->pin_size_min,
		.ulTotalPublicMemory = CK_UNAVAILABLE_INFORMATION,
		.ulFreePublicMemory = CK_UNAVAILABLE_INFORMATION,
		.firmwareVersion = { 0, 1 },
	};
	fill_quota(slot, info);
	PAD(info->label, slot->label);
	PAD(info->manufacturerID, *slot->manufacturer ? slot->manufacturer : "Craton");
	PAD(info->model, *slot->model ? slot->model : "Craton HA");
	PAD(info->serialNumber, slot->serial);
	memset(info->utcTime, ' ', sizeof info->utcTime);
}

CK_RV C_GetTokenInfo(CK_SLOT_ID slot, CK_TOKEN_INFO_PTR info)
{
	struct library *library;
	Craton__Reply *reply;
	CK_RV rv = slot_enter(slot, info, &library);
	if (rv != CKR_OK)
		return rv;
	rv = request_slot_info(library, false, false, &reply);
	if (rv == CKR_OK)
		fill_token_info(library, reply->slot_info, info);
	reply_free(reply);
	return slot_leave(rv);
}

CK_RV C_GetMechanismList(CK_SLOT_ID slot, CK_MECHANISM_TYPE_PTR list, CK_ULONG_PTR count)
{
	struct library *library;
	CK_MECHANISM_TYPE *types = NULL;
	CK_ULONG type_count = 0;
	CK_RV rv = slot_enter(slot, count, &library);
	if (rv != CKR_OK)
		return rv;
	rv = offer_types(library, &types, &type_count);
	if (rv == CKR_OK)
		rv = copy_output(types, type_count, sizeof *types, list, count);
	free(types);
	return slot_leave(rv);
}

CK_RV C_GetMechanismInfo(CK_SLOT_ID slot, CK_MECHANISM_TYPE type, CK_MECHANISM_INFO_PTR info)
{
	struct library *library;
	struct offered offered;
	CK_RV rv = slot_enter(slot, info, &library);
	if (rv != CKR_OK)
		return rv;
	rv = offer_find(library, type, &offered);
	if (rv == CKR_OK)
		*info = offered.info;
	return slot_leave(rv);
}

/* ---- sessions (5.6) */

CK_RV C_OpenSession(CK_SLOT_ID slot, CK_FLAGS flags, void *application, CK_NOTIFY notify,
                    CK_SESSION_HANDLE_PTR session)
{
	struct library *library;
	CK_RV rv = slot_enter(slot, session, &library);
	(void)application;
	(void)notify; /* the library sends no notifications */
	if (rv != CKR_OK)
		return rv;
	if (!(flags & CKF_SERIAL_SESSION))
		return slot_leave(CKR_SESSION_PARALLEL_NOT_SUPPORTED);
	return slot_leave(session_open(library, flags & CKF_RW_SESSION, session));
}

CK_RV C_CloseAllSessions(CK_SLOT_ID slot)
{
	struct library *library;
	CK_RV rv = slot_enter(slot, "", &library);
	if (rv != CKR_OK)
		return rv;
	sessions_close_all(library);
	return slot_leave(CKR_OK);
}

/* ---- slot events: the last available member is lost, or a member has recovered. */

#define PROBE_INTERVAL_MS 1000 /* between probes while C_WaitForSlotEvent waits */

/* "If … more than one event …, the events are reported one at a time": here all changes since the
 * last report are one event, and only one of several waiting threads reports it. Nothing is
 * reported before the slot's label has been resolved to its id. */
static bool take_event(struct library *library, CK_SLOT_ID *slot)
{
	uint64_t now = group_changes(library->group), seen = atomic_load(&library->changes_seen);
	*slot = atomic_load(&library->slot);
	return now != seen && *slot &&
	       atomic_compare_exchange_strong(&library->changes_seen, &seen, now);
}

/* The loss of a member shows only when a request is sent to it. */
static void probe_member(struct library *library)
{
	Craton__Reply *reply;
	request_slot_info(library, false, true, &reply);
	reply_free(reply);
}

/* Waits for a change, and probes a member if none came in time. While the slot's id is unknown,
 * earlier changes cannot be reported and only a new one ends the wait; the probe is then sent in
 * any case, because it also looks up the id. */
static void wait_or_probe(struct library *library)
{
	bool has_slot = atomic_load(&library->slot) != 0;
	uint64_t known = has_slot ? atomic_load(&library->changes_seen)
	                          : group_changes(library->group);
	group_wait_for_change(library->group, known, deadline_in(PROBE_INTERVAL_MS));
	bool is_changed = group_changes(library->group) != known;
	if (!group_is_stopping(library->group) && !(has_slot && is_changed))
		probe_member(library);
}

/* "If C_Finalize is called while a thread blocks …, the C_WaitForSlotEvent call returns with
 * CKR_CRYPTOKI_NOT_INITIALIZED." The caller is outside the gate afterwards. */
static CK_RV wait_for_event(struct library *library, CK_SLOT_ID *slot)
{
	bool is_over = false;
	while (!take_event(library, slot) && !(is_over = group_is_stopping(library->group))) {
		gate_unlock_mutex();
		wait_or_probe(library);
		CK_RV rv = gate_lock_mutex();
		if (rv != CKR_OK)
			return rv;
	}
	gate_leave();
	return is_over ? CKR_CRYPTOKI_NOT_INITIALIZED : CKR_OK;
}

CK_RV C_WaitForSlotEvent(CK_FLAGS flags, CK_SLOT_ID_PTR slot, void *reserved)
{
	struct library *library;
	CK_RV rv = gate_enter(&library);
	if (rv != CKR_OK)
		return rv;
	if (slot && !reserved && !(flags & CKF_DONT_BLOCK))
		return wait_for_event(library, slot);
	if (!slot || reserved)
		rv = CKR_ARGUMENTS_BAD;
	else
		rv = take_event(library, slot) ? CKR_OK : CKR_NO_EVENT;
	gate_leave();
	return rv;
}
