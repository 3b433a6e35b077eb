/* Suspension: the time between a failed write and a disk that works again, or between damage and
 * its repair.
 *
 * The raft thread destroys the driver, closes the log and ends the snapshot thread, so nothing that
 * they knew about the disk survives. The connections to the peers and the machine's readers stay.
 * To resume, it opens the log and starts a new driver as a new process does: to the other nodes, a
 * suspension is a crash and a restart. All of this runs on the raft thread, except where noted. */
#include "raft/consensus_private.h"
#include "common/base/log/log.h"
#include "common/base/path.h"
#include <fcntl.h>
#include <sys/stat.h>

#define PAUSE_FIRST_MS 500 /* before an attempt to resume; it doubles with each attempt */
#define PAUSE_LAST_MS 5000
#define STABLE_MS 10000 /* after running for so long, the pause begins again at PAUSE_FIRST_MS */
#define ROOM_BYTES (1u << 20)

/* ------------------------------------------------------------------ from any thread */

static void keep_first_reason(struct consensus *c, const char *reason)
{
	pthread_mutex_lock(&c->waiter_lock);
	if (!*c->write_failure.text)
		complaint_set(&c->write_failure, "%s", reason);
	pthread_mutex_unlock(&c->waiter_lock);
}

void consensus_note_failed_write(void *context, const char *reason)
{
	struct consensus *c = context;
	keep_first_reason(c, reason);
	pthread_mutex_lock(&c->queue_lock);
	c->has_write_failed = true;
	pthread_cond_signal(&c->queue_changed);
	pthread_mutex_unlock(&c->queue_lock);
}

bool consensus_is_suspended(struct consensus *c, struct complaint *why)
{
	if (!why)
		return c->is_suspended;
	pthread_mutex_lock(&c->waiter_lock);
	bool is_suspended = c->is_suspended;
	*why = c->write_failure;
	pthread_mutex_unlock(&c->waiter_lock);
	return is_suspended;
}

/* ------------------------------------------------------------------ suspending */

/* The status stays as it was, without a leader. */
static void keep_status(struct consensus *c)
{
	struct consensus_status *status = &c->suspension.status;
	if (c->driver) {
		*status = (struct consensus_status){ .log_syncs = log_store_syncs(c->log) };
		driver_status(c->driver, status);
	}
	status->role = status->self.voter ? ROLE_FOLLOWER : ROLE_LEARNER;
	status->leader = 0;
	for (size_t i = 0; i < status->peer_count; i++)
		status->peers[i].match_index = 0;
}

void suspension_take_members(struct consensus *c, const struct configuration *members)
{
	struct consensus_status *status = &c->suspension.status;
	for (size_t i = 0; i < members->count; i++)
		if (members->nodes[i].id == c->config.self)
			status->self = members->nodes[i];
		else
			status->peers[status->peer_count++].node = members->nodes[i];
	peers_configure(c->peers, members);
	if (status->peer_count)
		deferral_await_peers(c);
}

/* ERR_IO of the machine does not end the suspension: it is asked again before consensus resumes. */
static enum err suspend_machine(struct consensus *c)
{
	const struct machine_ops *ops = c->config.machine_ops;
	struct complaint why = { "" };
	enum err err = ops->suspend ? ops->suspend(c->config.machine, &why) : ERR_OK;
	keep_first_reason(c,
	                  *why.text ? why.text : "a file of the state folder could not be written");
	c->applied = c->suspension.status.applied_index = ops->applied(c->config.machine);
	return err == ERR_IO || repair_is_due(c, NULL) ? ERR_OK : err;
}

/* Unfinished snapshots are removed as at a start. They may be what fills the disk. */
static enum err close_storage(struct consensus *c)
{
	consensus_end_snapshot_thread(c);
	log_store_close(c->log);
	c->log = NULL;
	driver_destroy(c->driver);
	c->driver = NULL;
	c->has_write_failed = false;
	peers_forget_received(c->peers, UINT64_MAX);
	snapshots_remove_unfinished(c->snapshots);
	return suspend_machine(c);
}

static void plan_attempt(struct suspension *suspension, int64_t least_ms)
{
	int64_t pause_ms = suspension->pause_ms ? 2 * suspension->pause_ms : PAUSE_FIRST_MS;
	suspension->pause_ms = pause_ms < PAUSE_LAST_MS ? pause_ms : PAUSE_LAST_MS;
	suspension->attempt_ms = clock_boot_ms() + (suspension->pause_ms > least_ms
	                                                    ? suspension->pause_ms
	                                                    : least_ms);
}

enum err suspension_begin(struct consensus *c)
{
	struct complaint why;
	if (repair_is_due(c, &why))
		repair_report(c, STORED_MACHINE, why.text);

