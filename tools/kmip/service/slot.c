/* The service's sessions and login, and its view of the cluster. */
#include "common/base/clock.h"
#include "common/base/log/log.h"
#include "common/base/pin/pin_input.h"
#include "common/token/choice.h"
#include "common/token/login.h"
#include "tools/kmip/service/memory.h"
#include <stdlib.h>

#define LOGIN_PAUSE_MS 5000 /* while the PIN is locked; each try leaves an audit record */

/* The time that an operator has to correct the PIN file after the slot has refused its PIN. */
#define PIN_FILE_WAIT_MS 60000

/* ---- sessions and the login */

static CK_RV open_keeper(struct service *service)
{
	CK_FUNCTION_LIST *p11 = service->settings->p11;
	CK_SESSION_HANDLE keeper = CK_INVALID_HANDLE, none = CK_INVALID_HANDLE;
	CK_SLOT_ID slot_id = 0;
	CK_RV rv = token_find_slot_at(p11, 0, &slot_id);
	if (rv == CKR_SLOT_ID_INVALID)
		return CKR_TOKEN_NOT_PRESENT;
	if (rv == CKR_OK)
		rv = token_open_session(p11, slot_id, TOKEN_READ_ONLY, &keeper);
	if (rv != CKR_OK)
		return rv;
	atomic_store(&service->slot_id, slot_id);
	if (!atomic_compare_exchange_strong(&service->keeper, &none, keeper))
		p11->C_CloseSession(keeper);
	return CKR_OK;
}

static bool is_session_closed(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE handle)
{
	CK_SESSION_INFO info;
	return handle == CK_INVALID_HANDLE || p11->C_GetSessionInfo(handle, &info) != CKR_OK;
}

/* With [recovery] mode = basic, the library closes all sessions in an outage. */
static CK_RV open_session(struct service_session *session)
{
	struct service *service = session->service;
	if (!is_session_closed(session->slot.p11, session->slot.session))
		return CKR_OK;

	session->slot.session = CK_INVALID_HANDLE;
	CK_ULONG keeper = atomic_load(&service->keeper);
	if (is_session_closed(session->slot.p11, keeper))
		atomic_compare_exchange_strong(&service->keeper, &keeper, CK_INVALID_HANDLE);

	CK_RV rv = atomic_load(&service->keeper) == CK_INVALID_HANDLE ? open_keeper(service)
	                                                              : CKR_OK;
	if (rv != CKR_OK)
		return rv;
	return token_open_session(session->slot.p11, atomic_load(&service->slot_id),
	                          TOKEN_READ_WRITE, &session->slot.session);
}

static bool is_logged_in(const struct key_slot *slot)
{
	CK_SESSION_INFO info;
	return slot->session != CK_INVALID_HANDLE &&
	       slot->p11->C_GetSessionInfo(slot->session, &info) == CKR_OK &&
	       info.state == CKS_RW_USER_FUNCTIONS;
}

/* A PIN that the slot has refused is tried again only after the slot's PINs have changed. `refusal`
 * is filled if the PIN is held back, or its refusal cannot be recorded. */
static CK_RV send_pin(struct service *service, const struct key_slot *slot,
                      const struct secret *pin, struct complaint *refusal)
{
	CK_ULONG generation = 0;
	CK_RV rv = slot->craton->get_pin_generation(slot->session, &generation);
	if (rv != CKR_OK)
		return rv;
	if (!deadline_passed(service->next_login_ms))
		return CKR_PIN_LOCKED;

	const CK_ULONG token[] = { atomic_load(&service->slot_id), generation };
	struct pin_guard guard = {
		.folder = service->settings->refusals_folder,
		.token = &(struct bytes){ token, sizeof token },
		.token_count = 1,
		.memory = &service->wrong_pin,
	};
	struct token_login login = {
		.p11 = slot->p11,
		.session = slot->session,
		.user = CKU_USER,
		.pin = pin,
		.guard = &guard,
	};
	atomic_fetch_add(&service->login_count, 1);
	(void)token_log_in(&login, refusal); /* the verdict is in login.rv */

	if (login.rv == CKR_PIN_LOCKED)
		service->next_login_ms = deadline_in(LOGIN_PAUSE_MS);
	if (login.outcome == PIN_OUTCOME_REFUSED)
		service->pin_file_deadline = deadline_in(PIN_FILE_WAIT_MS);
	return login.rv;
}

