/* The directory's file: how it is made, and how one is judged before a word of it is believed.
 *
 * Its application_id is "CRDH", and its user_version the cluster's level. The messages are in
 * common/messages/craton.proto and store/events.proto.
 *
 *   state      one row: applied index, leader's time, two row counts, the digest, and an HMAC of
 *              these
 *   objects    `body` is an Object, and `version` the index of its last change; the rowid is the
 *              order of creation
 *   search     the search index; `value` is the first 8 bytes of the SHA-256 of an attribute's
 *              value
 *   slots      `body` is a SlotState; a removed slot keeps a row without `life`, so that its id is
 *              not reused
 *   settings   named records (store/setting_types.h)
 *   requests   the result of each mutation, for retries. One entry erases an expired `carried`
 *              (ObjectCreated) in at most two rows. A ciphertext is kept there as the CKA_VALUE of
 *              an object without a seal
 *   history    an ObjectHistory for the object whose rowid is `place`
 *   destroyed  a Destroyed object or slot (store/destroyed.h)
 *   audit_...  the two chains and their index (audit_rows.h). A row's HMAC is in the digest, but
 *              `tag` keeps only two bytes of it */
#pragma once
#include "store/sql/database.h"
#include "store/sql/rows.h"

/* Makes an empty directory at `path`, whole or not at all. */
enum err schema_create(const char *path, const struct row_key *key, struct complaint *complaint);
enum err schema_set_version(struct database *database, uint32_t level);
/* The tables of the audit trail, of destroyed objects and of the objects' history exist from
 * ADDED_TABLES_LEVEL on. Creates those that are missing. */
enum err schema_add_tables(struct database *database, uint32_t level);
bool schema_has_added_tables(struct database *database);
bool schema_is_intact(struct database *database); /* SQLite's own check */
/* Reads all of it: SQLite's own check, every row's hash, their sum, the seal of the state, and that
 * what objects are found by is what they say. ERR_DAMAGED with what is wrong; `advice` ends the
 * line. ERR_REFUSED: a newer program wrote it. */
enum err schema_check(struct database *database, const char *path, const struct row_key *key,
                      const char *advice, struct state_row *state, struct complaint *complaint);

/* check.c: every page and index by SQLite's own check, every row against its hash, their sum
 * against the digest, the search rows against the objects. false: *wrong says in words what does
 * not hold. The state row in *state. `path` is the database's, half of which is read beside; nobody
 * writes it meanwhile. NULL: all is read through `database`, and so is what it has not committed
 * yet. */
bool check_rows(struct database *database, const char *path, const struct row_key *key,
                struct state_row *state, char *wrong, size_t wrong_size);
