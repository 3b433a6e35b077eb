/* SPDX-License-Identifier: GPL-2.0-only */
#include "tools/mariadb/key_service.h"
#include "tools/mariadb/disk.h"
#include "tools/mariadb/locked.h"
#include "tools/mariadb/receipt.h"
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-daemon.h>
#include <time.h>

#define RETRY_MS 1000 /* after a transient failure */
#define SIGNAL_POLL_MS 500
/* the rest of the start keeps the whole time of Debian's unit */
#define START_EXTENSION_US 900000000

static struct plugin_key_file file; /* the thread's own */

static struct {
	pthread_t thread;
	atomic_uint latest_version; /* MariaDB reads it for each page that it writes */
	/* by InnoDB, which starts after the first keys are there; the thread's own */
	uint32_t noticed_version;
	bool has_thread, uses_cbc;

	pthread_mutex_t lock; /* guards the rest */
	pthread_cond_t changed;
	struct data_keys *keys;
	struct key_service_status status;
	unsigned interval_s;
	enum choice wait_for_backup;
	bool is_requested, is_checking, is_stopping;
} service = { .lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER };

static int64_t read_clock_ms(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void wait_locked(int64_t deadline_ms)
{
	pthread_cond_clockwait(
		&service.changed, &service.lock, CLOCK_MONOTONIC,
		&(struct timespec){ deadline_ms / 1000, deadline_ms % 1000 * 1000000 });
}

static void wake_and_unlock(void)
{
	pthread_cond_broadcast(&service.changed);
	pthread_mutex_unlock(&service.lock);
}

static void publish_keys(struct data_keys *keys)
{
	pthread_mutex_lock(&service.lock);
	struct data_keys *old = service.keys;
	if (!old) {
		service.uses_cbc = keys->uses_cbc;
		service.noticed_version = keys->latest_version;
	}
	service.keys = keys;
	/* mariadb-backup writes pages, which must need no later version than the backup's receipt
	 * says. */
	service.latest_version = file.is_read_only && keys->receipt_version ? keys->receipt_version
	                                                                    : keys->latest_version;
	wake_and_unlock();
	locked_free(old);
}

/* False: the service stops. A server that has no keys after a permanent failure does not start, so
 * nothing is tried again. */
static bool await_turn(bool *is_requested)
{
	int64_t since_ms = read_clock_ms();
	pthread_mutex_lock(&service.lock);
	while (!service.is_stopping && !service.is_requested) {
		int64_t pause_ms = service.status.failure.is_transient ? RETRY_MS
		                   : service.keys                      ? service.interval_s * 1000LL
		                                                       : 0;
		if (pause_ms == 0 || file.is_read_only)
			pthread_cond_wait(&service.changed, &service.lock);
		else if (read_clock_ms() < since_ms + pause_ms)
			wait_locked(since_ms + pause_ms);
		else
			break;
	}
	*is_requested = service.is_requested;
	service.is_requested = false;
	file.wait_for_backup = service.wait_for_backup;
	bool goes_on = service.is_checking = !service.is_stopping;
	pthread_mutex_unlock(&service.lock);
	return goes_on;
}

static void record_check(const struct failure *failure)
{
	pthread_mutex_lock(&service.lock);
	bool is_new = !service.is_stopping &&
	              strcmp(failure->text, service.status.failure.text) != 0;
	pthread_mutex_unlock(&service.lock);
	if (is_new && *failure->text)
		/* also in an election */
		server_log(failure->cause == CAUSE_VIEW_OUTDATED ? SERVER_WARNING : SERVER_ERROR,
		           "%s", failure->text);
	else if (is_new)
		server_log(SERVER_NOTE, "key check succeeds again");
	pthread_mutex_lock(&service.lock);
	service.status.failure = *failure;
	service.status.master_version = file.master_version;
	service.status.is_waiting = file.is_waiting;
	service.status.key_version = service.latest_version;
	service.status.check_count++;
	service.is_checking = false;
	wake_and_unlock();
}

static void *run_checks(void *unused)
{
	(void)unused;
	pthread_setname_np(pthread_self(), "craton-keys");
	for (bool is_requested; await_turn(&is_requested);) {
		struct failure failure = { 0 };
		if (key_file_refresh(&file, &failure) && !file.is_read_only)
			master_key_check_start(is_requested, &failure);
		if (service.noticed_version != service.latest_version && server_wake_encryption())
			service.noticed_version = service.latest_version;
		record_check(&failure);
	}
	return NULL;
}

/* While plugins start, the server blocks these signals and has no thread for them yet. */
static bool is_told_to_stop(void)
{
	sigset_t pending;
	return sigpending(&pending) == 0 &&
	       (sigismember(&pending, SIGTERM) || sigismember(&pending, SIGQUIT) ||
	        sigismember(&pending, SIGINT));
}

static bool is_starting_locked(void)
{
	if (service.status.check_count == 0)
		return true;
	return !service.keys && service.status.failure.is_transient && !file.is_read_only;
}

/* False: the server is told to stop. */
static bool announce_wait(bool is_first)
{
	if (is_first)
		server_log(SERVER_NOTE, "waiting for the slot");
	sd_notifyf(0, "STATUS=Waiting for the slot of Craton HA\nEXTEND_TIMEOUT_USEC=%d",
	           START_EXTENSION_US);
	return !is_told_to_stop();
}

static bool await_keys(void)
{
	bool has_waited = false, is_stopped = false;
	int64_t poll_ms = read_clock_ms() + SIGNAL_POLL_MS;
	pthread_mutex_lock(&service.lock);
	while (is_starting_locked() && !is_stopped) {
		if (read_clock_ms() < poll_ms) {
			wait_locked(poll_ms);
			continue;
		}
		pthread_mutex_unlock(&service.lock);
		is_stopped = !announce_wait(!has_waited);
		has_waited = true;
		poll_ms = read_clock_ms() + SIGNAL_POLL_MS;
		pthread_mutex_lock(&service.lock);
	}
	bool has_keys = service.keys != NULL;
	pthread_mutex_unlock(&service.lock);
	if (is_stopped && !has_keys)
		server_log(SERVER_NOTE, "stopped while waiting for the slot");
	else if (has_waited)
		sd_notify(0, "STATUS=Starting");
	return has_keys;
}

static bool set_paths(const struct key_service_settings *settings, struct failure *failure)
{
	if (settings->key_file[0] != '/' || strlen(settings->key_file) >= sizeof file.path)
		return FAIL(failure, "craton_key_file is '%s'; give an absolute path",
		            settings->key_file);

	/* After a failure the file can still be read, and a write reports the reason. */
	disk_resolve(settings->key_file, file.path);
	if (!settings->data_directory)
		return true;
	char folder[PATH_MAX];
	if (!realpath(settings->data_directory, folder))
		return FAIL(failure, "cannot find the data directory %s: %s",
		            settings->data_directory, strerror(errno));
	if (snprintf(file.receipt, sizeof file.receipt, "%s/" RECEIPT_NAME, folder) >= PATH_MAX)
		return FAIL(failure, "the path of the data directory is too long");
	return true;
}

static bool start_thread(const struct key_service_settings *settings, struct failure *failure)
{
	file.is_read_only = settings->is_backup;
	file.shared_keys = settings->shared_keys;
	file.publish = publish_keys;
	service.wait_for_backup = settings->wait_for_backup;
	service.interval_s = settings->interval_s;
	service.is_requested = true;
	if (!set_paths(settings, failure) || !master_key_load(&settings->master, failure))
		return false;
	int error = pthread_create(&service.thread, NULL, run_checks, NULL);
	service.has_thread = !error;
	if (error)
		master_key_unload();
	return !error || FAIL(failure, "cannot start a thread: %s", strerror(error));
}

bool key_service_start(const struct key_service_settings *settings)
{
	struct failure failure;
	if (!start_thread(settings, &failure)) {
		server_log(SERVER_ERROR, "%s", failure.text);
		return false;
	}
	if (await_keys())
		return true;
	key_service_stop();
	return false;
}

void key_service_stop(void)
{
	pthread_mutex_lock(&service.lock);
	bool is_running = service.has_thread && !service.is_stopping;
	service.is_stopping = true;
	wake_and_unlock();
	if (!is_running)
		return;
	master_key_unload();
	pthread_join(service.thread, NULL);
	wrapped_file_finish(&file.stored);
	pthread_mutex_lock(&service.lock);
	locked_free(service.keys);
	service.keys = NULL;
	pthread_mutex_unlock(&service.lock);
}

void key_service_set_interval(unsigned interval_s)
{
	pthread_mutex_lock(&service.lock);
	service.interval_s = interval_s;
	wake_and_unlock();
}

void key_service_set_wait_for_backup(enum choice choice)
{
	pthread_mutex_lock(&service.lock);
	service.wait_for_backup = choice;
	service.is_requested = true;
	wake_and_unlock();
}

void key_service_request_check(void)
{
	pthread_mutex_lock(&service.lock);
	service.is_requested = true;
	wake_and_unlock();
}

void key_service_get_status(struct key_service_status *status)
{
	pthread_mutex_lock(&service.lock);
	*status = service.status;
	pthread_mutex_unlock(&service.lock);
}

uint32_t key_service_get_latest_version(void)
{
	return service.latest_version;
}

bool key_service_uses_cbc(void)
{
	return service.uses_cbc;
}

/* The server may add a version while mariadb-backup copies its files. */
static void reload_locked(void)
{
	service.is_requested = true;
	pthread_cond_broadcast(&service.changed);
	while (!service.is_stopping && (service.is_requested || service.is_checking))
		pthread_cond_wait(&service.changed, &service.lock);
}

size_t key_service_get_key(uint32_t id, uint32_t version, uint8_t key[DATA_KEY_SIZE_MAX])
{
	pthread_mutex_lock(&service.lock);
	if (file.is_read_only && version > service.latest_version)
		reload_locked();
	size_t size = service.keys ? data_keys_get(service.keys, id, version, key) : 0;
	pthread_mutex_unlock(&service.lock);
	return size;
}
