/* The internals of the directory, the replicated SQLite database that is Raft's state machine. Only
 * files of store/ include this header. store/directory.h is the public interface.
 *
 * The Raft thread is the only writer. It applies a *batch* of log entries in one SQLite
 * transaction. Unless a comment says otherwise, a function that takes a `struct directory` is for
 * that thread, and a function that writes must be called inside a batch. A function that takes a
 * `struct database` reads through that connection, which may also be a reader's.
 *
 * Every row has a keyed hash, and the sum of all hashes is the directory's *digest*. The table_
 * functions keep the digest and the search index up to date. The cluster's *level* is the version
 * of its formats (store/level.h). An *era* is the time between two restores or recoveries
 * (store/transfer/refounding.h). */
#pragma once
#include "store/sql/audit_rows.h"
#include "store/sql/checkpoint.h"
#include "store/sql/database.h"
#include "store/directory.h"
#include "store/level.h"
#include "store/released_levels.h"
#include "store/sql/rows.h"
#include "store/size.h"
#include "store/sql/slot_cache.h"
#include <stdatomic.h>

/* The name of the directory's database file in a node's state folder. */
#define DIRECTORY_FILE "directory.db"

/* The number of witnesses that struct witnesses can hold. A further witness is treated like a node
 * with a token, which only means that changes wait until it has applied them too. */
#define WITNESSES_MAX 8

/* A cache of the ids of the current members that are witnesses (voters without a token). */
struct witnesses {
	/* The version of the member records (directory.members) from which the cache was filled. */
	uint64_t version;

	uint64_t ids[WITNESSES_MAX];
	size_t count;
};

/* The notifications that a batch of log entries has caused. They are passed to the callbacks of
 * struct directory_watch after the batch is committed, when readers can see its changes. */
struct news {
	/* The ids of the objects that were destroyed or changed. The array has `gone_count`
	 * elements. */
	struct id *gone;
	size_t gone_count;

	/* The ids of the slots that were removed, or erased by C_InitToken. The array has
	 * `reset_count` elements. */
	uint32_t *reset;
	size_t reset_count;

	/* True if a setting, a member record or the list of certificates has changed. */
	bool has_setting;
};

/* An open directory. Other threads than the Raft thread use only the atomic fields, the fields that
 * never change, and the parts that have their own lock. */
struct directory {
	/* The path of the database file. */
	char *path;

	/* The HMAC key for the hashes of the rows. It is derived from the cluster secret. */
	struct row_key key;

	/* The checksums of the file's pages, and the damage that was found. It has its own lock. */
	struct page_guard *guard;

	/* The only connection that writes the database. It belongs to the Raft thread. */
	struct database writer;

	/* True while `writer` has an open transaction for a batch of log entries. */
	bool in_batch;

	/* The applied index, the log time, the row counts and the digest, including the changes of
	 * the uncommitted batch. */
	struct state_row state;

	/* The cluster's level (format version) as of the log entry that is being applied. */
	uint32_t level;

	/* The cluster's level as of the last commit, for other threads to read. */
	_Atomic uint32_t open_level;

	/* The log index of the last change to a member record, including the uncommitted batch. */
	uint64_t members;

	/* The log index of the last committed change to a member record, for other threads to
	 * read. */
	_Atomic uint64_t open_members;

	/* The Raft thread's cache of the members that are witnesses. */
	struct witnesses witnesses;

	/* `certificates` is the number of entries in the list of certificates. `revocations` is the
	 * number of revocations applied so far (store/cluster/certificates.h). */
	uint64_t certificates, revocations;

	/* The number of certificate revocations as of the last commit, for other threads to
	 * read. */
	_Atomic uint64_t open_revocations;

	/* The cluster's era, which changes with each restore or recovery
	 * (store/transfer/refounding.h). Any thread may read it. */
	_Atomic uint64_t open_era;

	/* The index of the log entry that is being applied. */
	uint64_t index;

	/* The time at which the log entry that is being applied was proposed, by its leader's wall
	 * clock. */
	int64_t now_ms;

	/* The client and node that sent the event that is being applied, for the audit trail. NULL
	 * if the event names none, or if no event is being applied. */
	const Craton__EventSource *source;

	/* The notifications that `watch` receives once the current batch is committed. */
	struct news news;

	/* The writer's state of the audit trail: the ends of both chains, and their limits. */
	struct audit_trail audit;

