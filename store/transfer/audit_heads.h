/* Continues the audit trail across a backup and a new era (a restore or recovery of the cluster). A
 * backup holds no audit records, only the head of each hash chain: the number and hash of its last
 * record. The restored chains continue from these heads. */
#pragma once
#include "common/backup/file.h"
#include "store/audit.h"

struct refounding;

/* The heads (last record's number and hash) of the audit chains, as storage for
 * BackupHead.audit_heads. The struct contains pointers into itself, so it must not be copied. */
struct audit_heads {
	uint8_t hashes[AUDIT_CHAIN_COUNT][SHA256_SIZE];
	Craton__AuditHead heads[AUDIT_CHAIN_COUNT], *list[AUDIT_CHAIN_COUNT];

	/* The number of heads. Chains that never had a record are left out. */
	size_t count;
};

/* Reads the head of each audit chain from `database` into `out`. */
enum err audit_heads_read(struct database *database, struct audit_heads *out);

/* Copies the heads of the audit chains from `backup` into `out`. Returns false if they are invalid,
 * for example out of order or with a hash of the wrong size. */
bool audit_heads_copy(const Craton__BackupHead *backup, struct audit_heads *out);

/* Makes the audit chains of `directory` continue from `heads`. The directory must be at
 * AUDIT_LEVEL, and its chains must be empty. */
enum err audit_heads_write(struct directory *directory, const struct audit_heads *heads);

/* Appends `record` with the caller, the node and the time of `refounding`. */
enum err audit_append_for_caller(struct directory *directory, const struct refounding *refounding,
                                 const Craton__AuditRecord *record);

/* Appends a record of the new era to both audit chains. Its action is cluster.restore if
 * `refounding` comes from a backup, and otherwise cluster.recover. */
enum err audit_record_era(struct directory *directory, const struct refounding *refounding);
