#include "common/base/thread_name.h"
#include "raft/consensus_private.h"
#include "common/base/file.h"
#include "common/base/log/log.h"
#include "common/base/wait.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* ------------------------------------------------------------------ the queue */

/* A machine that slept finds its lease over when it wakes: so the driver's clock goes on meanwhile. */
struct moment consensus_moment(void)
{
	return (struct moment){ .ms = clock_boot_ms(), .wall_ms = clock_wall_ms() };
}

/* The signal comes after the lock, or the raft thread would wake only to wait for that. */
void consensus_post(struct consensus *c, struct event *event)
{
	event->next = NULL;
	pthread_mutex_lock(&c->queue_lock);
	*c->last = event;
	c->last = &event->next;
	c->arrivals += event->size;
	pthread_mutex_unlock(&c->queue_lock);
	pthread_cond_signal(&c->queue_changed);
}

int64_t consensus_slept_ms(void)
{
	int64_t awake_ms = clock_ms();
	return clock_boot_ms() - awake_ms;
}

/* All there is, or NULL when the time has come for something of the driver's own, at until_ms of its clock; false at the end. */
static bool take_events(struct consensus *c, int64_t until_ms, struct event **events)
{
	deadline_ms until = until_ms - consensus_slept_ms() + 1; /* clocks are read in whole milliseconds: late rather than in vain */
	pthread_mutex_lock(&c->queue_lock);
	while (!c->first && !c->is_ending && !c->has_write_failed && wait_until(&c->queue_changed, &c->queue_lock, until))
		;
	*events = c->first;
	c->first = NULL;
	c->last = &c->first;
	c->arrivals = 0;
	bool goes_on = !c->is_ending;
	pthread_mutex_unlock(&c->queue_lock);
	return goes_on;
}

static void run_events(struct consensus *c, struct driver *driver, struct moment now, struct event *events)
{
	while (events) {
		struct event *next = events->next;
		events->run(c, driver, now, events);
		events = next;
	}
}

/* ------------------------------------------------------------------ the raft thread */

void consensus_fail(struct consensus *c)
{
	if (atomic_exchange(&c->has_failed, true))
		return;
	consensus_tell_closed(c);
	c->config.fatal(c->config.context);
}

/* Everything that has happened since the last turn, then once for all of it: submit, apply, flush, tell. */
static enum err turn(struct consensus *c, struct event *events)
{
	struct moment now = consensus_moment();
	c->turn_since_ms = clock_ms();
	driver_decline(c->driver, c->declines);
	run_events(c, c->driver, now, events);
	enum err err = ERR_OK;
	if (now.ms >= driver_timeout(c->driver))
		err = driver_tick(c->driver, now);
	if (err == ERR_OK)
		err = driver_settle(c->driver, now);
	if (c->abstains && err == ERR_OK && !driver_abstains(c->driver)) {
		c->abstains = false;
		c->config.votes_again(c->config.context);
	}
	c->contact_until = driver_contact_until(c->driver);
	c->asks_until = driver_asks_until(c->driver);
	c->behind_until = driver_behind_until(c->driver);
	c->heard = driver_commit_heard(c->driver);
	c->leads = driver_leads(c->driver);
	c->turn_since_ms = 0;
	if (c->may_defer && consensus_has_majority(c))
		c->may_defer = false;
	if (repair_is_due(c, NULL))
		return suspension_begin(c);
	return err == ERR_IO || (err == ERR_OK && c->has_write_failed) ? suspension_begin(c) : err;
}

/* The events include all that the last driver's threads have left, so that none reaches the next driver. */
static enum err turn_suspended(struct consensus *c, struct event *events)
{
	run_events(c, NULL, consensus_moment(), events);
	return suspension_tick(c);
}

static void *raft_forever(void *context)
{
	thread_set_name("raft");
	struct consensus *c = context;
	struct event *events;
	while (take_events(c, c->driver ? driver_timeout(c->driver) : suspension_timeout(c), &events)) {
		enum err err = c->driver ? turn(c, events) : turn_suspended(c, events);
		if (err == ERR_OK && !c->has_failed)
			continue;
		if (err != ERR_OK)
			log_error("raft", "consensus stopped err=%s", err_name(err));
		consensus_fail(c);
		return NULL;
	}
	run_events(c, NULL, consensus_moment(), events);
	return NULL;
}

/* ------------------------------------------------------------------ beginning */

static void on_log_failed(void *context)
{
	consensus_fail(context);
}

static void on_log_damaged(void *context, const char *what)
{
	repair_report(context, STORED_LOG, what);
	consensus_note_failed_write(context, what);
}

static void on_log_checked(void *context, uint64_t ticket)
{
	consensus_tell_finished(context, ticket, ERR_OK, 0, &(struct complaint){ "" });
}