	/* The packed object that the current request returns to its client instead of storing it as
	 * a token object (ObjectCreated.carried). It is saved with the request's result, so that a
	 * retry gets the same object. */
	struct buf carried;

	/* The callbacks that tell the rest of the node about committed changes. */
	struct directory_watch watch;

	/* The index of the last log entry whose changes are committed, for other threads to
	 * read. */
	_Atomic uint64_t applied;

	/* A log index at or above that of the last entry that took something away, such as a key or
	 * a login. Raft reads it through machine_ops.revoked, and any thread may read it. It rises
	 * before readers see that entry's changes. */
	_Atomic uint64_t revoked;

	/* The pool of read-only connections, which any thread may borrow from. */
	struct readers *readers;

	/* The cache of recently read slots. It has its own lock. */
	struct slot_cache slot_cache;

	/* The progress of counting the keys with a period. It has its own lock. */
	struct period_scan *period_scan;

	/* The state of copying SQLite's write-ahead log into the database file. */
	struct checkpoint *checkpoint;

	/* The size up to which the directory may grow (store/size.h). */
	uint64_t size_max;

	/* The values of directory_used and directory_disk_unit (store/size.h), in bytes.
	 * size_measure and size_commit update them. */
	_Atomic uint64_t used, disk_unit;

	/* The monotonic time after which `disk_unit` is measured again. */
	int64_t disk_look_ms;

	/* True between table_search_defer and table_search_load, while the search rows of new
	 * objects go to a temporary table. */
	bool defers_search;
};

/* ---- store/transfer/snapshot.c: loading the state from the file */

/* Reloads from the database everything that `directory` caches in memory, such as the level, the
 * era and the state of the audit trail. `state` is the state row that the caller has read from the
 * file. This is needed at start, after a snapshot is installed, and after a failed write. */
enum err directory_take_state(struct directory *directory, const struct state_row *state);

/* Makes the applied index that directory_take_state has loaded visible to other threads, and tells
 * the directory's watch that anything may have changed. */
void directory_publish_state(struct directory *directory);

/* ---- store/directory.c: the writer's connection */

/* Opens the writer's connection, checks the whole file, and reads its state row into `state`. */
enum err directory_open_writer(struct directory *directory, struct state_row *state,
                               struct complaint *complaint);

/* Drops the unfinished batch, and closes the writer's connection if it is open. */
void directory_close_writer(struct directory *directory);

/* ---- store/directory.c: notifications about a batch */

/* Notes that the object `id` was destroyed or changed. Returns ERR_NO_MEMORY on failure. */
enum err news_gone(struct news *news, const struct id *id);

/* Notes that `slot` was removed, or erased by C_InitToken. Returns ERR_NO_MEMORY on failure. */
enum err news_reset(struct news *news, uint32_t slot);

/* Calls the callbacks of `watch` for all notifications in `news`, and then empties `news`. */
void news_tell(struct news *news, const struct directory_watch *watch);

/* Frees the memory of `news`, and drops any notifications that were not delivered. */
void news_finish(struct news *news);

/* ---- store/sql/tables.c: the rows of objects and slots */

/* Steps through all rows of `statement`, and subtracts the hash in `column` of each row from the
 * directory's digest. The caller then deletes or replaces these rows. Unless `count` is NULL,
 * *count is decremented for each row. Resets `statement`. Returns ERR_DAMAGED if a hash is
 * malformed. */
enum err table_subtract_rows(struct directory *directory, sqlite3_stmt *statement, int column,
                             uint64_t *count);

/* Sets *version to the log index of the last change of the object `id`. Returns ERR_NOT_FOUND if
 * `slot` has no such object. */
enum err table_object_find(struct directory *directory, uint32_t slot, const struct id *id,
                           uint64_t *version);

/* Reads the object `id` of `slot`. The caller frees *out with craton__object__free_unpacked.
 * Returns ERR_NOT_FOUND if there is no such object. */
enum err table_object_read(struct directory *directory, uint32_t slot, const struct id *id,
                           Craton__Object **out);

/* Inserts `object` with its search rows, and records its creation in its history. No object with
 * the same slot and id may exist. `version` is the log index of the change. */
enum err table_object_add(struct directory *directory, const Craton__Object *object,
                          uint64_t version);

/* Inserts `object` from a backup, with the rowid `place`, which must be above the rowids of all
 * other objects. `slot` is the object's own slot, or the number under which the objects of its
 * destroyed slot are kept (store/object/destroyed.h). No history is recorded. */
