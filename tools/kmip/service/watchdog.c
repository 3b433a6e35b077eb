#include "common/base/log/log.h"
#include "common/base/routine.h"
#include "tools/kmip/service/service_private.h"
#include "tools/loader/loader.h"
#include <stdio.h>

/* An operation without an error counts as stalled after this time without progress. */
#define STALL_MS 1000

/* The pause between two diagnoses. During a refusal, each new request waits for the next one. */
#define PAUSE_MS 1000

/* ---- the decision */

static bool is_stalled(const struct operation_progress *progress, int64_t now_ms)
{
	if (!progress->advanced_ms || progress->advanced_ms > now_ms)
		return false;
	return progress->rv != CKR_OK || now_ms - progress->advanced_ms >= STALL_MS;
}

bool watchdog_judge(struct operation_progress *progress, const struct service_diagnosis *diagnosis,
                    int64_t now_ms)
{
	if (!is_stalled(progress, now_ms))
		return false;

	if (!progress->diagnosed_ms || progress->state != diagnosis->state) {
		progress->state = diagnosis->state;
		progress->diagnosed_ms = now_ms;
		progress->failure_count = 0;
	}

	int64_t due_ms = progress->diagnosed_ms + diagnosis->patience_ms;
	if (diagnosis->state == SERVICE_CLUSTER_IS_DOWN || now_ms < due_ms)
		return false;
	if (diagnosis->state == SERVICE_CLUSTER_REFUSES)
		return true;

	if (progress->rv == CKR_OK || progress->rv == CKR_CRATON_NOT_CURRENT)
		return progress->failure_count >= WATCHDOG_CONFLICTS_MAX;
	return progress->failure_count >= WATCHDOG_FAILURES_MAX;
}

/* Explains an operation that keeps failing although the cluster serves. */
static struct complaint explain_failure(const struct watchdog_entry *entry)
{
	struct complaint cause;
	CK_RV rv = entry->progress.rv;

	if (rv == CKR_DEVICE_REMOVED || rv == CKR_TOKEN_NOT_PRESENT)
		complaint_set(
			&cause,
			"the members serve, but not the cluster, slot or client with which "
			"this server began; if it was replaced on purpose, restart craton-kmip");
	else if (*entry->object)
		complaint_set(&cause,
		              "the cluster serves, but no member can read the object %s "
		              "(PKCS#11 code 0x%lx); see `craton status` and the nodes' logs",
		              entry->object, rv);
	else if (rv != CKR_OK)
		complaint_set(
			&cause,
			"the cluster serves, but the request keeps failing (PKCS#11 code 0x%lx); "
			"see `craton status` and the nodes' logs",
			rv);
	else
		complaint_set(&cause,
		              "the cluster serves, but keeps rejecting the change or the login; "
		              "see the earlier lines of this log, and the audit trail");
	return cause;
}

/* ---- the thread */

static void abandon_locked(struct service_session *session, const struct complaint *cause)
{
	struct watchdog_entry *entry = &session->watched;
	if (atomic_load(&entry->is_abandoned))
		return;

	entry->cause = *cause;
	entry->progress.advanced_ms = 0;
	atomic_store(&entry->is_abandoned, true);
	if (session->hang_up)
		session->hang_up(session->peer.context, cause->text);
}

/* Returns true if an operation stalls, and sets *rv to its last error. */
static bool find_stalled(struct kmip_watchdog *watchdog, int64_t now_ms, CK_RV *rv)
{
	bool is_found = false;
	pthread_mutex_lock(&watchdog->lock);
	for (struct service_session *session = watchdog->sessions; session && !is_found;
	     session = session->watched.next) {
		pthread_mutex_lock(&session->watched.lock);
		is_found = is_stalled(&session->watched.progress, now_ms);
		*rv = session->watched.progress.rv;
		pthread_mutex_unlock(&session->watched.lock);
	}
	pthread_mutex_unlock(&watchdog->lock);
	return is_found;
}

static void judge_session(struct service_session *session,
                          const struct service_diagnosis *diagnosis, int64_t now_ms)
{
	struct watchdog_entry *entry = &session->watched;
	pthread_mutex_lock(&entry->lock);
	if (watchdog_judge(&entry->progress, diagnosis, now_ms)) {
		struct complaint cause = diagnosis->cause;
		if (diagnosis->state != SERVICE_CLUSTER_REFUSES)
			cause = explain_failure(entry);
		abandon_locked(session, &cause);
	}
	pthread_mutex_unlock(&entry->lock);
}

