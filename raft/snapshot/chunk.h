/* A snapshot's file in pieces, each the payload of one LINK_CHUNK:
 *
 *	u64 index ‖ u64 term ‖ u64 size of the file ‖ u64 offset of this piece ‖ block announcement ‖ block bytes
 *
 * The announcement (an encoded MESSAGE_INSTALL) comes with the first piece on a connection, and is empty after that. A transfer whose connection
 * has ended goes on with the next one, where the receiving end says what it has (greeting.h). */
#pragma once
#include "common/base/buf.h"
#include "common/base/err.h"
#include "raft/types/message.h"
#include "raft/snapshot/file.h"

#define CHUNK_SIZE (64u << 10) /* of file bytes: what a heartbeat may have to wait for; half a second at 1 Mbit/s */

/* How much of a file the receiving end has. All 0: none is under way. */
struct snapshot_place {
	uint64_t index, term, size, offset;
};

/* The sending end. */
struct snapshot_source;
/* Opens the file, which may lose its name while it is read. ERR_NOT_FOUND, ERR_TOO_BIG, ERR_IO, ERR_NO_MEMORY. */
enum err snapshot_source_open(const char *path, const struct message *install, struct snapshot_source **out);
/* Checks a piece of the file, before any of it is sent. Returns ERR_BUSY until the last piece, then ERR_OK or ERR_DAMAGED. */
enum err snapshot_source_check(struct snapshot_source *source, const struct snapshots *snapshots);
/* The next piece's payload into `out` (reset first); *is_last with the last one. ERR_IO. */
enum err snapshot_source_next(struct snapshot_source *source, struct buf *out, bool *is_last);
/* Nothing was sent of it since it was opened or resumed. */
bool snapshot_source_is_fresh(const struct snapshot_source *source);
/* Goes on from `place`, as a snapshot of the leader that `by` was opened for. false: `place` is not in this file. */
bool snapshot_source_resume(struct snapshot_source *source, const struct snapshot_source *by, const struct snapshot_place *place);
uint64_t snapshot_source_size(const struct snapshot_source *source);
void snapshot_source_close(struct snapshot_source *source); /* accepts NULL */

/* The receiving end. */
struct snapshot_sink {
	struct snapshots *snapshots;
	char *path;              /* of the file under way, NULL if none is */
	int fd;
	uint64_t index, term, size, offset;
	struct message install;
};
void snapshot_sink_init(struct snapshot_sink *sink, struct snapshots *snapshots);
/* One piece. When it was the last, *path (malloc) is the file and *install what announced it; both the caller's.
 * ERR_MALFORMED: a piece that doesn't follow those that have come, which stay. ERR_TOO_BIG, ERR_IO (no space, too), ERR_NO_MEMORY: nothing is under
 * way after these. */
enum err snapshot_sink_add(struct snapshot_sink *sink, const void *payload, size_t size, struct message *install,
                           char **path);
struct snapshot_place snapshot_sink_place(const struct snapshot_sink *sink);
void snapshot_sink_finish(struct snapshot_sink *sink); /* removes a file under way */