enum err table_object_put(struct directory *directory, uint32_t slot, const Craton__Object *object,
                          uint64_t version, uint64_t place);

/* Replaces the stored object that has the slot and id of `object`, and updates its search rows and
 * its history. `version` is the log index of the change. Returns ERR_NOT_FOUND if there is no such
 * object. */
enum err table_object_change(struct directory *directory, const Craton__Object *object,
                             uint64_t version);

/* Deletes the object `id` with its search rows and its history. Returns ERR_NOT_FOUND if `slot` has
 * no such object. */
enum err table_object_remove(struct directory *directory, uint32_t slot, const struct id *id);

/* Postpones the indexing of new objects until table_search_load, which is much faster for very many
 * objects, as in a restore. Until then the caller must not change, remove or search for any
 * object. */
enum err table_search_defer(struct directory *directory);

/* Writes the search rows of all objects that were added since table_search_defer, in one sorted
 * pass. Later objects are indexed at once again. */
enum err table_search_load(struct directory *directory);

/* Deletes all objects of `slot`, with their search rows and their histories. */
enum err table_objects_remove_all(struct directory *directory, uint32_t slot);

/* Reads `slot` into `out`. Returns ERR_NOT_FOUND if the slot never existed or was removed. */
enum err table_slot_read(struct directory *directory, uint32_t slot, struct slot_record *out);

/* Reads the access list of `slot`. The caller frees `out` with slot_access_finish, also after an
 * error. Returns ERR_NOT_FOUND if the slot never existed. A removed slot has an empty list. */
enum err table_slot_access(struct directory *directory, uint32_t slot, struct slot_access *out);

/* Inserts the row of a new slot, with `access` as its access list. */
enum err table_slot_add(struct directory *directory, const struct slot_record *slot,
                        const struct slot_access *access);

/* Replaces the row of an existing slot. If `access` is NULL, the slot keeps its access list. */
enum err table_slot_change(struct directory *directory, const struct slot_record *slot,
                           const struct slot_access *access);

/* Marks `slot` as removed. An empty row stays in the table, so that the slot's id is never reused.
 * The slot's objects are not touched. */
enum err table_slot_remove(struct directory *directory, uint32_t slot);

/* Sets *slot to the highest slot id in the table, including removed slots, or to 0 if there has
 * never been a slot. */
enum err table_slot_last(struct directory *directory, uint32_t *slot);

/* ---- store/sql/requests.c: the stored results of requests, which make retries idempotent */

/* Returns ERR_OK if the result of the request `id` is stored, which means that the request was
 * applied already. Returns ERR_NOT_FOUND otherwise. */
enum err table_request_known(struct directory *directory, const struct id *id);

/* Works like directory_find_bound_key (store/bound_key.h), on the connection `database`. */
enum err request_find_bound_key(struct database *database, const struct id *key, struct id *out);

/* Sets *may to true if the result of a request that was applied after the log index `since` may
 * have been pruned. The directory then cannot tell whether such a request was applied. */
enum err table_request_forgotten(struct directory *directory, uint64_t since, bool *may);

/* Stores the result of a request, so that a retry gets the same result and is not applied again. */
enum err table_request_add(struct directory *directory, const struct request_row *row);

/* Deletes up to two of the oldest results of requests, if they are too many or too old
 * (REQUESTS_MAX, REQUEST_AGE_MS). It is called once for each log entry. */
enum err table_requests_prune(struct directory *directory);

/* Erases the object that was saved for retries (ObjectCreated.carried) from up to two results of
 * requests that are older than CARRIED_AGE_MS. The rest of each result stays. */
enum err table_carried_prune(struct directory *directory);

/* Erases the objects that were saved for retries (ObjectCreated.carried) from all results of
 * requests in `slot`. It is called when the slot is removed, or erased by C_InitToken. Slot 0
 * stands for all slots. */
enum err table_carried_remove_all(struct directory *directory, uint32_t slot);

/* ---- store/sql/settings.c: the table `settings` (store/setting_types.h) */

/* Appends the value of the setting `name` to `out`. Returns ERR_NOT_FOUND if the setting does not
 * exist, and ERR_NO_MEMORY if `out` cannot take the value. */
enum err setting_read(struct database *database, const char *name, struct buf *out);

