/* The parts of the grace period (destroyed.h), for the files of this module. Functions that take a
 * directory are for the writer's thread. */
#pragma once
#include "store/destroyed.h"
#include "store/parts.h"
#include "store/retention.h"

#define DESTROYED_TABLE 'd' /* for numbered_row_hash */
#define DESTROYED_PURGED 0  /* expires_ms of a slot whose objects are being removed */

/* ---- grace.c: the period */

/* All on the clock of retention. */
struct grace {
	int64_t now_ms;
	uint64_t setting_ms;   /* keep-destroyed */
	uint64_t longer_ms;    /* the earlier period that holds after the setting was shortened, */
	int64_t longer_end_ms; /* and until when; 0: there is none */
	int64_t hold_ms; /* nothing expires before this time, because the cluster was restored */
};
enum err grace_read(struct database *database, int64_t now_ms, struct grace *out);
/* all zero below DESTROYED_LEVEL */
enum err grace_get(struct directory *directory, struct grace *out);
uint64_t grace_get_period_ms(const struct grace *grace);
/* When a row with this expires_ms can be pruned, and no longer undeleted. */
int64_t grace_get_end_ms(const struct grace *grace, int64_t expires_ms);
/* Before a setting is written. */
enum err grace_note_setting(struct directory *directory, const char *name,
                            const struct bytes *value);
/* Lets the setting take effect, if it waits for an earlier period. */
enum err grace_end_longer(struct directory *directory, const struct grace *grace);
/* For a restore or a recovery: all that is kept gets a whole period from now. */
enum err grace_restart(struct directory *directory);

/* ---- sql/destroyed.c: the table */

/* *out is the caller's: craton__destroyed__free_unpacked. ERR_NOT_FOUND. */
enum err destroyed_read(struct database *database, uint64_t number, Craton__Destroyed **out);
/* The same for the first column of a row. */
enum err destroyed_unpack(sqlite3_stmt *statement, Craton__Destroyed **out);
enum err table_destroyed_add(struct directory *directory, const Craton__Destroyed *destroyed);
enum err table_destroyed_change(struct directory *directory, const Craton__Destroyed *destroyed);
enum err table_destroyed_remove(struct directory *directory, uint64_t number);
/* For the check of a file: whether the columns of DESTROYED_CHECK_SQL agree with the body. *hash
 * gets the hash that the row must have. */
#define DESTROYED_CHECK_SQL \
	"SELECT body, hash, number, slot, is_slot, shelf, expires, objects, bytes FROM destroyed"
bool destroyed_check_row(sqlite3_stmt *statement, const struct row_key *key, struct hash *hash);

/* Runs a query that takes up to three numbers and gives up to two. ERR_NOT_FOUND: no row. */
#define QUERY_ARGUMENTS_MAX 3
struct number_query {
	enum statement statement;
	uint64_t arguments[QUERY_ARGUMENTS_MAX];
	uint64_t results[2];
};
enum err destroyed_query(struct database *database, struct number_query *query);
/* The lowest number that the purge names. ERR_NOT_FOUND. */
enum err destroyed_find_purged(struct database *database, const Craton__Purge *purge,
                               uint64_t *number);

/* ---- sql/shelf.c */

/* Moves all objects of a slot number to a new shelf; *shelf is 0 if there are none. */
enum err shelf_create(struct directory *directory, uint32_t from, uint32_t *shelf);
/* `to` has no objects. Places and versions stay. */
enum err shelf_move(struct directory *directory, uint32_t from, uint32_t to);
/* Removes one object. ERR_NOT_FOUND: the shelf is empty. */
enum err shelf_remove_object(struct directory *directory, uint32_t shelf, uint64_t *size);

/* ---- apply/destroyed.c */

/* Both keep nothing while there is no period. The object is still in its table. ERR_NOT_FOUND. */
enum err destroyed_keep_object(struct directory *directory, uint64_t index, uint32_t slot,
                               const struct id *id, bool *is_kept);
/* Before the slot's row is changed. If it is kept, so are its objects. */
enum err destroyed_keep_slot(struct directory *directory, uint64_t index, uint32_t slot,
                             bool is_removed, bool *is_kept);
/* Appends the record object.VERB or slot.VERB to the audit trail. */
enum err destroyed_record(struct directory *directory, const Craton__Destroyed *destroyed,
                          const char *verb, bool is_automatic);

/* ---- read/destroyed.c. In a read transaction, at any level. */

/* Lowers *due_ms to the next time at which a Tick has work. */
enum err destroyed_read_due(struct database *database, int64_t now_ms, int64_t *due_ms);
/* The rows of `objects` that belong to Destroyed slots. */
enum err destroyed_count_shelved(struct database *database, uint64_t *count);