/* Returns ERR_NOT_FOUND if the PIN is missing, ERR_CONFIG if it is wrong, ERR_BUSY if it is locked,
 * and ERR_REFUSED if the slot has none. Any other failure gives ERR_CLOSED. */
static enum err log_in(struct service_session *session, struct complaint *complaint)
{
	struct secret *pin = NULL;
	struct pin_input input = { .file = session->service->settings->pin_file,
		                   .variable = "CRATON_PIN",
		                   .credential = "pin" };
	if (pin_input_read(&input, &pin, complaint) != ERR_OK)
		return ERR_NOT_FOUND;

	struct complaint refusal = { "" };
	CK_RV rv = open_session(session);
	if (rv == CKR_OK)
		rv = send_pin(session->service, &session->slot, pin, &refusal);

	enum err err = ERR_OK;
	if (*refusal.text)
		err = complain(complaint, ERR_CONFIG, "%s", refusal.text);
	else if (token_is_wrong_pin(rv))
		err = complain(complaint, ERR_CONFIG,
		               "the PIN is wrong%s; give the slot's user PIN",
		               secret_name_origin(pin).text);
	else if (rv == CKR_PIN_LOCKED)
		err = complain(complaint, ERR_BUSY, "%s", slot_explain_code(rv).text);
	else if (rv == CKR_USER_PIN_NOT_INITIALIZED)
		err = complain(complaint, ERR_REFUSED, "%s", slot_explain_code(rv).text);
	else if (rv != CKR_OK)
		err = complain(complaint, ERR_CLOSED, "%s", slot_explain_code(rv).text);

	if (err == ERR_CLOSED)
		watchdog_note_result(session, rv);
	secret_destroy(pin);
	return err;
}

static void report_login_failure(struct service *service, const struct complaint *complaint)
{
	unsigned untold = 0;
	if (seldom_may_tell(&service->login_lines, &untold))
		log_warn("kmip", "slot login failed reason=\"%s\"", complaint->text);
}

/* A member that is out of date may refuse the right PIN. So the refusal counts only if it is
 * repeated with a current view. send_pin does not send a refused PIN again for that. */
static enum err confirm_refusal(struct service_session *session, struct complaint *complaint)
{
	CK_RV rv = key_slot_synchronize(&session->slot, false);
	if (rv == CKR_OK)
		return log_in(session, complaint);

	report_login_failure(session->service, complaint);
	watchdog_note_result(session, rv);
	return ERR_CLOSED;
}

/* Returns true if a client's request waits for a new PIN after the failed login `err`. The file may
 * be missing or empty while it is replaced. A PIN from another source cannot change. */
static bool may_await_pin_file(const struct service_session *session, enum err err)
{
	const struct service *service = session->service;
	if (err != ERR_CONFIG && err != ERR_NOT_FOUND)
		return false;

	return session->hang_up && service->settings->pin_file &&
	       !deadline_passed(service->pin_file_deadline);
}

/* One thread logs in for all. */
static void restore_login(struct service_session *session)
{
	struct complaint complaint;
	if (atomic_exchange(&session->service->is_logging_in, true))
		return;

	enum err err = log_in(session, &complaint);
	if (err == ERR_CONFIG || err == ERR_REFUSED)
		err = confirm_refusal(session, &complaint);

	bool awaits_pin_file = may_await_pin_file(session, err);
	atomic_store(&session->service->is_logging_in, false);

	/* A lockout ends by itself. */
	if (err == ERR_BUSY || awaits_pin_file)
		report_login_failure(session->service, &complaint);
	else if (err != ERR_OK && err != ERR_CLOSED)
		watchdog_abandon(session, &complaint);
}

struct service_session *service_session_create(struct service *service, struct service_peer peer)
{
	const struct service_settings *settings = service->settings;
	struct service_session *session = calloc(1, sizeof *session);
	if (!session)
		return NULL;