/* Reads a setting whose value consists of `count` big-endian u64 into `numbers`. All numbers are 0
 * if the setting does not exist or has another size, and that is not an error. */
enum err setting_read_numbers(struct database *database, const char *name, uint64_t *numbers,
                              size_t count);

/* Sets *is_equal to true if the setting `name` exists and has exactly the bytes of `value`. */
enum err setting_compare(struct database *database, const char *name, const struct bytes *value,
                         bool *is_equal);

/* Calls `visit` for each setting whose name begins with `prefix`, in the order of the names. An
 * error from `visit` stops the iteration and is returned, except that ERR_NOT_FOUND becomes
 * ERR_OK. */
enum err settings_visit(struct database *database, const char *prefix, setting_visitor *visit,
                        void *context);

/* Creates or replaces the setting `name`. */
enum err table_setting_write(struct directory *directory, const char *name,
                             const struct bytes *value);

/* Creates or replaces the setting `name`. Its value is the `count` numbers as big-endian u64. */
enum err table_setting_write_numbers(struct directory *directory, const char *name,
                                     const uint64_t *numbers, size_t count);

/* Creates or replaces the setting `name`. Its value is the packed `message`. */
enum err table_setting_write_message(struct directory *directory, const char *name,
                                     const ProtobufCMessage *message);

/* Deletes the setting `name`. It is not an error if the setting does not exist. */
enum err table_setting_remove(struct directory *directory, const char *name);

/* ---- Converting between rows and structs */

/* Reads the single row of the table `state`, which has the applied index and the digest. Its HMAC
 * is not verified. Returns ERR_DAMAGED if the row is missing or malformed. */
enum err state_read(struct database *database, struct state_row *row);

/* Writes `row` as the single row of the table `state`, with a new HMAC under `key`. */
enum err state_write(struct database *database, const struct row_key *key,
                     const struct state_row *row);

/* Parses `body`, a packed SlotState, into `out`. Unless `access` is NULL, it receives the access
 * list, which the caller frees with slot_access_finish. Returns false if `body` is malformed or
 * memory runs out. A removed slot is parsed too; SLOT_IS_REMOVED recognises it. */
bool slot_unpack(const void *body, size_t size, struct slot_record *out,
                 struct slot_access *access);

/* Calls slot_unpack on the first column of the current row of `statement`. */
bool slot_unpack_row(sqlite3_stmt *statement, struct slot_record *out, struct slot_access *access);

/* Appends `slot` and its access list to `out`, as a packed SlotState. Returns ERR_NO_MEMORY on
 * failure. */
enum err slot_pack(const struct slot_record *slot, const struct slot_access *access,
                   struct buf *out);

/* Is true if `record`, a struct slot_record, is the empty row that a removed slot leaves behind. */
#define SLOT_IS_REMOVED(record) ((record)->life == 0)

/* Parses the current row of `statement` into `row`. The first columns must be applied, id, time,
 * slot, outcome and objects of the table `requests`. row->carried is left empty. Returns false if
 * the row is malformed. */
bool request_row_read(sqlite3_stmt *statement, struct request_row *row);

/* Returns the object's CKA_PRIVATE, or false if it lacks that attribute. */
bool stored_object_is_private(const Craton__Object *object);

/* Returns true if the directory may store `object`, and then sets *id to the object's id. The
 * object needs a slot and an id that are not zero, and attributes that are sorted by type and
 * within the size limits. Returns false if `object` is NULL. */
bool object_is_well_formed(const Craton__Object *object, struct id *id);

/* ---- store/apply/slots.c: slots and their PINs */

/* Reads the slot that an event refers to into `out`, and sets record->slot and record->outcome. The
 * outcome is OUTCOME_NOT_FOUND if the slot cannot be read. It is OUTCOME_STALE if `generation` is
 * neither 0 nor the slot's generation, which grows with each PIN change and C_InitToken. Otherwise
 * it is OUTCOME_DONE. */
enum err slot_find(struct directory *directory, uint32_t slot, uint64_t generation,
                   struct slot_record *out, struct request_record *record);

/* Returns the PIN record of `role` inside `slot`, or NULL if `role` is neither the user nor the
 * SO. */
struct pin_record *slot_pin(struct slot_record *slot, Craton__Role role);

/* Ends all logins to `slot` by advancing its two login counters, which invalidates the tickets
 * issued so far. Only the struct is changed. The caller writes it with table_slot_change. */
