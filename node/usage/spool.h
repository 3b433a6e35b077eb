/* Batches (batch.h) that wait in the folder `audit` of the state folder, one in each file: changes
 * that were made outside the log, and the sums that a stopping node could not propose. Commands of
 * cratond add files while the node runs; only the node removes them.
 *
 * A file is a sequence of u32 size ‖ UsageCounted. */
#pragma once
#include "common/base/buf.h"
#include "common/base/err.h"
#include "common/messages/craton.pb-c.h"

#define SPOOL_FOLDER "audit"
#define SPOOL_FILES_MAX 1024

/* Durable when it returns. Files are proposed in the order of `order_us`. ERR_TOO_BIG: the spool is
 * full. ERR_IO, ERR_NO_MEMORY. */
enum err spool_add(const char *state_folder, int64_t order_us, const struct buf *batch);
/* The same for one record of the chain of changes, which gets the present time. Root's records need
 * not be limited: a client that has filled the spool must not block a recovery. */
enum err spool_add_change(const char *state_folder, const Craton__AuditRecord *record,
                          bool is_limited);
/* The path of the first file; free(). ERR_NOT_FOUND: there is none. ERR_IO, ERR_NO_MEMORY. */
enum err spool_find_first(const char *state_folder, char **path);
/* Removes the files of interrupted writes. */
void spool_sweep(const char *state_folder);
