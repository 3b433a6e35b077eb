/* The service's login, its view of the cluster, and the meaning of the library's return codes. */
#include "common/base/clock.h"
#include "common/wire/client_config.h"
#include "common/base/log/log.h"
#include "common/base/secret_text.h"
#include "common/pki/refused_pin.h"
#include "tools/kmip/service/service_private.h"
#include "tools/loader/loader.h"
#include "common/cryptoki/cryptoki3.h"
#include <stdlib.h>
#include <unistd.h>

#define PIN_SIZE_MAX 4096   /* bytes */
#define LOGIN_PAUSE_MS 5000 /* while the PIN is locked; each try leaves an audit record */

static struct complaint explain_code(CK_RV rv)
{
	struct complaint words = { "" };
	key_explain(rv, &words, "slot");
	return words;
}

/* ---- sessions and the login */

static CK_RV open_keeper(struct service *service)
{
	CK_FUNCTION_LIST *p11 = service->settings->p11;
	CK_SLOT_ID slots[CLIENT_SLOTS_MAX] = { 0 };
	CK_SESSION_HANDLE keeper = CK_INVALID_HANDLE;
	CK_ULONG count = CLIENT_SLOTS_MAX, none = CK_INVALID_HANDLE;
	CK_RV rv = p11->C_GetSlotList(CK_FALSE, slots, &count);
	CK_SLOT_ID slot_id = slots[0]; /* the slot of craton.conf itself */
	if (rv == CKR_OK)
		rv = count ? p11->C_OpenSession(slot_id, CKF_SERIAL_SESSION, NULL, NULL, &keeper)
		           : CKR_TOKEN_NOT_PRESENT;
	if (rv != CKR_OK)
		return rv;
	atomic_store(&service->slot_id, slot_id);
	if (!atomic_compare_exchange_strong(&service->keeper, &none, keeper))
		p11->C_CloseSession(keeper);
	return CKR_OK;
}

static CK_RV open_session(struct service_session *session)
{
	struct service *service = session->service;
	if (session->slot.session != CK_INVALID_HANDLE)
		return CKR_OK;
	CK_RV rv = atomic_load(&service->keeper) == CK_INVALID_HANDLE ? open_keeper(service)
	                                                              : CKR_OK;
	if (rv != CKR_OK)
		return rv;
	return session->slot.p11->C_OpenSession(atomic_load(&service->slot_id),
	                                        CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL,
	                                        &session->slot.session);
}

static bool is_logged_in(const struct key_slot *slot)
{
	CK_SESSION_INFO info;
	return slot->p11->C_GetSessionInfo(slot->session, &info) == CKR_OK &&
	       info.state == CKS_RW_USER_FUNCTIONS;
}

/* Returns an empty path if refusals are not recorded. */
static struct path locate_refusal(struct service *service, CK_ULONG generation,
                                  const struct secret *pin)
{
	const char *folder = service->settings->refusals_folder;
	CK_ULONG slot[] = { atomic_load(&service->slot_id), generation };
	if (!folder)
		return (struct path){ "" };
	return refused_pin_locate(folder, &(struct bytes){ slot, sizeof slot }, 1, pin);
}

/* A PIN that the slot has refused is tried again only after the slot's PINs have changed. `refusal`
 * is filled if the PIN was refused to an earlier process. */
static CK_RV send_pin(struct service *service, const struct key_slot *slot,
                      const struct secret *pin, struct complaint *refusal)
{
	const struct secret *wrong = service->wrong_pin;
	CK_ULONG generation = 0;
	CK_RV rv = slot->craton->get_pin_generation(slot->session, &generation);
	if (rv != CKR_OK)
		return rv;
	if (wrong && generation == service->pin_generation &&
	    secret_equal(wrong->data, wrong->size, pin->data, pin->size))
		return CKR_PIN_INCORRECT;

	struct path record = locate_refusal(service, generation, pin);
	if (!atomic_load(&service->login_count) &&
	    refused_pin_check(&record, pin, refusal) != ERR_OK)
		return CKR_PIN_INCORRECT;

	if (!deadline_passed(service->next_login_ms))
		return CKR_PIN_LOCKED;
	atomic_fetch_add(&service->login_count, 1);
	rv = slot->p11->C_Login(slot->session, CKU_USER, pin->data, pin->size);
	if (rv == CKR_OK && *record.text)
		unlink(record.text); /* It may be that of a wrong PIN with the same byte. */
	if (rv == CKR_PIN_LOCKED)
		service->next_login_ms = deadline_in(LOGIN_PAUSE_MS);
	if (rv != CKR_PIN_INCORRECT && rv != CKR_PIN_LEN_RANGE)
		return rv == CKR_USER_ALREADY_LOGGED_IN ? CKR_OK : rv;

	if (*record.text)
		refused_pin_save(&record);
	secret_destroy(service->wrong_pin);
	service->wrong_pin = secret_copy(pin);
	service->pin_generation = generation;
	return CKR_PIN_INCORRECT;
}