void slot_end_logins(const struct directory *directory, struct slot_record *slot);

/* ---- store/apply/access_lists.c: the access lists of slots */

/* Sets *is_read_only to true if `event` names a client (Event.slot_client) to which the slot's
 * access list does not give all rights. The caller then refuses the event. */
enum err slot_judge_client(struct directory *directory, const Craton__Event *event,
                           bool *is_read_only);

/* Returns true if an access list gives a client limited rights although the cluster is below
 * RIGHTS_LEVEL. The event then counts as malformed, because nodes of earlier releases treat it so.
 */
bool slot_names_rights_early(const struct directory *directory, char *const *entries, size_t count);

struct event_record;

/* Appends an audit record with `action` about the event's slot, which lists the `count` entries of
 * its access list. */
enum err slot_record_access_list(struct event_record *record, const char *action,
                                 char *const *names, size_t count);

/* ---- store/apply/slot_identity.c: the ids and labels of slots */

/* Sets *id to the id for the next new slot, or to 0 if all ids are used up. */
enum err table_slot_next(struct directory *directory, uint32_t *id);

/* Sets *is_taken to true if a slot with another id than `except` has the label `label`. Trailing
 * blanks are ignored, and a blank label is never taken. */
enum err slot_label_find(struct database *database, uint32_t except, const char *label,
                         bool *is_taken);

/* ---- store/cluster/era.c: the era */

/* Returns the value that follows `last` in a counter that grows at most once per log entry, such as
 * a slot's login counter. From NUMBERS_LEVEL on, the result is also above the cluster's era. So a
 * restored cluster never repeats a value that it gave out after the backup was taken. */
uint64_t era_next_number(const struct directory *directory, uint64_t last);

/* ---- store/apply/logins.c: the counts of wrong PINs (store/slot/guesses.h) */

/* Ends the lockouts and clears the counts of wrong PINs of all clients, for `role` in `slot`. */
enum err table_guesses_unlock(struct directory *directory, uint32_t slot, Craton__Role role);

/* Forgets all clients and their wrong PINs for both roles of `slot`. The settings that held them
 * stay, with empty values. */
enum err table_guesses_remove(struct directory *directory, uint32_t slot);

/* ---- store/apply/quota.c: the usage of slots (store/slot/quota.h) */

/* Adds `stored` to the usage of the slot `slot_id`. Unless `replaced` is NULL, the usage of the
 * object with that id is subtracted, so call this before the object's row is written. If the quota
 * has no room, nothing changes and record->outcome becomes OUTCOME_OVER_QUOTA. Does nothing for a
 * slot without a quota. */
enum err quota_charge(struct directory *directory, uint32_t slot_id, const struct id *replaced,
                      struct slot_usage stored, struct request_record *record);

/* Subtracts `freed` from the usage of the slot `slot_id`. Does nothing if the slot has no quota, or
 * does not exist. */
enum err quota_release(struct directory *directory, uint32_t slot_id, struct slot_usage freed);

/* Recomputes slot->usage from the tables, including the destroyed objects that are still kept. The
 * usage is 0 for a slot without a quota. The caller writes the slot's row. */
enum err quota_recount(struct directory *directory, struct slot_record *slot);

/* ---- store/level.c: the cluster's level */

/* Loads the cluster's level from the database into `directory`, and creates any tables of that
 * level that are missing. It is part of directory_take_state. */
enum err directory_take_level(struct directory *directory);

/* Raises the cluster's level to the decimal number in `text`, and sets record->outcome to
 * OUTCOME_DONE. A level that is not above the current one changes nothing, but has the same
 * outcome. If `text` is invalid or above LEVEL_KNOWN, the outcome is left as it is. */
enum err apply_level(struct directory *directory, const struct bytes *text,
                     struct request_record *record);

/* ---- store/cluster/members.c and store/cluster/era.c: the member records and the era */

/* Loads the version of the member records from the database into `directory`. It is part of
 * directory_take_state. */
enum err directory_take_members(struct directory *directory);

/* Loads the cluster's era from the database into `directory`. It is part of
 * directory_take_state. */
enum err directory_take_era(struct directory *directory);

/* Implements machine_ops.is_witness: returns true if the current member `id` is a witness (a voter
 * without a token). `machine` is the struct directory. */
bool directory_is_witness(void *machine, uint64_t id);

/* Returns true if `member` has a name and an address, and all its fields are within their
 * limits. */