static enum err open_log(struct consensus *c, struct saved_state *saved, struct complaint *complaint)
{
	struct state_folder *folder = c->config.folder;
	bool is_first = folder->step != STATE_FOLDER_COMPLETE;
	struct log_store_config config = {
		.folder = folder->path,
		.chain = c->chain,
		.snapshots = c->snapshots,
		.written = consensus_written,
		.write_failed = consensus_note_failed_write,
		.damaged = on_log_damaged,
		.checked = on_log_checked,
		.fatal = on_log_failed,
		.busy_since_ms = &c->write_since_ms,
		.context = c,
	};
	enum err err = ERR_OK;
	if (is_first)
		err = log_store_create(folder->path, c->chain, NULL, complaint);
	if (err == ERR_OK)
		err = log_store_open(&config, &c->log, saved, complaint);
	return err == ERR_OK && is_first ? state_folder_complete(folder, complaint) : err;
}

static enum err open_folder(struct consensus *c, struct complaint *complaint)
{
	enum err err = ERR_OK;
	char *path = file_path(c->config.folder->path, "snapshots");
	c->chain = chain_create(c->config.secret, c->config.self);
	if (!path || !c->chain)
		err = complain(complaint, ERR_NO_MEMORY, "no memory to start");
	if (err == ERR_OK)
		err = snapshots_open(path, c->config.secret, &c->snapshots, complaint);
	if (err == ERR_OK)
		err = incarnations_open(c->config.folder->path, c->config.secret, &c->incarnations, complaint);
	free(path);
	return err;
}

static enum err make_driver(struct consensus *c, struct saved_state *saved, struct complaint *complaint)
{
	struct driver_config config = {
		.self = c->config.self,
		.self_node = { .id = c->config.self, .address = c->config.listen },
		.founders = c->config.founders,
		.founder_count = c->config.founder_count,
		.election_ms = c->config.election_ms,
		.heartbeat_ms = c->config.heartbeat_ms,
		.contact_ms = c->config.contact_ms,
		.snapshot_entries = c->config.snapshot_entries,
		.trailing_entries = c->config.trailing_entries,
		.has_forgotten = c->abstains,
		.world_ops = &consensus_world,
		.world = c,
		.machine_ops = c->config.machine_ops,
		.machine = c->config.machine,
	};
	snprintf(config.self_node.name, sizeof config.self_node.name, "%s", tls_identity(c->config.tls)->name);
	random_bytes(&config.seed, sizeof config.seed);
	enum err err = driver_start(&config, saved, consensus_moment(), &c->driver, complaint);
	if (err == ERR_OK)
		c->applied = config.machine_ops->applied(config.machine); /* known also while there is no majority */
	return err;
}

static enum err start_thread(pthread_t *thread, bool *has_thread, void *(*run)(void *), struct consensus *c,
                             struct complaint *complaint)
{
	*has_thread = pthread_create(thread, NULL, run, c) == 0;
	return *has_thread ? ERR_OK : complain(complaint, ERR_NO_MEMORY, "a thread of consensus can't be started");
}

/* Takes what is in `saved`. */
static enum err start_driver(struct consensus *c, struct saved_state *saved, struct complaint *complaint)
{
	enum err err = make_driver(c, saved, complaint); /* takes the references, not the array */
	free(saved->entries);
	if (err != ERR_OK)
		return err;
	pthread_mutex_lock(&c->task_lock);
	c->no_more_tasks = false;
	pthread_mutex_unlock(&c->task_lock);
	return start_thread(&c->snapshot_thread, &c->has_snapshot_thread, consensus_snapshot_forever, c, complaint);
}

enum err consensus_restart_driver(struct consensus *c, struct complaint *complaint)
{
	struct saved_state saved = { 0 };
	enum err err = open_log(c, &saved, complaint);
	return err == ERR_OK ? start_driver(c, &saved, complaint) : err;
}

/* A driver may have to write at its start: a sole voter's term, or a snapshot to the machine. A node that has something to serve starts without it. */
static enum err start_driver_or_suspend(struct consensus *c, struct saved_state *saved, struct complaint *complaint)
{
	struct configuration members;
	driver_saved_configuration(saved, &members);
	enum err err = start_driver(c, saved, complaint);
	if (err != ERR_IO || !c->config.machine_ops->applied(c->config.machine))
		return err;
	suspension_take_members(c, &members);
	return suspension_begin(c);
}

static enum err start(struct consensus *c, struct complaint *complaint)
{
	struct saved_state saved = { 0 };
	enum err err = open_folder(c, complaint);
	bool is_first = c->config.folder->step != STATE_FOLDER_COMPLETE; /* open_log changes that */
	if (err == ERR_OK)
		err = open_log(c, &saved, complaint);
	if (err == ERR_OK) {
		struct peers_config config = consensus_peers_config(c);
		config.is_patient = !is_first;
		c->unchecked_snapshot = saved.snapshot.index;
		suspension_remember_log(c);
		err = peers_create(&config, &c->peers, complaint);
	}
	if (err == ERR_OK)
		err = start_driver_or_suspend(c, &saved, complaint);
	else
		saved_state_release(&saved);
	if (err == ERR_OK)
		err = start_thread(&c->raft_thread, &c->has_raft_thread, raft_forever, c, complaint);
	return err == ERR_OK ? peers_start(c->peers, complaint) : err;
}

