#include "pkcs11/session/presence.h"
#include "common/base/log/report.h"
#include "ha/timing/host_load.h"
#include "pkcs11/session/request.h"
#include "pkcs11/session/slot_set.h"

/* A failed probe is remembered for this multiple of the time that it took. */
#define BACKOFF_FACTOR 5

/* A probe outlasts its connection attempts by this time, so that silent members count as lost. */
#define PROBE_MARGIN_MS 250

/* With a `most_ms` of 0, only the settings limit the time. */
static CK_RV request_within(struct library *library, int64_t most_ms, bool is_look,
                            Craton__Reply **reply)
{
	struct request request = REQUEST_INIT;
	Craton__SlotInfoRequest body = CRATON__SLOT_INFO_REQUEST__INIT;

	body.wants_slot_flags = !atomic_load(&library->slot_flags);
	request.message.body_case = CRATON__REQUEST__BODY_SLOT_INFO;
	request.message.slot_info = &body;
	request.is_look = is_look;
	request.most_ms = most_ms;

	CK_RV rv = request_send(library, &request, CRATON__REPLY__BODY_SLOT_INFO, reply);
	if (rv == CKR_OK && body.wants_slot_flags) {
		CK_FLAGS hardware = (CK_FLAGS)(*reply)->slot_info->slot_flags & CKF_HW_SLOT;
		atomic_store(&library->slot_flags, CKF_TOKEN_PRESENT | hardware);
	}
	return rv;
}

/* Programs pass over a token that is absent, but some give up at any other error. So a cluster that
 * replies but does not serve this client counts as absent too. */
static CK_RV treat_failure_as_absence(CK_RV rv)
{
	if (rv == CKR_DEVICE_ERROR || rv == CKR_FUNCTION_FAILED || rv == CKR_FUNCTION_REJECTED)
		return CKR_DEVICE_REMOVED;
	return rv;
}

/* A recovery ends the backoff. group_changes counts both the start and the end of each outage. */
static bool is_known_absent(struct library *library)
{
	return clock_ms() < atomic_load(&library->presence.absent_until_ms) &&
	       group_changes(library->group) / 2 == atomic_load(&library->presence.recoveries);
}

/* Returns the longest time that a connection may take at present. */
static int64_t choose_connect_ms(const struct library *library)
{
	int64_t connect_ms = library->config.connect_ms;
	return host_load_is_excessive() ? HOST_LOAD_PATIENCE * connect_ms : connect_ms;
}

CK_RV presence_probe(struct library *library, Craton__Reply **reply)
{
	if (library->slots->count == 1)
		return request_within(library, library->config.connect_ms, true, reply);

	*reply = NULL;
	if (is_known_absent(library))
		return CKR_DEVICE_REMOVED;

	int64_t begun_ms = clock_ms();
	uint64_t recoveries = group_changes(library->group) / 2;
	int64_t most_ms = choose_connect_ms(library) + PROBE_MARGIN_MS;
	CK_RV rv = treat_failure_as_absence(request_within(library, most_ms, true, reply));
	if (rv == CKR_DEVICE_REMOVED) {
		/* Any time beyond the limit was a pause of this process. */
		int64_t took_ms = clock_ms() - begun_ms;
		int64_t backoff_ms = BACKOFF_FACTOR * (took_ms < most_ms ? took_ms : most_ms);
		atomic_store(&library->presence.recoveries, recoveries);
		atomic_store(&library->presence.absent_until_ms, deadline_in(backoff_ms));
	}
	return rv;
}

/* ---- waiting while all clusters are down */

/* Returns true if one of the other slots is available. */
static bool probe_other_slots(const struct library *library)
{
	const struct slot_set *slots = library->slots;
	for (size_t i = 0; i < slots->count; i++) {
		Craton__Reply *reply;
		if (i != library->index && presence_probe(slots->list[i], &reply) == CKR_OK) {
			reply_free(reply);
			return true;
		}
	}
	return false;
}

/* Returns true if the slot should wait for another round, which it does while all others are down.
 * When such an outage ends, each slot gets one last round, because the slots of one cluster
 * reconnect at slightly different times. */
static bool claim_round(struct library *library)
{
	if (probe_other_slots(library))
		return atomic_exchange(&library->presence.has_extra_round, false);

	for (size_t i = 0; i < library->slots->count; i++)
		atomic_store(&library->slots->list[i]->presence.has_extra_round, true);
	return true;
}

/* Waits in rounds, each long enough for the recovery thread to reach a member that is back. A
 * request that ends before its round is final: it has a reply, or [recovery] wait is over. */
static CK_RV wait_while_all_absent(struct library *library, Craton__Reply **reply)
{
	const struct client_config *config = &library->config;
	int64_t round_ms = config->connect_ms + 2 * config->recovery_interval_ms;
	deadline_ms until = deadline_in(config->recovery_wait_ms);

	CK_RV rv = CKR_DEVICE_REMOVED;
	while (rv == CKR_DEVICE_REMOVED && !deadline_passed(until) && claim_round(library)) {
		deadline_ms round_end = deadline_in(round_ms);
		rv = treat_failure_as_absence(request_within(library, round_ms, false, reply));
		if (!deadline_passed(round_end))
			break;
	}
	return rv;
}

/* ---- descriptions */

CK_RV presence_describe_token(struct library *library, Craton__Reply **reply)
{
	if (library->slots->count == 1)
		return request_slot_info(library, false, false, reply);
	if (library->config.is_required)
		return request_within(library, 0, false, reply);

	CK_RV rv = presence_probe(library, reply);
	if (rv == CKR_DEVICE_REMOVED)
		rv = wait_while_all_absent(library, reply);
	atomic_store(&library->presence.has_extra_round, false);

	if (rv == CKR_DEVICE_REMOVED)
		report_line(LOG_ERROR_LINE, "pkcs11", NULL,
		            "slot not available slot=%lu file=%s do=\"run craton doctor\"",
		            library->listed_id, library->config.file);
	return rv;
}

/* The first slot always has a token, so that a program that takes the first token never sends its
 * PIN to another slot. A further slot is empty until its cluster has replied, because
 * pkcs11-provider gives up all slots if C_GetTokenInfo fails for the last one. Only a removable
 * slot may be empty, and that flag must never change (PKCS#11 2.40, 3.2). */
CK_FLAGS presence_describe_slot(struct library *library)
{
	Craton__Reply *reply = NULL;
	bool is_first = library->index == 0;
	if (!atomic_load(&library->slot_flags)) {
		if (is_first)
			presence_probe(library, &reply);
		else
			presence_describe_token(library, &reply);
	}
	reply_free(reply);

	CK_FLAGS flags = atomic_load(&library->slot_flags);
	if (is_first)
		flags |= CKF_TOKEN_PRESENT;
	if (!(flags & CKF_TOKEN_PRESENT))
		atomic_store(&library->presence.was_empty, true);

	if (library->config.is_removable || atomic_load(&library->presence.was_empty))
		flags |= CKF_REMOVABLE_DEVICE;
	return flags;
}
