/* Checkpoints copy committed pages from SQLite's write-ahead log (WAL) into the database file. Only
 * the writer's own connection copies pages. Up to SQLite 3.51.2, a checkpoint on one connection can
 * lose pages that another connection commits at the same time ("The WAL-Reset Bug",
 * sqlite.org/wal.html).
 *
 * A background thread does the syncs, so that the writer normally does not wait for the disk. A
 * checkpoint has three steps. The writer takes each step after one of its commits:
 *
 * 1. A read transaction begins on a separate connection. While it lasts, SQLite does not restart
 *    the WAL from its beginning, and copies no later commit. The thread syncs the WAL.
 * 2. The writer copies the pages into the database file, without a sync. The thread syncs the file.
 * 3. The read transaction ends.
 *
 * This keeps SQLite's own order: sync the WAL, copy the pages, sync the file, and only then
 * overwrite the WAL. After a power failure at any point the WAL is complete, and the next start
 * copies all of it again. */
#pragma once
#include "store/sql/database.h"

struct checkpoint;

/* Creates the checkpoint state for the database file `path`. The string is borrowed, and must
 * outlive the result. Returns NULL if memory runs out. */
struct checkpoint *checkpoint_create(const char *path);

/* Waits for a running sync, stops the background thread and frees `checkpoint`, which may be NULL.
 * It must be called before the writer's connection is closed. */
void checkpoint_destroy(struct checkpoint *checkpoint);

/* Takes the next step of a checkpoint, or begins one if the write-ahead log has grown enough. The
 * writer's thread calls this after each commit. `pages` is the number of pages in the write-ahead
 * log. Returns ERR_IO if the disk has failed. */
enum err checkpoint_consider(struct checkpoint *checkpoint, struct database *writer, int pages);

/* Performs a whole checkpoint at once, and waits for the disk. It copies all pages that no reader
 * still needs in the write-ahead log. Only the writer's thread calls this. Returns ERR_IO if the
 * disk has failed. */
enum err checkpoint_move_all(struct checkpoint *checkpoint, struct database *writer);

/* Makes all transactions committed so far durable, by syncing the write-ahead log. Any thread may
 * call this, and it blocks neither the writer nor the readers. Returns ERR_IO if this sync or an
 * earlier one has failed. */
enum err checkpoint_sync(struct checkpoint *checkpoint);

/* Waits for a running background sync, and returns true if any sync has failed. After such a
 * failure, checkpoint_consider, checkpoint_move_all and checkpoint_sync return ERR_IO without
 * trying again, until checkpoint_rewrite succeeds. */
bool checkpoint_await_failure(struct checkpoint *checkpoint);

/* Recovers from a failed sync, after which the kernel may have dropped unwritten pages. Writes the
 * write-ahead log and the database file once more, and syncs both. Only the writer's thread calls
 * this. Returns ERR_IO if the disk still fails. */
enum err checkpoint_rewrite(struct checkpoint *checkpoint, struct database *writer);