bool member_is_well_formed(const Craton__Member *member);

struct members;

/* Reads all member records through the connection `database`. After ERR_OK the caller frees `out`
 * with members_finish. */
enum err members_load(struct database *database, struct members *out);

/* Reads the cluster's era from the settings. *era is 0 if the cluster was never restored or
 * recovered. Returns ERR_DAMAGED if the setting is not a number. */
enum err era_read(struct database *database, uint64_t *era);

/* ---- store/cluster/member_events.c: changes to the member records */

/* Creates or replaces the record of `member`. The log index `index` becomes the record's
 * version. */
enum err table_member_write(struct directory *directory, const Craton__Member *member,
                            uint64_t index);

/* The change to a member's certificates that table_member_mark records.
 *
 * - MEMBER_MARK_RECORDED: a new certificate was recorded, or the revocation of the member's
 *   identity was removed. This clears Member.is_revoked.
 * - MEMBER_MARK_KEY_REVOKED: one key was revoked. Only the record's version changes.
 * - MEMBER_MARK_REVOKED: the member's whole identity was revoked. This sets Member.is_revoked. */
enum member_mark { MEMBER_MARK_RECORDED, MEMBER_MARK_KEY_REVOKED, MEMBER_MARK_REVOKED };

/* Updates the record of the current member `name` after a change to its certificates. The record
 * gets the version `index`, which makes clients fetch the list of members again. Does nothing if
 * there is no such member, or if MEMBER_MARK_RECORDED finds the member not revoked. */
enum err table_member_mark(struct directory *directory, const char *name, enum member_mark mark,
                           uint64_t index);

/* ---- store/cluster/certificates.c: the list of certificates (store/cluster/certificates.h) */

/* Checks a setting from a backup. Returns false if `name` is that of a certificate entry, of a
 * renewal or of the list of revoked node keys, and `value` is invalid for it. Returns true for
 * every other setting. */
bool certificates_setting_is_well_formed(const char *name, const struct bytes *value);

/* Appends to list->entries the certificate entries whose setting names begin with `prefix`. The
 * caller frees them with certificates_release, also after an error. */
enum err certificates_load(struct database *database, const char *prefix,
                           Craton__CertificateListReply *list);

/* Sets *is_there to true if the list of certificates has an entry for the key hash `key` and
 * `identity`. If `key` is NULL, it looks for the entry that revokes the whole identity. */
enum err certificates_find_entry(struct database *database, const uint8_t *key,
                                 const char *identity, bool *is_there);

/* Checks whether the key or the identity of `entry` is revoked, and stores the result in *out.
 * `entry` must have a key hash. */
enum err certificates_judge_entry(struct database *database, const Craton__CertificateInfo *entry,
                                  Craton__Revocation *out);

/* Appends the first 24 hex digits of the SHA-256 value `hash` to the setting name `name`. */
void certificates_append_hash(struct setting_name *name, const uint8_t *hash);

/* Returns the name of the setting that stores the entry for the key hash `key` and `identity`.
 * `key` is NULL for the entry that revokes a whole identity. If `identity` is NULL, the result is
 * the prefix that all entries of that key share. */
struct setting_name certificates_name_entry(const uint8_t *key, const char *identity);

/* Returns the key hash of `entry`, or NULL if the entry revokes a whole identity. */
const uint8_t *certificates_get_key(const Craton__CertificateInfo *entry);

/* Checks whether `key` or `identity` is revoked, and stores the result in *out. */
enum err certificates_judge_key(struct database *database, const char *identity,
                                const struct key_forms *key, Craton__Revocation *out);

/* ---- store/cluster/certificate_events.c: changes to the list of certificates */

/* Loads the numbers of certificate entries and of revocations from the database into `directory`.
 * It is part of directory_take_state. */
enum err directory_take_certificates(struct directory *directory);

/* Returns true if the cluster's level allows revocations, and `event` has 1 to
 * REVOCATION_TARGETS_MAX targets that are all well-formed. */
bool certificates_revocation_is_applicable(const struct directory *directory,
                                           const Craton__CertificatesRevoked *event);

/* Sets *is_revoked to true if `actor`, the certificate of the client that sent an event, is
 * revoked. `actor` may be NULL, and then counts as not revoked. */
enum err certificates_judge_actor(struct directory *directory, const Craton__CertificateInfo *actor,
                                  bool *is_revoked);