static void release(struct consensus *c);

enum err consensus_start(const struct consensus_config *config, struct consensus **out, struct complaint *complaint)
{
	struct consensus *c = calloc(1, sizeof *c);
	if (!c)
		return complain(complaint, ERR_NO_MEMORY, "no memory to start");
	c->config = *config;
	c->config.founders = c->founders;
	for (size_t i = 0; i < config->founder_count && i < NODES_MAX; i++) /* driver_start refuses a longer list */
		c->founders[i] = config->founders[i];
	c->abstains = config->has_forgotten;
	c->suspension.log_fd = -1;
	c->last = &c->first;
	c->last_task = &c->first_task;
	pthread_mutex_init(&c->queue_lock, NULL);
	pthread_mutex_init(&c->task_lock, NULL);
	pthread_mutex_init(&c->service_lock, NULL);
	pthread_cond_init(&c->task_changed, NULL);
	consensus_calls_init(c);
	enum err err = start(c, complaint);
	if (err == ERR_OK)
		*out = c;
	else
		release(c);
	return err;
}

/* ------------------------------------------------------------------ end */

static void end_raft_thread(struct consensus *c)
{
	pthread_mutex_lock(&c->queue_lock);
	c->is_ending = true;
	pthread_cond_signal(&c->queue_changed);
	pthread_mutex_unlock(&c->queue_lock);
	if (c->has_raft_thread)
		pthread_join(c->raft_thread, NULL);
	c->has_raft_thread = false;
}

/* The threads one after another, each before what it uses; then what still lay in a queue between two. */
static void release(struct consensus *c)
{
	consensus_close_calls(c);
	end_raft_thread(c);
	if (c->peers)
		peers_stop(c->peers);
	consensus_end_snapshot_thread(c);
	log_store_close(c->log);
	c->log = NULL;
	if (c->suspension.log_fd >= 0)
		close(c->suspension.log_fd);
	run_events(c, NULL, consensus_moment(), c->first);
	driver_destroy(c->driver);
	peers_destroy(c->peers);
	incarnations_close(c->incarnations);
	snapshots_close(c->snapshots);
	chain_destroy(c->chain);
	consensus_calls_finish(c);
	pthread_cond_destroy(&c->task_changed);
	pthread_mutex_destroy(&c->service_lock);
	pthread_mutex_destroy(&c->task_lock);
	pthread_mutex_destroy(&c->queue_lock);
	free(c);
}

/* Quietly where there is nothing to hand over, or nobody to take it. */
static enum err hand_over(struct consensus *c, deadline_ms deadline)
{
	struct complaint complaint;
	enum err err = deadline_passed(deadline) ? ERR_NOT_LEADER : consensus_transfer(c, 0, deadline, &complaint);
	if (err == ERR_OK)
		log_info("raft", "leadership handed over node=%llu", (unsigned long long)c->config.self);
	else if (err != ERR_NOT_LEADER && err != ERR_REFUSED)
		log_warn("raft", "leadership not handed over err=%s reason=\"%s\"", err_name(err), complaint.text);
	return err;
}

static enum err return_lease(struct consensus *c, deadline_ms deadline)
{
	struct complaint complaint;
	enum err err = deadline_passed(deadline) ? ERR_REFUSED : consensus_return_lease(c, deadline, &complaint);
	if (err == ERR_OK)
		log_info("raft", "lease returned node=%llu", (unsigned long long)c->config.self);
	else if (err != ERR_BUSY && err != ERR_REFUSED)
		log_info("raft", "lease not returned err=%s reason=\"%s\"", err_name(err), complaint.text);
	return err;
}

/* Leadership may be on its way to this node, or from it, in the same moment. If the node leads after all, it hands over once more. */
static void leave_in_order(struct consensus *c, deadline_ms deadline)
{
	enum err err = hand_over(c, deadline);
	bool has_failed = err == ERR_REFUSED || err == ERR_TIMEOUT;
	if (return_lease(c, deadline) == ERR_BUSY && !has_failed && hand_over(c, deadline) == ERR_OK)
		(void)return_lease(c, deadline); /* a lease that is not returned expires */
}

void consensus_stop(struct consensus *c, deadline_ms deadline)
{
	if (!c)
		return;
	consensus_decline(c, false); /* to one that would rather not is better than to nobody */
	if (!c->has_failed && !c->is_suspended)
		leave_in_order(c, deadline);
	release(c);
}
