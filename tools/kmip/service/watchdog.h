/* The watchdog ends a session whose operation waits for something that cannot pass by itself.
 *
 * While an operation stalls, the watchdog's thread repeats service_settings.diagnose. So a
 * diagnosis delays no request, and it also reaches one that is blocked inside the library. */
#pragma once
#include "common/base/clock.h"
#include "common/base/log/reminder.h"
#include "tools/kmip/service/service.h"
#include <pthread.h>
#include <stdatomic.h>

/* The time for which an operation may be repeated without an error of the slot, while the cluster
 * serves. Concurrent changes and ended logins cause such repetitions. */
#define WATCHDOG_CONTENTION_MS 30000

/* The course of one operation. All times are on the clock of clock_ms. */
struct operation_progress {
	/* The start of the operation, or its last successful call before its first failed attempt.
	 * It is 0 while no operation runs. */
	int64_t advanced_ms;

	/* The end of the last failed attempt, or 0. */
	int64_t failed_ms;

	/* The last error of the slot, or CKR_OK. */
	CK_RV rv;

	/* The state that the diagnoses have found since `diagnosed_ms`, which is 0 before the
	 * first. */
	enum service_cluster_state state;
	int64_t diagnosed_ms;
};

/* Records a diagnosis that began at `now_ms` in `progress`. Returns true if the operation must be
 * given up. The function reads no clock and takes no lock. */
bool watchdog_judge(struct operation_progress *progress, const struct service_diagnosis *diagnosis,
                    int64_t now_ms);

/* A session's entry in the watchdog's list. */
struct watchdog_entry {
	struct service_session *next;

	/* Guards `progress`, `object` and the writing of `cause`. */
	pthread_mutex_t lock;

	struct operation_progress progress;

	/* The unique id of the object that the operation could not read, or an empty text. */
	char object[ID_TEXT_SIZE];

	/* True if the last operation has been given up. `cause` does not change then. */
	atomic_bool is_abandoned;
	struct complaint cause;
};

struct kmip_watchdog {
	/* The thread, or NULL if the settings have no `diagnose`. */
	struct routine *routine;

	/* Guards the list of `sessions`. It is taken before the lock of an entry. */
	pthread_mutex_t lock;
	struct service_session *sessions;

	/* True if an operation was denied since the server's rights were last checked. */
	atomic_bool doubts_rights;

	/* The earliest times for the next diagnosis, and for the next one that only checks the
	 * rights. These and the reminders belong to the thread. */
	deadline_ms next_diagnosis, next_rights_check;
	struct reminder outage_line, rights_line;
};

/* Starts the service's watchdog. Returns false if its thread cannot be started. */
bool watchdog_start(struct service *service);

/* Stops the thread, after the diagnosis that it may be making. */
void watchdog_stop(struct service *service);

void watchdog_add_session(struct service_session *session);
void watchdog_remove_session(struct service_session *session);

/* These two enclose all attempts of an operation. `is_denied` is true if its failure may be due to
 * the server's rights in the slot. */
void watchdog_begin_operation(struct service_session *session);
void watchdog_end_operation(struct service_session *session, bool is_denied);

/* Records the result of a call to the slot. */
void watchdog_note_result(struct service_session *session, CK_RV rv);

/* Records the unique id of an object that could not be read, for the log. */
void watchdog_note_object(struct service_session *session, const char *id);

/* Records a failed attempt. Returns false if the operation has been given up. */
bool watchdog_note_retry(struct service_session *session);

/* Gives the session's operation up, and has its connection closed. */
void watchdog_abandon(struct service_session *session, const struct complaint *cause);