/* ERR_CONFIG if the PIN is missing or wrong, otherwise ERR_CLOSED. */
static enum err log_in(struct service_session *session, struct complaint *complaint)
{
	struct secret *pin = NULL;
	if (secret_text_load(session->service->settings->pin_file, "CRATON_PIN", "pin", 1,
	                     PIN_SIZE_MAX, &pin, complaint) != ERR_OK)
		return ERR_CONFIG;

	struct complaint refusal = { "" };
	CK_RV rv = open_session(session);
	if (rv == CKR_OK)
		rv = send_pin(session->service, &session->slot, pin, &refusal);

	enum err err = ERR_OK;
	if (*refusal.text)
		err = complain(complaint, ERR_CONFIG, "%s", refusal.text);
	else if (rv == CKR_PIN_INCORRECT)
		err = complain(complaint, ERR_CONFIG,
		               "the PIN is wrong%s; give the slot's user PIN",
		               secret_name_origin(pin).text);
	else if (rv != CKR_OK)
		err = complain(complaint, ERR_CLOSED, "%s", explain_code(rv).text);
	secret_destroy(pin);
	return err;
}

static void report_login_failure(struct service *service, const struct complaint *complaint)
{
	unsigned untold = 0;
	if (seldom_may_tell(&service->login_lines, &untold))
		log_warn("kmip", "slot login failed reason=\"%s\"", complaint->text);
}

/* One thread logs in for all. */
static void restore_login(struct service_session *session)
{
	struct complaint complaint;
	if (atomic_exchange(&session->service->is_logging_in, true))
		return;
	if (log_in(session, &complaint) != ERR_OK)
		report_login_failure(session->service, &complaint);
	atomic_store(&session->service->is_logging_in, false);
}

struct service_session *service_session_create(struct service *service, struct service_peer peer)
{
	struct service_session *session = malloc(sizeof *session);
	if (session)
		*session = (struct service_session){ .service = service,
			                             .peer = peer,
			                             .slot = { service->settings->p11,
			                                       service->settings->craton,
			                                       CK_INVALID_HANDLE } };
	return session;
}

void service_session_set_client(struct service_session *session,
                                const struct service_client *client)
{
	session->client = *client;
}

void service_session_destroy(struct service_session *session)
{
	if (!session)
		return;
	if (session->slot.session != CK_INVALID_HANDLE)
		session->slot.p11->C_CloseSession(session->slot.session);
	buf_finish(&session->located.ids);
	free(session);
}

enum err service_create(const struct service_settings *settings, struct service **out,
                        struct complaint *complaint)
{
	struct service *service = calloc(1, sizeof *service);
	struct service_session *session = NULL;
	struct complaint why = { "out of memory" };
	if (service) {
		service->settings = settings;
		session = service_session_create(service, (struct service_peer){ .wait = NULL });
	}
	enum err err = session ? log_in(session, &why) : ERR_NO_MEMORY;
	service_session_destroy(session);
	if (err == ERR_CLOSED)
		report_login_failure(service, &why);
	if (err == ERR_OK || err == ERR_CLOSED) {
		*out = service;
		return ERR_OK;
	}
	service_destroy(service);
	return complain(complaint, err, "%s", why.text);
}

void service_destroy(struct service *service)
{
	if (!service)
		return;
	if (atomic_load(&service->keeper) != CK_INVALID_HANDLE)
		service->settings->p11->C_CloseSession(atomic_load(&service->keeper));
	secret_destroy(service->wrong_pin);
	free(service);
}

/* ---- attempts */

enum reason slot_check_read(struct batch_item *call, CK_RV rv)
{
	unsigned untold = 0;
	if (rv == CKR_OK)
		return REASON_NONE;
	if (rv != CKR_USER_NOT_LOGGED_IN &&
	    seldom_may_tell(&call->session->service->wait_lines, &untold))
		log_warn("kmip", "request waits for the cluster reason=\"%s\"",
		         explain_code(rv).text);
	return REASON_RETRY;
}