/* Stores `entry`, which must have a key hash, in the list of certificates. The sender of `event`
 * becomes its author. Sets record->outcome to OUTCOME_DONE, to OUTCOME_CONFLICT if the key is
 * revoked, or to OUTCOME_OVER_QUOTA if the list is full. */
enum err certificates_record(struct directory *directory, const Craton__Event *event,
                             const Craton__CertificateInfo *entry, struct request_record *record);

/* ---- store/cluster/renewals.c: the renewals of certificates (store/cluster/renewals.h) */

/* Returns true if `value`, a setting from a backup, is a valid packed Renewal. */
bool renewals_setting_is_well_formed(const struct bytes *value);

/* Deletes from the directory the renewals that the revocation `revoked` ends, and returns them in
 * out->renewals, so that the caller can revoke their new keys too. `out` must be empty. The caller
 * frees it with certificates_release, also after an error. */
enum err renewals_take_successors(struct directory *directory,
                                  const Craton__CertificatesRevoked *revoked,
                                  Craton__CertificateListReply *out);

/* ---- store/approval/state.c: approvals (store/approvals.h) */

/* Checks a setting from a backup whose `name` begins with SETTING_ACT or SETTING_APPROVER. Returns
 * true if `value` is a valid packed Act or Approver, as the name requires. */
bool approvals_setting_is_well_formed(const char *name, const struct bytes *value);

/* ---- The functions of directory_machine, which Raft calls. `machine` is the struct directory.
 * They are in store/apply/apply.c, store/suspend.c and store/transfer/snapshot.c. */

/* Applies one committed log entry inside the current batch, and begins a batch if none is open. An
 * entry or a request that was applied before is skipped. A refused event is not an error. An error
 * means that the disk or the memory has failed, or, for ERR_REFUSED, that the entry needs a newer
 * program. */
enum err directory_apply(void *machine, const struct committed *entry);

/* Commits the current batch, and records that the log is applied up to `index`. Readers then see
 * the changes, and the directory's watch is notified. */
enum err directory_flush(void *machine, uint64_t index);

/* Rolls back the unfinished batch after a failed write, and reloads the state from the file. If the
 * directory's own write failed, `complaint` says why. Readers are still served while consensus is
 * suspended. Returns ERR_DAMAGED if the failure was not the disk's. */
enum err directory_suspend(void *machine, struct complaint *complaint);

/* Prepares the directory for writing again after directory_suspend. If a sync had failed, it
 * rewrites and syncs the files, and checks every row. Returns ERR_IO if the disk still fails. */
enum err directory_resume(void *machine, struct complaint *complaint);

/* If `keeps` is true, makes directory_close leave SQLite's write-ahead log as it is, instead of
 * copying it into the database file and deleting it. This is needed after a failed sync. */
void directory_keep_wal(struct directory *directory, bool keeps);

/* Writes a consistent copy of the directory to the new file `path`, syncs it, and sets *index to
 * the last log index that it contains. It reads through its own connection, so it can run on
 * another thread while entries are applied. Returns ERR_TOO_BIG if the directory exceeds its size
 * limit. */
enum err directory_snapshot(void *machine, const char *path, uint64_t *index);

/* Replaces the directory's contents with the snapshot in the file `path`, in one transaction. No
 * batch may be open. Returns ERR_DAMAGED if the snapshot fails the integrity check, or is not of
 * the log index `index`. */
enum err directory_restore(void *machine, const char *path, uint64_t index);

/* ---- Ages and limits */

/* Returns the age of a row that was written at `time_ms`, measured against the log time in `state`.
 * A time in the future comes from a leader whose clock was ahead. Its distance from the log time
 * counts as its age, so the result is never negative. */
int64_t state_age_ms(const struct state_row *state, int64_t time_ms);

/* The directory keeps at least this many results of requests, however old they are. */
#define REQUESTS_MIN 4096u

/* The directory keeps at most this many results of requests, however recent they are. */
#define REQUESTS_MAX 65536u

/* The result of a request is pruned at this age, by the leader's clock, provided that more than
 * REQUESTS_MIN results are stored. */
#define REQUEST_AGE_MS (60 * 60 * 1000ll)

/* The maximum length in bytes of a slot's serial number, as in CK_TOKEN_INFO. */
#define SERIAL_SIZE_MAX 16

/* The maximum number of objects that one ObjectCreated event can create. */
#define OBJECTS_PER_EVENT_MAX 8
