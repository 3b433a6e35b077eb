/* Creates the directory's SQLite file, and checks the integrity of an existing file before its
 * contents are trusted.
 *
 * The file's application_id is "CRDH". Its user_version is the cluster's level, the version of its
 * formats (store/level.h). The rows have keyed hashes (HMACs), whose sum is the directory's
 * *digest*. The messages named below are defined in common/messages/craton.proto and
 * store/events.proto. The tables are:
 *
 *   state      A single row with the applied log index, the leader's time, the numbers of objects
 *              and of requests, the digest, and an HMAC of these values.
 *   objects    The token objects. `body` is an Object, and `version` is the log index of its last
 *              change. The rowid gives the order of creation.
 *   search     The index for finding objects by attribute. `value` is the first 8 bytes of the
 *              SHA-256 of the attribute's value.
 *   slots      The slots. `body` is a SlotState. A removed slot keeps a row whose `life` is 0, so
 *              that its id is not reused.
 *   settings   Named records (store/setting_types.h).
 *   requests   The result of each mutation, for retries. `carried` is an object that the client
 *              keeps itself (ObjectCreated.carried). A ciphertext is stored there as the
 *              CKA_VALUE of an object that is not sealed. Each log entry erases an expired
 *              `carried` in at most two rows.
 *   history    The ObjectHistory of the object whose rowid is `place` (store/object/history.h).
 *   destroyed  The objects and slots that can still be undeleted (store/object/destroyed.h).
 *   audit_...  The two chains of the audit trail and their index (store/sql/audit_rows.h). The
 *              digest includes a row's whole HMAC, but the column `tag` stores only two bytes. */
#pragma once
#include "store/sql/database.h"
#include "store/sql/rows.h"

/* Creates an empty directory file at `path`. It is built under a temporary name and then renamed,
 * so a crash leaves no partial file at `path`. `key` is the key for the hashes of the rows. */
enum err schema_create(const char *path, const struct row_key *key, struct complaint *complaint);

/* Sets the file's user_version to `level`, the cluster's format version. */
enum err schema_set_version(struct database *database, uint32_t level);

/* Creates the tables for the audit trail, for destroyed objects and for the objects' histories, if
 * they are missing. Does nothing if `level` is below ADDED_TABLES_LEVEL, so that an older release
 * can still open the file. */
enum err schema_add_tables(struct database *database, uint32_t level);

/* Returns true if the file has exactly the expected tables and indexes, including the tables that
 * schema_add_tables creates. */
bool schema_has_added_tables(struct database *database);

/* Runs SQLite's own integrity check (PRAGMA integrity_check), and returns true if the file
 * passes. */
bool schema_is_intact(struct database *database);

/* Checks the whole directory file `path`, which `database` has open, and reads its state row into
 * `state`. It checks the file's type, version and tables, and then everything that check_rows
 * checks.
 *
 * Returns ERR_DAMAGED if a check fails. `complaint` then says what is wrong, and ends with
 * `advice`, unless that is NULL. Returns ERR_REFUSED if a newer program wrote the file.
 *
 * If `database` is in a transaction, the file may be written during the check, and `path` is only a
 * name for the complaint. */
enum err schema_check(struct database *database, const char *path, const struct row_key *key,
                      const char *advice, struct state_row *state, struct complaint *complaint);

/* Checks the contents of a directory (store/sql/check.c), and reads its state row into *state. It
 * verifies the HMAC of the state row, runs SQLite's integrity check, and verifies each row's hash.
 * The sum of the hashes must equal the digest, and the search index must match the objects. Returns
 * false if a check fails, and then describes the fault in the buffer `wrong`.
 *
 * If `path` is the database's file, a second thread checks part of the tables through its own
 * connection. The file must then not be written during the check. If `path` is NULL, everything is
 * read through `database`, including its uncommitted changes. */
bool check_rows(struct database *database, const char *path, const struct row_key *key,
                struct state_row *state, char *wrong, size_t wrong_size);
