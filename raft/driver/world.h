/* What consensus needs of the world: a log that lasts, a network that may lose things, a state machine.
 * cratond is one world (consensus.c), the simulator another; the driver can't tell them apart.
 *
 * Everything here happens on the one thread that calls the driver, and nothing waits except log_vote (one
 * fsync, at elections), the machine's own functions and restore. The world never calls the driver from inside
 * one of these: what it has to say later it says with driver_written and its kin, from its own loop:
 *
 *	for (;;) {
 *		wait for events, no longer than until driver_timeout();
 *		driver_receive, driver_written, driver_propose, ... for all that is there;
 *		driver_settle();        (submits, applies, flushes, tells proposers: once for the batch)
 *	}
 *
 * An error from any of these is the end: the driver does nothing more, returns it from every call, and the
 * driver is dead (fail-stop; a log that can't be written is not guessed about). */
#pragma once
#include "common/base/err.h"
#include "common/base/id.h"
#include "raft/types/configuration.h"
#include "raft/types/log_job.h"
#include "raft/types/message.h"
#include <stdbool.h>
#include <stdint.h>

/* A proposal that has been applied here, under whatever index; may be told more than once for one request. */
struct applied_request {
	struct id request;
	uint64_t index;
};

struct world_ops {
	/* Queues the job; takes it, also on an error. */
	enum err (*log_write)(void *world, struct log_job *job);
	/* Durable when it returns, and so is every job given before it that is not a LOG_SNAPSHOT
	 * (their driver_written comes later all the same). */
	enum err (*log_vote)(void *world, uint64_t term, uint64_t vote);

	/* Keeps what it needs (bytes, or references to entries) before it returns. May lose, delay and repeat it;
	 * says nothing about that. `to` may be a node that is not in the configuration (one that is just
	 * joining, or of which this node hasn't heard yet): it is answered over any connection it has opened. */
	void (*send)(void *world, uint64_t to, const struct message *message);
	/* All that was given to send() has to leave by now: the driver goes on to what takes long, or its turn ends. */
	void (*send_now)(void *world);
	/* A MESSAGE_INSTALL and with it the newest durable snapshot's body, in chunks, at leisure; the other
	 * side's world calls driver_receive once all of it is there and verified. While one is on
	 * its way to that node another is not begun: this call is then ignored. */
	void (*send_snapshot)(void *world, uint64_t to, const struct message *install);
	/* A handle from install.file or driver_snapshot_taken that the driver doesn't want. */
	void (*file_discard)(void *world, void *file);

	/* Copy the state machine elsewhere; ends in driver_snapshot_taken. One at a time. */
	enum err (*snapshot_take)(void *world);
	/* The machine becomes what the newest durable snapshot says (machine_ops.restore). At the start, if the machine is
	 * behind it, and after each LOG_INSTALL. */
	enum err (*restore)(void *world, const struct snapshot_meta *meta);

	/* A batch has been applied and is visible: everything up to `index`. `requests` are those in it. */
	void (*applied)(void *world, uint64_t index, const struct applied_request *requests, size_t count);
	/* Who belongs has changed (at the start too): connect to these, let go of others. Not yet committed,
	 * perhaps; it is what the engine goes by. */
	void (*configuration)(void *world, const struct configuration *configuration);
	/* The end of what was begun under `ticket`: a barrier, a change of membership, a transfer, a snapshot. The
	 * complaint is empty on ERR_OK. */
	void (*finished)(void *world, uint64_t ticket, enum err err, uint64_t index,
	                 const struct complaint *complaint);
};
