/* The internals of the grace period, during which destroyed objects and slots are kept so that they
 * can be undeleted. store/object/destroyed.h explains it, and the term *shelf*. Only files of
 * store/ include this header. A function that takes a `struct directory` may be called only by the
 * thread that writes the directory. */
#pragma once
#include "store/object/destroyed.h"
#include "store/parts.h"
#include "store/object/retention.h"

/* The letter that stands for the table `destroyed` in the hashes of its rows
 * (numbered_row_hash). */
#define DESTROYED_TABLE 'd'

/* The value of Destroyed.expires_ms for a slot whose kept objects are partly removed already. Such
 * a slot cannot be undeleted. */
#define DESTROYED_PURGED 0

/* The values of Destroyed.expires_ms for a held object or slot (store/object/partition.h). It waits
 * for a member's confirmation, or for the owner's decision. No clock reaches these times. */
#define DESTROYED_AWAITS_MEMBER (INT64_MAX / 2 - 1)
#define DESTROYED_AWAITS_OWNER (INT64_MAX / 2)

/* ---- store/object/grace.c: the length of the period */

/* The state that decides how long destroyed objects are kept. A shortened keep-destroyed takes
 * effect only after one earlier period, so that an administrator cannot switch the period off and
 * destroy keys at once. All times are on the retention clock (store/object/retention.h). */
struct grace {
	/* The time on the retention clock for which this state was read. */
	int64_t now_ms;

	/* The value of the setting keep-destroyed. 0 means off. */
	uint64_t setting_ms;

	/* The earlier, longer period, which still applies for a while after keep-destroyed was
	 * shortened. */
	uint64_t longer_ms;

	/* The time until which `longer_ms` applies. 0 if no shortening is waiting. */
	int64_t longer_end_ms;

	/* No kept object expires before this time. It is set when the cluster is restored or
	 * recovered. */
	int64_t hold_ms;
};

/* Reads the state of the grace period from `database` into `out`. `now_ms` is the current time on
 * the retention clock. */
enum err grace_read(struct database *database, int64_t now_ms, struct grace *out);

/* Reads the state of the grace period as of the log entry that is being applied. `out` is all zero
 * while the cluster's level is below DESTROYED_LEVEL. */
enum err grace_get(struct directory *directory, struct grace *out);

/* Returns how long an object is kept that is destroyed at grace->now_ms. This is the setting, or
 * the earlier longer period while that still applies. 0 means that the object is not kept. */
uint64_t grace_get_period_ms(const struct grace *grace);

/* Returns the time from which a destroyed object or slot cannot be undeleted and may be pruned.
 * This is its `expires_ms`, or grace->hold_ms if that is later. DESTROYED_PURGED is returned
 * unchanged. */
int64_t grace_get_end_ms(const struct grace *grace, int64_t expires_ms);

/* Must be called before the setting `name` is changed to `value`. If this shortens keep-destroyed,
 * the function records that the current period stays in force for its own length. That is not
 * needed in a cluster without objects. It ignores all other settings. */
enum err grace_note_setting(struct directory *directory, const char *name,
                            const struct bytes *value);

/* Sets *is_chosen if keep-destroyed is stored, even if its value is "off". */
enum err grace_read_is_chosen(struct database *database, bool *is_chosen);

/* Must be called when the cluster's level has risen from `old_level`. Switches the default period
 * on, unless the owner has chosen one or a slot has a quota. */
enum err grace_note_gate(struct directory *directory, uint32_t old_level);

/* Ends the earlier, longer period, so that a shortened keep-destroyed takes effect at once. Does
 * nothing if no shortening is waiting. */
enum err grace_end_longer(struct directory *directory, const struct grace *grace);

/* Gives all kept objects and slots at least a whole grace period from the current time, or one day
 * if the period is off. It is called when the cluster is restored or recovered. */
enum err grace_restart(struct directory *directory);

/* ---- store/object/partition.c: the members' confirmations */

/* Reads the index up to which the member `id` has confirmed the destructions. */
enum err partition_read_member(struct database *database, uint64_t id, uint64_t *index);

/* Reads the index up to which all members with a token have confirmed the destructions. It is
 * UINT64_MAX below SAFE_GRACE_LEVEL. */
enum err partition_read_confirmed(struct database *database, uint64_t *index);

/* Finds the oldest row that was held for members who have all confirmed it since. Returns
 * ERR_NOT_FOUND if there is none. */
enum err partition_find_released(struct database *database, uint64_t *number);

/* Returns true if the stored `destroyed` is marked as held, and so counts towards no quota. */
bool destroyed_is_held(const Craton__Destroyed *destroyed);

/* Returns true if the stored `destroyed` can be undeleted. `confirmed` is the result of
 * partition_read_confirmed. */
bool destroyed_is_kept(const Craton__Destroyed *destroyed, const struct grace *grace,
                       uint64_t confirmed);

/* ---- store/apply/held.c: holding destroyed objects and slots */

/* Holds `destroyed`, and takes it out of its slot's quota. `reason` is DESTROYED_AWAITS_MEMBER or
 * DESTROYED_AWAITS_OWNER. */
enum err held_begin(struct directory *directory, Craton__Destroyed *destroyed, int64_t reason);

/* Counts `destroyed` towards its slot's quota again if it is held, even beyond the limit. Must be
 * called before its row is undeleted or pruned. */
enum err held_end(struct directory *directory, const Craton__Destroyed *destroyed);

