/* A page guard notices when the disk returns other bytes than SQLite has written. It keeps a
 * checksum of each page of one database and of its write-ahead log, and compares it at each read,
 * also of a part of a page. So it also covers SQLite's indexes, which have no HMACs, and a valid
 * but outdated page.
 *
 * The checksums are only in memory, so the file's format does not change. A page that this process
 * has not written gets its checksum at the first read. The owner must therefore check all rows
 * through guarded connections (schema_check) before it trusts the file.
 *
 * Any thread may call these functions. All of them accept a `guard` of NULL, which guards nothing.
 */
#pragma once
#include "common/base/err.h"
#include <sqlite3.h>
#include <stdbool.h>

struct page_guard;

/* Returns NULL if memory runs out. The guard must outlive the connections that use it. */
struct page_guard *page_guard_create(void);
void page_guard_destroy(struct page_guard *guard);

/* Returns the name of the VFS with which a guarded connection must be opened. */
const char *page_guard_get_vfs(void);

/* Guards the connection `db`, which has run no statement yet. A read of a damaged or unreadable
 * page then fails with SQLITE_CORRUPT. */
void page_guard_attach(struct page_guard *guard, sqlite3 *db);

/* Works like sqlite_file_rewrite, for the main file or the write-ahead log of a connection with the
 * guard's VFS. It checks nothing, because a failed write leaves bytes that no reader will use. It
 * changes no checksum either, so a page that is damaged here is refused at its next read. */
int page_guard_rewrite(sqlite3_file *file);

/* Tells the guard that the writer has committed, or that the first check of all rows has passed.
 * Transactions that begin later must see the pages that were written until now. */
void page_guard_commit(struct page_guard *guard);

/* Tells the guard that the writes since page_guard_commit may have been rolled back. */
void page_guard_roll_back(struct page_guard *guard);

/* Records damage that was found in another way. `what` continues a sentence that begins with the
 * file's name. The first description is kept. */
void page_guard_note_damage(struct page_guard *guard, const char *what);

/* Returns true if damage was found, and then describes it in `what`. Cheap if `what` is NULL. */
bool page_guard_has_damage(struct page_guard *guard, struct complaint *what);

/* Forgets the checksums and the damage, for a new file. No guarded connection may be open. */
void page_guard_reset(struct page_guard *guard);
