/* The directory's insides, for the files of this room. */
#pragma once
#include "store/sql/audit_rows.h"
#include "store/sql/checkpoint.h"
#include "store/sql/database.h"
#include "store/directory.h"
#include "store/level.h"
#include "store/sql/rows.h"
#include "store/size.h"
#include "store/sql/slot_cache.h"
#include <stdatomic.h>

#define DIRECTORY_FILE "directory.db"

#define WITNESSES_MAX 8 /* further ones are only waited for */

/* The present members that are witnesses, as of this version of the records. */
struct witnesses {
	uint64_t version;
	uint64_t ids[WITNESSES_MAX];
	size_t count;
};

/* What the watch will be told once the batch is visible. */
struct news {
	struct id *gone;
	size_t gone_count;
	uint32_t *reset;
	size_t reset_count;
	bool has_setting;
};

struct directory {
	char *path;
	struct row_key key;
	struct database writer; /* the raft thread's */
	bool in_batch;
	struct state_row state;             /* as of the batch in progress */
	uint32_t level;                     /* the cluster's, as of the entry being applied */
	_Atomic uint32_t open_level;        /* the same as of the last commit */
	uint64_t members;                   /* index of the last change of a member's record */
	_Atomic uint64_t open_members;      /* the same as of the last commit */
	struct witnesses witnesses;         /* the raft thread's cache */
	uint64_t certificates, revocations; /* entries and revocations so far (certificates.h) */
	_Atomic uint64_t open_revocations;  /* as of the last commit */
	_Atomic uint64_t open_era;          /* the cluster's (refounding.h) */
	uint64_t index;                     /* of the entry being applied */
	int64_t now_ms; /* when the entry being applied was proposed, by its leader's clock */
	const Craton__EventSource *source; /* the source of the event being applied, or NULL */
	struct news news;
	struct audit_trail audit;
	struct buf carried; /* of the request being applied: what its asker keeps, packed */
	struct directory_watch watch;
	_Atomic uint64_t applied; /* as of the last commit */
	uint64_t revoked;         /* machine_ops.revoked */
	struct readers *readers;
	struct slot_cache slot_cache;
	struct checkpoint *checkpoint;
	struct size_limits size_limits;
	_Atomic uint64_t used, disk_unit; /* size.h; bytes, as of size_measure */
	int64_t disk_look_ms;             /* when disk_unit is measured again */
	bool defers_search;               /* between table_search_defer and table_search_load */
};

/* snapshot.c: takes the file's contents, whose state row this is, in place of all that was
 * known. */
enum err directory_take_state(struct directory *directory, const struct state_row *state);
/* after that: tells the watch that anything may have changed */
void directory_publish_state(struct directory *directory);

enum err news_gone(struct news *news, const struct id *id);
enum err news_reset(struct news *news, uint32_t slot);
void news_tell(struct news *news, const struct directory_watch *watch); /* and forget */
void news_finish(struct news *news);

/* tables.c: rows in and out, with their search rows and the digest kept in step. Raft thread,
 * inside a batch. */
/* Takes the hashes in `column` of all rows of the statement out of the digest. Lowers *count by one
 * for each, unless `count` is NULL. */
enum err table_subtract_rows(struct directory *directory, sqlite3_stmt *statement, int column,
                             uint64_t *count);
enum err table_object_find(struct directory *directory, uint32_t slot, const struct id *id,
                           uint64_t *version);
/* *out is the caller's */
enum err table_object_read(struct directory *directory, uint32_t slot, const struct id *id,
                           Craton__Object **out);
/* An object with this slot and id must not be there (add) or must be (change, remove). */
enum err table_object_add(struct directory *directory, const Craton__Object *object,
                          uint64_t version);
/* The same at a place of its own, above those of all others, in its slot or on a shelf
 * (destroyed.h). */
enum err table_object_put(struct directory *directory, uint32_t slot, const Craton__Object *object,
                          uint64_t version, uint64_t place);
enum err table_object_change(struct directory *directory, const Craton__Object *object,
                             uint64_t version);
enum err table_object_remove(struct directory *directory, uint32_t slot, const struct id *id);
/* Objects added between the two get their search rows with the second call, all at once: for a
 * transaction that adds very many, or a directory that is of no use until it is complete. Until
 * then no object is changed, removed or searched. */
