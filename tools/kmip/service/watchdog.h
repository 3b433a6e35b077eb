/* The watchdog ends a session whose operation would wait until an administrator acts.
 *
 * While an operation stalls, the watchdog's thread repeats service_settings.diagnose. So a
 * diagnosis delays no request, and it also reaches one that is blocked inside the library. */
#pragma once
#include "common/base/clock.h"
#include "common/base/log/reminder.h"
#include "tools/kmip/service/service.h"
#include <pthread.h>
#include <stdatomic.h>

/* The number of attempts that may fail while the cluster serves. A lasting error comes at once, and
 * uses them up in about 15 seconds. An overloaded cluster fails only after a timeout, and so gets
 * far more time. */
#define WATCHDOG_FAILURES_MAX 60

/* The same limit for attempts that fail without an error of the slot. The causes are concurrent
 * changes, ended logins and a locked PIN. */
#define WATCHDOG_CONFLICTS_MAX 1200

/* The course of one operation. All times are on the clock of clock_ms. */
struct operation_progress {
	/* The time of the last progress, or 0 while no operation runs. The start counts as
	 * progress. So does each successful call to the slot, until `has_failed` is set. */
	int64_t advanced_ms;

	/* True once an attempt has failed. */
	bool has_failed;

	/* The last error of the slot, or CKR_OK. */
	CK_RV rv;

	/* The state that the diagnoses have found since `diagnosed_ms`, which is 0 before the
	 * first. */
	enum service_cluster_state state;
	int64_t diagnosed_ms;

	/* The number of attempts that have failed in that state. */
	unsigned failure_count;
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

	/* The earliest time for the next diagnosis. Only the thread uses it. */
	deadline_ms next_diagnosis;

	struct reminder outage_line;
};

/* Starts the service's watchdog. Returns false if its thread cannot be started. */
bool watchdog_start(struct service *service);

/* Stops the thread, after the diagnosis that it may be making. */
void watchdog_stop(struct service *service);

void watchdog_add_session(struct service_session *session);
void watchdog_remove_session(struct service_session *session);

/* These two enclose all attempts of an operation. */
void watchdog_begin_operation(struct service_session *session);
void watchdog_end_operation(struct service_session *session);

/* Records the result of a call to the slot. */
void watchdog_note_result(struct service_session *session, CK_RV rv);

/* Records the unique id of an object that could not be read, for the log. */
void watchdog_note_object(struct service_session *session, const char *id);

/* Records a failed attempt. Returns false if the operation has been given up. */
bool watchdog_note_retry(struct service_session *session);

/* Gives the session's operation up, and has its connection closed. */
void watchdog_abandon(struct service_session *session, const struct complaint *cause);
