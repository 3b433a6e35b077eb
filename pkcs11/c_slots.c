/* Slot and token management (PKCS#11 2.40, 5.5), except C_InitToken and PINs (c_login.c). */
#include "pkcs11/session/gate.h"
#include "common/wire/product.h"
#include "pkcs11/session/presence.h"
#include "pkcs11/session/text.h"
#include "pkcs11/session/request.h"
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A single slot that craton.conf names by its label has no id until a member has looked it up. The
 * list is empty if no slot or more than one has the label. */
static CK_RV list_slots(const struct slot_set *slots, CK_SLOT_ID_PTR list, CK_ULONG_PTR count)
{
	CK_SLOT_ID ids[CLIENT_SLOTS_MAX];
	for (size_t i = 0; i < slots->count; i++)
		ids[i] = slot_set_get_id(slots->list[i]);

	CK_RV rv = CKR_OK;
	if (slots->count == 1)
		rv = library_slot(slots->list[0], NULL, &ids[0]);
	if (rv == CKR_DEVICE_REMOVED || rv == CKR_DEVICE_ERROR)
		return CKR_FUNCTION_FAILED;
	if (rv != CKR_OK && rv != CKR_SLOT_ID_INVALID)
		return rv;

	return copy_output(ids, rv == CKR_OK ? slots->count : 0, sizeof *ids, list, count);
}

/* A slot is listed even while no member is available. Otherwise a program that selects a
 * slot by its index, or takes the first token, would send its PIN to another slot. */
CK_RV C_GetSlotList(CK_BBOOL token_present, CK_SLOT_ID_PTR list, CK_ULONG_PTR count)
{
	const struct slot_set *slots;
	CK_RV rv = gate_enter(&slots);
	(void)token_present;
	if (rv != CKR_OK)
		return rv;

	rv = count ? list_slots(slots, list, count) : CKR_ARGUMENTS_BAD;
	gate_leave();
	return rv;
}

CK_RV C_GetSlotInfo(CK_SLOT_ID slot, CK_SLOT_INFO_PTR info)
{
	struct library *library;
	CK_RV rv = slot_enter(slot, info, &library);
	if (rv != CKR_OK)
		return rv;

	char description[128] = PRODUCT_SLOT;
	if (library->client_name)
		snprintf(description, sizeof description, PRODUCT_CLIENT_SLOT "%s",
		         library->client_name);

	*info = (CK_SLOT_INFO){ .flags = presence_describe_slot(library),
		                .firmwareVersion = { 0, 1 } };
	PAD(info->slotDescription, description);
	PAD(info->manufacturerID, PRODUCT_MANUFACTURER);
	return slot_leave(library, CKR_OK);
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
	PAD(info->manufacturerID, *slot->manufacturer ? slot->manufacturer : PRODUCT_MANUFACTURER);
	PAD(info->model, *slot->model ? slot->model : PRODUCT_NAME);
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
	rv = presence_describe_token(library, &reply);
	if (rv == CKR_OK)
		fill_token_info(library, reply->slot_info, info);
	reply_free(reply);
	return slot_leave(library, rv);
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
	return slot_leave(library, rv);
}

CK_RV C_GetMechanismInfo(CK_SLOT_ID slot, CK_MECHANISM_TYPE type, CK_MECHANISM_INFO_PTR info)
{
	struct library *library;
	struct offered offered;
	CK_RV rv = slot_enter(slot, info, &library);
	if (rv != CKR_OK)
		return rv;
	rv = offer_find(library, type, 0, &offered);
	if (rv == CKR_OK)
		*info = offered.info;
	return slot_leave(library, rv);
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
		return slot_leave(library, CKR_SESSION_PARALLEL_NOT_SUPPORTED);
	return slot_leave(library, session_open(library, flags & CKF_RW_SESSION, session));
}

CK_RV C_CloseAllSessions(CK_SLOT_ID slot)
{
	struct library *library;
	CK_RV rv = slot_enter(slot, "", &library);
	if (rv != CKR_OK)
		return rv;
	sessions_close_all(library);
	return slot_leave(library, CKR_OK);
}

/* ---- slot events: the last available member is lost, or a member has recovered. */

#define PROBE_INTERVAL_MS 1000 /* between probes while C_WaitForSlotEvent waits */
#define EVENT_POLL_MS 100      /* between checks for an event of any of several slots */

/* "If … more than one event …, the events are reported one at a time": here all changes since the
 * last report are one event, and only one of several waiting threads reports it. Nothing is
 * reported before the slot's label has been resolved to its id. */
static bool take_event(struct library *library, CK_SLOT_ID *slot)
{
	uint64_t now = group_changes(library->group), seen = atomic_load(&library->changes_seen);
	*slot = slot_set_get_id(library);
	return now != seen && *slot &&
	       atomic_compare_exchange_strong(&library->changes_seen, &seen, now);
}

static bool take_any_event(const struct slot_set *slots, CK_SLOT_ID *slot)
{
	for (size_t i = 0; i < slots->count; i++)
		if (take_event(slots->list[i], slot))
			return true;
	return false;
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

/* Probes the slot that has been due for the longest time, or waits briefly if none is due. A silent
 * cluster thus delays the events of the others by one probe at most. `probed_ms` holds the time of
 * each slot's last probe. */
static void wait_or_probe_next(const struct slot_set *slots, int64_t *probed_ms)
{
	size_t next = 0;
	for (size_t i = 1; i < slots->count; i++)
		if (probed_ms[i] < probed_ms[next])
			next = i;

	struct library *library = slots->list[next];
	if (!deadline_passed(probed_ms[next] + PROBE_INTERVAL_MS)) {
		group_wait_for_change(library->group, atomic_load(&library->changes_seen),
		                      deadline_in(EVENT_POLL_MS));
		return;
	}

	Craton__Reply *reply;
	presence_probe(library, &reply);
	reply_free(reply);
	probed_ms[next] = clock_ms();
}

/* "If C_Finalize is called while a thread blocks …, the C_WaitForSlotEvent call returns with
 * CKR_CRYPTOKI_NOT_INITIALIZED." The caller is outside the gate afterwards. Unlike other calls,
 * this one may never end, so its thread can be cancelled between two probes. */
static CK_RV wait_for_event(const struct slot_set *slots, CK_SLOT_ID *slot)
{
	struct library *first = slots->list[0];
	int64_t probed_ms[CLIENT_SLOTS_MAX] = { 0 };
	bool is_over = false;

	while (!take_any_event(slots, slot) && !(is_over = group_is_stopping(first->group))) {
		gate_unlock_mutex();
		if (slots->count == 1)
			wait_or_probe(first);
		else
			wait_or_probe_next(slots, probed_ms);

		CK_RV rv = gate_resume();
		if (rv != CKR_OK)
			return rv;
	}
	gate_leave();
	return is_over ? CKR_CRYPTOKI_NOT_INITIALIZED : CKR_OK;
}

CK_RV C_WaitForSlotEvent(CK_FLAGS flags, CK_SLOT_ID_PTR slot, void *reserved)
{
	const struct slot_set *slots;
	CK_RV rv = gate_enter(&slots);
	if (rv != CKR_OK)
		return rv;
	if (slot && !reserved && !(flags & CKF_DONT_BLOCK))
		return wait_for_event(slots, slot);
	if (!slot || reserved)
		rv = CKR_ARGUMENTS_BAD;
	else
		rv = take_any_event(slots, slot) ? CKR_OK : CKR_NO_EVENT;
	gate_leave();
	return rv;
}