enum err table_search_defer(struct directory *directory);
enum err table_search_load(struct directory *directory);
enum err table_objects_remove_all(struct directory *directory, uint32_t slot);
/* ERR_NOT_FOUND */
enum err table_slot_read(struct directory *directory, uint32_t slot, struct slot_record *out);
/* slot_access_finish, whatever comes */
enum err table_slot_access(struct directory *directory, uint32_t slot, struct slot_access *out);
enum err table_slot_add(struct directory *directory, const struct slot_record *slot,
                        const struct slot_access *access);
/* `access` NULL: as it was. */
enum err table_slot_change(struct directory *directory, const struct slot_record *slot,
                           const struct slot_access *access);
/* What stays is a row that says so: its id is never given again. */
enum err table_slot_remove(struct directory *directory, uint32_t slot);
enum err table_slot_last(struct directory *directory, uint32_t *slot);          /* 0: none yet */
enum err table_request_known(struct directory *directory, const struct id *id); /* ERR_NOT_FOUND */
/* May one have been forgotten that was done after `since`? */
enum err table_request_forgotten(struct directory *directory, uint64_t since, bool *may);
enum err table_request_add(struct directory *directory, const struct request_row *row);
enum err table_requests_prune(struct directory *directory);
enum err table_carried_prune(struct directory *directory); /* by age */
enum err table_carried_remove_all(struct directory *directory, uint32_t slot);

/* settings.c */
/* ERR_NOT_FOUND */
enum err setting_read(struct database *database, const char *name, struct buf *out);
/* A value of `count` u64. All are 0 if the setting is not set, or has another size. */
enum err setting_read_numbers(struct database *database, const char *name, uint64_t *numbers,
                              size_t count);
/* false if it is not set */
enum err setting_compare(struct database *database, const char *name, const struct bytes *value,
                         bool *is_equal);
/* as directory_settings */
enum err settings_visit(struct database *database, const char *prefix, setting_visitor *visit,
                        void *context);
enum err table_setting_write(struct directory *directory, const char *name,
                             const struct bytes *value);
enum err table_setting_write_numbers(struct directory *directory, const char *name,
                                     const uint64_t *numbers, size_t count);
enum err table_setting_write_message(struct directory *directory, const char *name,
                                     const ProtobufCMessage *message);
enum err table_setting_remove(struct directory *directory, const char *name);

/* Both ways between rows and what they mean. */
/* ERR_DAMAGED: none, or misshapen */
enum err state_read(struct database *database, struct state_row *row);
enum err state_write(struct database *database, const struct row_key *key,
                     const struct state_row *row);
/* `access` may be NULL; else it is the caller's. false also without memory. A slot that was removed
 * has no life. */
bool slot_unpack(const void *body, size_t size, struct slot_record *out,
                 struct slot_access *access);
/* the first column */
bool slot_unpack_row(sqlite3_stmt *statement, struct slot_record *out, struct slot_access *access);
enum err slot_pack(const struct slot_record *slot, const struct slot_access *access,
                   struct buf *out);
#define SLOT_IS_REMOVED(record) ((record)->life == 0)
/* From the columns applied, id, time, slot, outcome and objects; `carried` is left empty. False:
 * misshapen. */
bool request_row_read(sqlite3_stmt *statement, struct request_row *row);
bool object_is_private(const Craton__Object *object);
/* May a directory hold it? Its id in *id. */
bool object_is_well_formed(const Craton__Object *object, struct id *id);

/* slots.c: reads the slot that an event is about. The outcome becomes OUTCOME_DONE only if it was
 * read and is of that generation (0: any). */
enum err slot_find(struct directory *directory, uint32_t slot, uint64_t generation,
                   struct slot_record *out, struct request_record *record);
/* slots.c: *is_read_only: the event names a client (Event.slot_client) that does not have all
 * rights in its slot. */
enum err slot_judge_client(struct directory *directory, const Craton__Event *event,
                           bool *is_read_only);
struct pin_record *slot_pin(struct slot_record *slot, Craton__Role role); /* NULL: no such role */
void slot_end_logins(const struct directory *directory, struct slot_record *slot);

/* slot_identity.c */
/* for a new slot; 0: none is left */
enum err table_slot_next(struct directory *directory, uint32_t *id);
enum err slot_label_find(struct database *database, uint32_t except, const char *label,
                         bool *is_taken);

/* era.c */
/* The successor of a counter that grows at most once per log entry. */
uint64_t era_next_number(const struct directory *directory, uint64_t last);

/* logins.c: the rows of wrong PINs. */
enum err table_guesses_unlock(struct directory *directory, uint32_t slot, Craton__Role role);
enum err table_guesses_remove(struct directory *directory, uint32_t slot); /* of all roles */

/* quota.c: counts `stored` against the slot's quota, in place of the object `replaced` (or NULL),
 * before the rows are written. Sets the outcome if it does not fit. */
