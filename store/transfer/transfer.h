/* Exports the directory's contents record by record for a backup, and imports such records into a
 * new directory for a restore. common/backup/file.h defines the file that holds the records. */
#pragma once
#include "common/backup/file.h"
#include "store/directory.h"

/* An export in progress. It reads the directory as it was at one moment. */
struct directory_export;

/* Begins an export of the directory's current state. The cluster keeps working during the export,
 * but SQLite's write-ahead log grows until it ends. Any thread may call this. The caller ends the
 * export with directory_export_end, and keeps `directory` open until then. On failure
 * (ERR_NO_MEMORY, ERR_IO) *out is NULL. */
enum err directory_export_begin(struct directory *directory, struct directory_export **out,
                                struct complaint *complaint);

/* Returns the header for the backup, with the fields that the directory knows: the ids of the
 * cluster and of its wrapping keys (domain), the era (which restore or recovery the state follows),
 * the log index and time, the format version (level), the members, the last hashes of the audit
 * trail, and the numbers of records. The caller copies the struct and sets the rest (version, node,
 * taken_ms). The export owns the header and all that it points to. */
const Craton__BackupHead *directory_export_head(const struct directory_export *export);

/* Sets *out to the next record, or to NULL after the last. The record is valid until the next call.
 * Settings come first, then slots, then destroyed objects and slots, and then objects in the order
 * of their creation.
 *
 * Audit records and the stored results of requests are not exported. A retried request still finds
 * the objects that it created, because their ids are derived from the request's id
 * (node/object/creation.c). */
enum err directory_export_next(struct directory_export *export, const Craton__BackupRecord **out,
                               struct complaint *complaint);

/* Ends the export's read transaction and frees `export`, which may be NULL. */
void directory_export_end(struct directory_export *export);

/* An import in progress, which builds a new directory file from the records of a backup. */
struct directory_import;

/* Begins to build a new directory.db in `folder`, with the log index and time of the backup's
 * `head`. `key` is the cluster secret, which may differ from the secret of the cluster that made
 * the backup. The caller frees *out with directory_import_destroy.
 *
 * Returns ERR_MALFORMED if no cluster could have written `head`, and ERR_REFUSED if a newer program
 * wrote the backup. It can also return ERR_IO and ERR_NO_MEMORY. */
enum err directory_import_begin(const char *folder, const struct secret *key,
                                const Craton__BackupHead *head, struct directory_import **out,
                                struct complaint *complaint);

/* Validates `record` as strictly as an event from the log, and adds it to the new directory.
 * Records must come in the order of directory_export_next. Returns ERR_MALFORMED if no cluster
 * could have written the record, or else ERR_IO or ERR_NO_MEMORY on failure. */
enum err directory_import_add(struct directory_import *import, const Craton__BackupRecord *record,
                              struct complaint *complaint);

/* Commits the import, syncs the file, and gives it the name directory.db. The caller can then open
 * it with directory_open, and must prepare it for the cluster's restart with directory_refound
 * (store/transfer/refounding.h). */
enum err directory_import_finish(struct directory_import *import, struct complaint *complaint);

/* Frees `import`, which may be NULL. Unless directory_import_finish has succeeded, the unfinished
 * file is deleted. */
void directory_import_destroy(struct directory_import *import);