	c->may_defer = true;
	c->contact_until = c->asks_until = c->behind_until = 0;
	/* commits that it cannot apply must not keep every node from serving: see
	 * consensus_defer.c */
	c->heard = 0;
	consensus_tell_suspended(c, true);
	keep_status(c);
	enum err err = close_storage(c);
	if (err != ERR_OK || c->has_failed)
		return err;
	consensus_is_suspended(c, &why);
	if (c->is_log_damaged || repair_is_due(c, NULL))
		log_error("raft", "consensus suspended reason=\"%s\"", why.text);
	else
		log_error("raft",
		          "consensus suspended reason=\"%s\" do=\"free space in %s, or repair its "
		          "disk: the node resumes by itself\"",
		          why.text, c->config.folder->path);
	if (clock_boot_ms() - c->suspension.resumed_ms >= STABLE_MS)
		c->suspension.pause_ms = 0;
	plan_attempt(&c->suspension, 0);
	return ERR_OK;
}

/* ------------------------------------------------------------------ resuming */

static struct path make_log_path(const struct consensus *c)
{
	return path_format("%s/log.db", c->config.folder->path);
}

/* The descriptor keeps the inode's number from being used again. */
void suspension_remember_log(struct consensus *c)
{
	c->suspension.log_fd = open(make_log_path(c).text, O_PATH | O_CLOEXEC);
}

/* The folder may have been copied to a larger disk. A copy may lack votes and entries, which only a
 * new process checks (has_forgotten). */
static bool is_log_replaced(const struct consensus *c)
{
	struct stat before, now;
	bool is_known = fstat(c->suspension.log_fd, &before) == 0 &&
	                stat(make_log_path(c).text, &now) == 0;
	return is_known && (before.st_dev != now.st_dev || before.st_ino != now.st_ino);
}

/* Returns ERR_IO for as long as the machine is damaged. */
static enum err resume_machine(struct consensus *c, struct complaint *complaint)
{
	const struct machine_ops *ops = c->config.machine_ops;
	if (repair_is_due(c, complaint)) {
		repair_report(c, STORED_MACHINE, complaint->text);
		if (c->config.repair_machine(c->config.context, complaint) != ERR_OK)
			return ERR_IO;
	}

	enum err err = ops->resume ? ops->resume(c->config.machine, complaint) : ERR_OK;
	return repair_is_due(c, complaint) ? ERR_IO : err;
}

/* A node with a damaged log stays suspended, so that it can say why, and serves its keys if no
 * other node does. */
static enum err resume_log(struct consensus *c, struct complaint *complaint)
{
	enum err err = consensus_restart_driver(c, complaint);
	if (err == ERR_OK)
		repair_report(c, STORED_LOG, NULL);
	if (err != ERR_DAMAGED)
		return err;

	if (!repair_is_due(c, NULL))
		repair_report(c, STORED_LOG, complaint->text);
	return ERR_IO;
}

static enum err open_storage(struct consensus *c, struct complaint *complaint)
{
	if (is_log_replaced(c))
		return complain(complaint, ERR_CONFIG,
		                "%s/log.db was replaced while the node ran; start the node again",
		                c->config.folder->path);
	enum err err = resume_machine(c, complaint);
	return err == ERR_OK ? resume_log(c, complaint) : err;
}

static void end_suspension(struct consensus *c)
{
	struct moment now = consensus_moment();
	/* a snapshot that does not fit would suspend the node again at once */
	driver_postpone_snapshot(c->driver, now);
	c->suspension.resumed_ms = now.ms;
	reminder_reset(&c->suspension.reminder);
	consensus_tell_suspended(c, false);
	log_info("raft", "consensus resumed node=%llu", (unsigned long long)c->config.self);
}

/* Opening reads the whole log and its snapshot, so the pause after a failure is at least as long as
 * the attempt. */
static enum err try_resuming(struct consensus *c)
{
	struct complaint why = { "" };
	int64_t begun_ms = clock_boot_ms();
	enum err err = snapshots_try_writing(c->snapshots, ROOM_BYTES, &why);
	bool has_room = err == ERR_OK;
	if (has_room)
		err = open_storage(c, &why);
	if (err == ERR_OK) {
		end_suspension(c);
		return ERR_OK;
	}
	if (err != ERR_IO || reminder_is_due(&c->suspension.reminder, why.text))
		log_error("raft", "consensus not resumed reason=\"%s\"", why.text);
	if (err != ERR_IO)
		return err;
	plan_attempt(&c->suspension, clock_boot_ms() - begun_ms);
	return has_room ? close_storage(c) : ERR_OK;
}

int64_t suspension_timeout(const struct consensus *c)
{
	const struct suspension *suspension = &c->suspension;
	return suspension->announce_ms < suspension->attempt_ms ? suspension->announce_ms
	                                                        : suspension->attempt_ms;
}

enum err suspension_tick(struct consensus *c)
{
	int64_t now_ms = clock_boot_ms();
	if (now_ms >= c->suspension.announce_ms) {
		c->suspension.announce_ms = now_ms + c->config.heartbeat_ms;
		deferral_announce(c);
	}
	return now_ms >= c->suspension.attempt_ms ? try_resuming(c) : ERR_OK;
}