enum err quota_charge(struct directory *directory, uint32_t slot_id, const struct id *replaced,
                      struct slot_usage stored, struct request_record *record);
enum err quota_release(struct directory *directory, uint32_t slot_id, struct slot_usage freed);
/* Sets slot->usage from the tables, with the destroyed objects that are kept. */
enum err quota_recount(struct directory *directory, struct slot_record *slot);

/* level.c */
/* from the file: at start, and after a snapshot */
enum err directory_take_level(struct directory *directory);
enum err apply_level(struct directory *directory, const struct bytes *text,
                     struct request_record *record);

/* members.c */
/* from the file, as directory_take_level */
enum err directory_take_members(struct directory *directory);
enum err directory_take_era(struct directory *directory); /* and this */
bool directory_is_witness(void *machine, uint64_t id);    /* machine_ops.is_witness */
enum err table_member_write(struct directory *directory, const Craton__Member *member,
                            uint64_t index);
/* Notes in the record of the present member of that name, if there is one, what became of its
 * certificates. Clients fetch the list when a record changes. */
enum member_mark { MEMBER_MARK_RECORDED, MEMBER_MARK_KEY_REVOKED, MEMBER_MARK_REVOKED };
enum err table_member_mark(struct directory *directory, const char *name, enum member_mark mark,
                           uint64_t index);
bool member_is_well_formed(const Craton__Member *member);
struct members;
/* members_release after ERR_OK */
enum err members_load(struct database *database, struct members *out);
enum err era_read(struct database *database, uint64_t *era); /* 0 if it was never set */

/* certificates.c */
/* from the file, as directory_take_level */
enum err directory_take_certificates(struct directory *directory);
/* true for any other setting */
bool certificates_setting_is_well_formed(const char *name, const struct bytes *value);
/* appends those whose names begin so */
enum err certificates_load(struct database *database, const char *prefix,
                           Craton__CertificateListReply *list);
enum err certificates_find_entry(struct database *database, const uint8_t *key,
                                 const char *identity, bool *is_there);
/* it must have a key */
enum err certificates_judge_entry(struct database *database, const Craton__CertificateInfo *entry,
                                  Craton__Revocation *out);
bool certificates_revocation_is_applicable(const struct directory *directory,
                                           const Craton__CertificatesRevoked *event);
/* accepts NULL */
enum err certificates_judge_actor(struct directory *directory, const Craton__CertificateInfo *actor,
                                  bool *is_revoked);
/* the digits that the name of a setting has of it */
void certificates_append_hash(struct setting_name *name, const uint8_t *hash);
/* Writes the entry, which has a key, and sets the outcome. OUTCOME_CONFLICT: the key is revoked.
 * OUTCOME_OVER_QUOTA. */
enum err certificates_record(struct directory *directory, const Craton__Event *event,
                             const Craton__CertificateInfo *entry, struct request_record *record);

/* renewals.c */
bool renewals_setting_is_well_formed(const struct bytes *value);
/* Moves the renewals that this revocation ends from the directory to out->renewals. */
enum err renewals_take_successors(struct directory *directory,
                                  const Craton__CertificatesRevoked *revoked,
                                  Craton__CertificateListReply *out);

/* approval/state.c */
/* an act's or an approver's */
bool approvals_setting_is_well_formed(const char *name, const struct bytes *value);

/* apply.c: directory_machine's */
enum err directory_apply(void *machine, const struct committed *entry);
enum err directory_flush(void *machine, uint64_t index);
/* suspend.c: while consensus is suspended after a failed write. Readers are served throughout. */
enum err directory_suspend(void *machine, struct complaint *complaint);
enum err directory_resume(void *machine, struct complaint *complaint);
/* Whether directory_close leaves the WAL as it is. */
void directory_keep_wal(struct directory *directory, bool keeps);
/* snapshot.c */
enum err directory_snapshot(void *machine, const char *path, uint64_t *index);
enum err directory_restore(void *machine, const char *path, uint64_t index);

/* The age of a row, by the log's time. A row of the future, from a clock that was ahead, is as old
 * as it is early. */
int64_t state_age_ms(const struct state_row *state, int64_t time_ms);

/* Forgets is done per request: by count, and by age once there are enough of them, in the leader's
 * time. */
#define REQUESTS_MIN 4096u
#define REQUESTS_MAX 65536u
#define REQUEST_AGE_MS (60 * 60 * 1000ll)

#define SERIAL_SIZE_MAX 16
#define OBJECTS_PER_EVENT_MAX 8