	session->service = service;
	session->peer = peer;
	session->slot = (struct key_slot){ settings->p11, settings->craton, CK_INVALID_HANDLE };
	watchdog_add_session(session);
	return session;
}

void service_session_set_connection(struct service_session *session, uint64_t certificate,
                                    service_hang_up *hang_up)
{
	session->share.client = certificate;
	session->hang_up = hang_up;
}

void service_session_set_client(struct service_session *session,
                                const struct service_client *client)
{
	session->client = *client;
}

CK_RV service_session_list_destroyed(struct service_session *session,
                                     void (*visit)(void *context, const CK_BYTE *hash),
                                     void *context)
{
	CK_RV rv = open_session(session);
	if (rv != CKR_OK)
		return rv;

	if (!is_logged_in(&session->slot))
		restore_login(session);
	return key_slot_list_destroyed(&session->slot, visit, context);
}

void service_session_destroy(struct service_session *session)
{
	if (!session)
		return;
	if (session->slot.session != CK_INVALID_HANDLE)
		session->slot.p11->C_CloseSession(session->slot.session);

	watchdog_remove_session(session);
	memory_release_all(session);
	free(session);
}

/* Returns true, and fills `cause`, if the cluster refuses this server. */
static bool detect_refusal(const struct service_settings *settings, struct complaint *cause)
{
	if (!settings->diagnose)
		return false;

	struct service_diagnosis diagnosis = settings->diagnose();
	if (diagnosis.state == SERVICE_CLUSTER_REFUSES)
		*cause = diagnosis.cause;
	return diagnosis.state == SERVICE_CLUSTER_REFUSES;
}

static enum err make_first_login(struct service *service, struct complaint *complaint)
{
	const struct service_settings *settings = service->settings;
	if (settings->waits_for_members && detect_refusal(settings, complaint))
		return ERR_REFUSED;

	struct service_session *session =
		service_session_create(service, (struct service_peer){ .wait = NULL });
	if (!session)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	enum err err = log_in(session, complaint);
	service_session_destroy(session);

	if (err == ERR_BUSY || (err == ERR_CLOSED && detect_refusal(settings, complaint)))
		return ERR_REFUSED;
	return err == ERR_NOT_FOUND ? ERR_CONFIG : err;
}

enum err service_create(const struct service_settings *settings, struct service **out,
                        struct complaint *complaint)
{
	struct service *service = calloc(1, sizeof *service);
	if (!service)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	service->settings = settings;
	pthread_mutex_init(&service->watchdog.lock, NULL);
	kmip_handles_init(&service->handles);
	memory_init_pools(service);

	struct complaint why;
	enum err err = make_first_login(service, &why);
	if (err == ERR_CLOSED || (err == ERR_REFUSED && settings->outlasts_refusals)) {
		report_login_failure(service, &why);
		err = ERR_OK;
	}
	if (err == ERR_OK && !watchdog_start(service))
		err = complain(&why, ERR_NO_MEMORY, "no thread can be started");
	if (err != ERR_OK) {
		service_destroy(service);
		return complain(complaint, err, "%s", why.text);
	}

	*out = service;
	return ERR_OK;
}

void service_destroy(struct service *service)
{
	if (!service)
		return;

	watchdog_stop(service);
	if (atomic_load(&service->keeper) != CK_INVALID_HANDLE)
		service->settings->p11->C_CloseSession(atomic_load(&service->keeper));
	secret_destroy(service->wrong_pin.pin);
	free(service);
}

/* ---- attempts */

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
	if (!is_logged_in(&session->slot)) {
		if (slot_check_read(call, open_session(session)))
			return REASON_RETRY;
		if (!is_logged_in(&session->slot))
			restore_login(session);
	}

	call->login_count = atomic_load(&session->service->login_count);
	if (!is_logged_in(&session->slot))
		return REASON_RETRY;

	enum reason reason = call->needs_current ? slot_synchronize(call) : REASON_NONE;
	call->now_s = clock_wall_ms() / 1000;

	/* The library may return long after the connection was closed. No change must follow. */
	return service_session_get_refusal(session) ? REASON_RETRY : reason;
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