static void report_outage(struct kmip_watchdog *watchdog, const struct service_diagnosis *diagnosis,
                          int64_t now_ms)
{
	CK_RV rv = CKR_OK;
	if (diagnosis->state == SERVICE_CLUSTER_REFUSES || !find_stalled(watchdog, now_ms, &rv))
		return;

	/* A request that is merely slow gets no line. */
	struct complaint reason = diagnosis->cause;
	if (diagnosis->state != SERVICE_CLUSTER_IS_DOWN && rv == CKR_OK)
		return;

	if (!*reason.text)
		/* Only the text is needed. */
		(void)key_explain(rv == CKR_OK ? CKR_DEVICE_ERROR : rv, &reason, "slot");
	if (reminder_is_due(&watchdog->outage_line, reason.text))
		log_warn("kmip", "request waits for the cluster reason=\"%s\"", reason.text);
}

static int64_t check_sessions(void *context)
{
	struct service *service = context;
	struct kmip_watchdog *watchdog = &service->watchdog;
	if (!find_stalled(watchdog, clock_ms(), &(CK_RV){ CKR_OK })) {
		reminder_reset(&watchdog->outage_line);
		return STALL_MS;
	}

	int64_t begun_ms = clock_ms();
	if (begun_ms < watchdog->next_diagnosis)
		return watchdog->next_diagnosis - begun_ms;

	struct service_diagnosis diagnosis = service->settings->diagnose();
	report_outage(watchdog, &diagnosis, begun_ms);

	pthread_mutex_lock(&watchdog->lock);
	for (struct service_session *each = watchdog->sessions; each; each = each->watched.next)
		judge_session(each, &diagnosis, begun_ms);
	pthread_mutex_unlock(&watchdog->lock);

	watchdog->next_diagnosis = deadline_in(PAUSE_MS);
	return PAUSE_MS;
}

bool watchdog_start(struct service *service)
{
	if (!service->settings->diagnose)
		return true;

	service->watchdog.routine = routine_create("watchdog", check_sessions, service);
	return service->watchdog.routine && routine_start(service->watchdog.routine);
}

void watchdog_stop(struct service *service)
{
	routine_stop(service->watchdog.routine);
	routine_destroy(service->watchdog.routine);
}

/* ---- the sessions' side */

void watchdog_add_session(struct service_session *session)
{
	struct kmip_watchdog *watchdog = &session->service->watchdog;
	pthread_mutex_init(&session->watched.lock, NULL);

	pthread_mutex_lock(&watchdog->lock);
	session->watched.next = watchdog->sessions;
	watchdog->sessions = session;
	pthread_mutex_unlock(&watchdog->lock);
}

void watchdog_remove_session(struct service_session *session)
{
	struct kmip_watchdog *watchdog = &session->service->watchdog;
	pthread_mutex_lock(&watchdog->lock);
	struct service_session **link = &watchdog->sessions;
	while (*link != session)
		link = &(*link)->watched.next;
	*link = session->watched.next;
	pthread_mutex_unlock(&watchdog->lock);

	pthread_mutex_destroy(&session->watched.lock);
}

static void reset_progress(struct watchdog_entry *entry, int64_t advanced_ms)
{
	pthread_mutex_lock(&entry->lock);
	entry->progress = (struct operation_progress){ .advanced_ms = advanced_ms };
	*entry->object = '\0';
	pthread_mutex_unlock(&entry->lock);
}

void watchdog_begin_operation(struct service_session *session)
{
	/* A closed connection gets no further batch item. */
	if (!session->hang_up)
		atomic_store(&session->watched.is_abandoned, false);

	reset_progress(&session->watched, clock_ms());
}

void watchdog_end_operation(struct service_session *session)
{
	reset_progress(&session->watched, 0);
}

void watchdog_note_result(struct service_session *session, CK_RV rv)
{
	struct operation_progress *progress = &session->watched.progress;
	struct routine *routine = session->service->watchdog.routine;

	pthread_mutex_lock(&session->watched.lock);
	bool is_first_error = rv != CKR_OK && progress->rv == CKR_OK;
	if (rv != CKR_OK)
		progress->rv = rv;
	else if (progress->advanced_ms && !progress->has_failed)
		*progress = (struct operation_progress){ .advanced_ms = clock_ms() };
	pthread_mutex_unlock(&session->watched.lock);

	if (is_first_error && routine)
		routine_wake(routine);
}

void watchdog_note_object(struct service_session *session, const char *id)
{
	pthread_mutex_lock(&session->watched.lock);
	snprintf(session->watched.object, sizeof session->watched.object, "%s", id);
	pthread_mutex_unlock(&session->watched.lock);
}

bool watchdog_note_retry(struct service_session *session)
{
	pthread_mutex_lock(&session->watched.lock);
	session->watched.progress.has_failed = true;
	session->watched.progress.failure_count++;
	pthread_mutex_unlock(&session->watched.lock);

	return !atomic_load(&session->watched.is_abandoned);
}

void watchdog_abandon(struct service_session *session, const struct complaint *cause)
{
	pthread_mutex_lock(&session->watched.lock);
	abandon_locked(session, cause);
	pthread_mutex_unlock(&session->watched.lock);
}

const char *service_session_get_refusal(struct service_session *session)
{
	return atomic_load(&session->watched.is_abandoned) ? session->watched.cause.text : NULL;
}