/* Holds the objects and slots that `event` shows to have been used after their destruction. */
enum err held_note_uses(struct directory *directory, const Craton__UsageCounted *event);

/* ---- store/sql/destroyed.c: the table `destroyed` */

/* Reads the destroyed object or slot with this `number`. The caller frees *out with
 * craton__destroyed__free_unpacked. Returns ERR_NOT_FOUND if there is no such row. */
enum err destroyed_read(struct database *database, uint64_t number, Craton__Destroyed **out);

/* Unpacks the Destroyed message in the first column of the current row of `statement`. The caller
 * frees *out with craton__destroyed__free_unpacked. Returns ERR_NO_MEMORY on failure. */
enum err destroyed_unpack(sqlite3_stmt *statement, Craton__Destroyed **out);

/* Inserts a row for `destroyed`, and adds the row's hash to the directory's digest. */
enum err table_destroyed_add(struct directory *directory, const Craton__Destroyed *destroyed);

/* Replaces the row with the number destroyed->number, and updates the directory's digest. */
enum err table_destroyed_change(struct directory *directory, const Craton__Destroyed *destroyed);

/* Deletes the row with this `number`, and updates the directory's digest. The objects that a
 * destroyed slot keeps in the table `objects` are not deleted. */
enum err table_destroyed_remove(struct directory *directory, uint64_t number);

/* The query whose rows destroyed_check_row checks. */
#define DESTROYED_CHECK_SQL \
	"SELECT body, hash, number, slot, is_slot, shelf, expires, objects, bytes FROM destroyed"

/* Checks the current row of a DESTROYED_CHECK_SQL query, as part of the integrity check of a
 * directory file. Returns true if the other columns agree with the message in `body`. *hash is then
 * the hash that the row must have, which the caller compares with the stored hash. */
bool destroyed_check_row(sqlite3_stmt *statement, const struct row_key *key, struct hash *hash);

/* The maximum number of parameters of a struct number_query. */
#define QUERY_ARGUMENTS_MAX 3

/* A query whose parameters and results are all integers. `arguments` are bound to ?1, ?2 and ?3.
 * `results` receives the columns of the first row, of which there may be at most two. */
struct number_query {
	enum statement statement;
	uint64_t arguments[QUERY_ARGUMENTS_MAX];
	uint64_t results[2];
};

/* Runs `query`, and stores its first row in query->results. Returns ERR_NOT_FOUND if the query
 * gives no row. */
enum err destroyed_query(struct database *database, struct number_query *query);

/* Sets *number to the lowest number of a stored destroyed object or slot that `purge` selects.
 * Returns ERR_NOT_FOUND if there is none. */
enum err destroyed_find_purged(struct database *database, const Craton__Purge *purge,
                               uint64_t *number);

/* ---- store/sql/shelf.c: the objects of destroyed slots */

/* Moves all objects of the slot number `from` to a new shelf, which is an unused slot number that
 * no request can reach. Sets *shelf to that number, or to 0 if `from` has no objects. */
enum err shelf_create(struct directory *directory, uint32_t from, uint32_t *shelf);

/* Moves all objects from the slot number `from` to the slot number `to`, which must have no
 * objects. Each object keeps its rowid and its version. */
enum err shelf_move(struct directory *directory, uint32_t from, uint32_t to);

/* Deletes one of the objects that are kept under the slot number `shelf`, and sets *size to its
 * packed size in bytes. Returns ERR_NOT_FOUND if no object is left there. */
enum err shelf_remove_object(struct directory *directory, uint32_t shelf, uint64_t *size);

/* ---- store/apply/destroyed.c: keeping what an event destroys */

/* Saves a copy of the object `id` and of its history, so that the object can be undeleted. The
 * caller removes the object from the table `objects` afterwards. `index` is the log index of the
 * destruction. If the grace period is off, nothing is saved and *is_kept is false. Returns
 * ERR_NOT_FOUND if the slot or the object to be saved does not exist. */
enum err destroyed_keep_object(struct directory *directory, uint64_t index, uint32_t slot,
                               const struct id *id, bool *is_kept);

/* Saves `slot` with its objects, so that it can be undeleted. It must be called before the slot's
 * row is changed. `is_removed` is true for a removal, and false for C_InitToken. *is_kept is false
 * if the grace period is off, or if C_InitToken erases a slot that has neither objects nor kept
 * objects. In that case the caller deletes the slot's objects. */
enum err destroyed_keep_slot(struct directory *directory, uint64_t index, uint32_t slot,
                             bool is_removed, bool *is_kept);

/* Appends an audit record about `destroyed`. Its action is "object.VERB" or "slot.VERB", where VERB
 * is `verb`. If `is_automatic` is true, the record names no client. */
enum err destroyed_record(struct directory *directory, const Craton__Destroyed *destroyed,
                          const char *verb, bool is_automatic);

/* ---- store/read/destroyed.c. The caller has begun a read transaction. These functions also work
 * below DESTROYED_LEVEL, where the table does not exist. */

/* Finds the next time at which a kept object expires or a shortened period takes effect, for which
 * a Tick event is needed. Stores that time in *due_ms if it is earlier than the value there. Times
 * are on the retention clock. */
enum err destroyed_read_due(struct database *database, int64_t now_ms, int64_t *due_ms);

/* Sets *count to the number of rows in the table `objects` that belong to destroyed slots. */
enum err destroyed_count_shelved(struct database *database, uint64_t *count);
