/* Moves what is committed from SQLite's WAL into the database file. Only the writer's own
 * connection does that: up to SQLite 3.51.2 a checkpoint on one connection can lose pages that
 * another commits at the same time ("The WAL-Reset Bug", sqlite.org/wal.html).
 *
 * Waiting for the disk is left to a thread, so that the writer only copies pages. Each round has
 * three steps, taken after commits:
 *
 * 1. A reader's transaction begins. While it lasts the WAL doesn't start from its beginning, and no
 *    commit after it is copied. The thread forces the WAL to the disk.
 * 2. The writer copies the pages into the file without waiting for the disk. The thread forces the
 *    file to the disk.
 * 3. The reader's transaction ends.
 *
 * So the order is SQLite's own: WAL on the disk, pages copied, file on the disk, WAL overwritten. A
 * power cut in between finds the WAL whole, and the next start copies all of it again. */
#pragma once
#include "store/sql/database.h"

struct checkpoint;
struct checkpoint *checkpoint_create(const char *path); /* borrows `path`; NULL without memory */
/* before the writer is closed; waits for the disk */
void checkpoint_destroy(struct checkpoint *checkpoint);
/* The writer's thread, after a commit that left so many pages in the WAL. ERR_IO: the disk has
 * failed. */
enum err checkpoint_consider(struct checkpoint *checkpoint, struct database *writer, int pages);
/* The writer's thread: all of it at once, waiting for the disk. */
enum err checkpoint_move_all(struct checkpoint *checkpoint, struct database *writer);
/* What is committed by now is on the disk when it returns, in the WAL or in the file. Any thread;
 * blocks nobody. */
enum err checkpoint_sync(struct checkpoint *checkpoint);
/* Has a sync failed? Then all of the above fail without another one, until checkpoint_rewrite
 * succeeds. Waits for a sync that is under way. */
bool checkpoint_await_failure(struct checkpoint *checkpoint);
/* The writer's thread: writes the WAL and the file once more, and syncs them. ERR_IO. */
enum err checkpoint_rewrite(struct checkpoint *checkpoint, struct database *writer);
