/* The spool is a queue on disk for audit records that have not entered the Raft log yet. It is the
 * folder `audit` in the state folder. It holds records of changes that were made outside the log,
 * the counts of uses that a stopping node could not propose, and the last uses of keys by a node
 * that is cut off. Commands of cratond may add files while the node runs, but only the node removes
 * them.
 *
 * Each file holds one batch (batch.h), which is a sequence of UsageCounted messages, each preceded
 * by its size as a u32. */
#pragma once
#include "common/base/buf.h"
#include "common/base/err.h"
#include "common/base/id.h"
#include "common/base/path.h"
#include "common/messages/craton.pb-c.h"

#define SPOOL_FOLDER "audit"
#define SPOOL_FILES_MAX 1024

/* Applications can fill only this part of the spool, so that they cannot block an administrator. */
#define SPOOL_CLIENT_FILES_MAX (SPOOL_FILES_MAX / 4)

/* Writes `batch`, a sequence of packed audit records, to a new file in the spool (the queue on disk
 * for records that are not in the Raft log yet). The file is durable when the function returns. The
 * node later proposes the files to Raft in the order of their `order_us`. Returns ERR_TOO_BIG if
 * the spool has SPOOL_FILES_MAX files already, or ERR_IO or ERR_NO_MEMORY. */
enum err spool_add(const char *state_folder, int64_t order_us, const struct buf *batch);

/* Returns the path that spool_add gives to `batch`. */
struct path spool_name_file(const char *state_folder, int64_t order_us, const struct buf *batch);

/* Writes the audit `record` of one change to the spool (the queue on disk for records that are not
 * in the Raft log yet). The record is dated with the present time. The errors are those of
 * spool_add. If `is_limited` is false, the record is written even if the spool is full. That is
 * meant for root's records, so that a client which has filled the spool cannot block a recovery. */
enum err spool_add_change(const char *state_folder, const Craton__AuditRecord *record,
                          bool is_limited);

/* Works like spool_add_change for a record that an application has asked for, up to
 * SPOOL_CLIENT_FILES_MAX files. The trail gets one record for each `request`. */
enum err spool_add_request(const char *state_folder, const Craton__AuditRecord *record,
                           const struct id *request);

/* Sets *path to the path of the first file in the spool, the queue on disk for audit records that
 * the node must still propose to Raft. The caller frees it with free(). Returns ERR_NOT_FOUND if
 * the spool is empty, or ERR_IO or ERR_NO_MEMORY. */
enum err spool_find_first(const char *state_folder, char **path);

/* Reads a file of the spool into the empty `batch`. Returns ERR_DAMAGED if it does not match the
 * checksum in its name, or an error of file_read. */
enum err spool_read(const char *path, struct buf *batch);

/* Removes the temporary files that interrupted writes have left in the spool, the folder of audit
 * records that are not in the Raft log yet. */
void spool_sweep(const char *state_folder);
