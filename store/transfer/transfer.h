/* The directory's contents out of it and into a new one, record by record: for backups. */
#pragma once
#include "common/backup/file.h"
#include "store/directory.h"

struct directory_export;
/* As of one moment; the cluster goes on, but its write-ahead log grows until the export ends.
 * ERR_NO_MEMORY, ERR_IO. Any thread. The directory stays open until then. */
enum err directory_export_begin(struct directory *directory, struct directory_export **out,
                                struct complaint *complaint);
/* What the directory knows of it: cluster, domain, era, index, time, level, members, numbers of
 * records. The node sets the rest (version, node, taken_ms) in a copy of the struct. Strings and
 * bytes are the export's. */
const Craton__BackupHead *directory_export_head(const struct directory_export *export);
/* The next record: settings, slots, destroyed ones, objects in the order of their creation; NULL
 * after the last. Valid until the next call. Records of requests are left out: what a request has
 * created is found by the object's id, which is made of the request's (node/object/creation.c). */
enum err directory_export_next(struct directory_export *export, const Craton__BackupRecord **out,
                               struct complaint *complaint);
void directory_export_end(struct directory_export *export); /* accepts NULL */

/* A new directory.db in `folder` with these contents, as of the head's index and time; `key` is the
 * cluster secret, another one than before perhaps. What a record says is checked as an event is.
 * ERR_MALFORMED: nothing that a cluster could have written; ERR_REFUSED: a newer program wrote it;
 * ERR_IO, ERR_NO_MEMORY. */
struct directory_import;
enum err directory_import_begin(const char *folder, const struct secret *key,
                                const Craton__BackupHead *head, struct directory_import **out,
                                struct complaint *complaint);
enum err directory_import_add(struct directory_import *import, const Craton__BackupRecord *record,
                              struct complaint *complaint);
/* All of it is on the disk, and directory_open opens it, for directory_refound (refounding.h) to
 * give it its place in the log. */
enum err directory_import_finish(struct directory_import *import, struct complaint *complaint);
/* accepts NULL; without finish nothing is left of it */
void directory_import_destroy(struct directory_import *import);