enum reason slot_synchronize(struct batch_item *call)
{
	CK_RV rv = key_slot_synchronize(&call->session->slot, false);
	call->needs_current = true;
	call->is_current = rv == CKR_OK;
	return rv == CKR_CRATON_NOT_CURRENT ? REASON_NONE : slot_check_read(call, rv);
}

enum reason slot_begin(struct batch_item *call)
{
	struct service_session *session = call->session;
	enum reason reason = slot_check_read(call, open_session(session));
	if (reason)
		return reason;
	if (!is_logged_in(&session->slot))
		restore_login(session);
	call->login_count = atomic_load(&session->service->login_count);
	if (!is_logged_in(&session->slot))
		return REASON_RETRY;
	reason = call->needs_current ? slot_synchronize(call) : REASON_NONE;
	call->now_s = clock_wall_ms() / 1000;
	return reason;
}

enum reason slot_require_current(struct batch_item *call)
{
	bool has_tried = call->needs_current;
	call->needs_current = true;
	return has_tried ? slot_check_read(call, call->is_current ? CKR_OK : CKR_CRATON_NOT_CURRENT)
	                 : REASON_RETRY;
}

enum reason slot_require_complete(struct batch_item *call)
{
	bool has_lasted = is_logged_in(&call->session->slot) &&
	                  atomic_load(&call->session->service->login_count) == call->login_count;
	return has_lasted ? slot_require_current(call) : REASON_RETRY;
}

enum reason slot_check_result(struct batch_item *call, CK_RV rv)
{
	switch (rv) {
	case CKR_OK:
	case CKR_DEVICE_ERROR:
	case CKR_DEVICE_REMOVED:
	case CKR_TOKEN_NOT_PRESENT:
	case CKR_SLOT_ID_INVALID:
	case CKR_FUNCTION_FAILED:
	case CKR_HOST_MEMORY:
	case CKR_CRYPTOKI_NOT_INITIALIZED:
		return slot_check_read(call, rv);
	case CKR_USER_NOT_LOGGED_IN:
	case CKR_OBJECT_HANDLE_INVALID:
	case CKR_KEY_HANDLE_INVALID:
		return REASON_RETRY;
	case CKR_ATTRIBUTE_TYPE_INVALID:
		return call_fail(call, REASON_GENERAL_FAILURE,
		                 "the cluster cannot store KMIP objects yet; upgrade all nodes, "
		                 "and run `craton cluster upgrade`");
	case CKR_DEVICE_MEMORY:
		return call_fail(
			call, REASON_GENERAL_FAILURE,
			"the slot's quota, a node's disk or a token is full; see `craton status`");
	case CKR_SESSION_READ_ONLY:
	case CKR_ACTION_PROHIBITED:
	case CKR_KEY_FUNCTION_NOT_PERMITTED:
		return call_fail(
			call, REASON_PERMISSION_DENIED,
			"the object, or this server's rights in the slot, do not allow that");
	case CKR_MECHANISM_INVALID:
	case CKR_MECHANISM_PARAM_INVALID:
	case CKR_KEY_SIZE_RANGE:
	case CKR_ATTRIBUTE_VALUE_INVALID:
		return call_fail(
			call, REASON_FEATURE_NOT_SUPPORTED,
			"the cluster's tokens do not support this algorithm with these parameters");
	case CKR_ENCRYPTED_DATA_INVALID:
	case CKR_AEAD_DECRYPT_FAILED:
		return call_fail(call, REASON_CRYPTOGRAPHIC_FAILURE,
		                 "the data was changed, or encrypted with another key");
	case CKR_DATA_LEN_RANGE:
	case CKR_ENCRYPTED_DATA_LEN_RANGE:
		return call_fail(call, REASON_CRYPTOGRAPHIC_FAILURE,
		                 "the length of the data does not fit the mode");
	default:
		if (seldom_may_tell(&call->session->service->refusal_lines, &(unsigned){ 0 }))
			log_warn("kmip", "request refused by the slot reason=\"%s\"",
			         explain_code(rv).text);
		return call_fail(
			call, REASON_GENERAL_FAILURE,
			"the slot has refused the request; the server's log has the reason");
	}
}
