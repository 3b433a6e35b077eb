/* The audit trail across a backup and a new era. A backup has the heads of the chains and no
 * records; the restored chains go on from these heads. */
#pragma once
#include "common/backup/file.h"
#include "store/audit.h"

struct refounding;

/* The memory of BackupHead.audit_heads. */
struct audit_heads {
	uint8_t hashes[AUDIT_CHAIN_COUNT][SHA256_SIZE];
	Craton__AuditHead heads[AUDIT_CHAIN_COUNT], *list[AUDIT_CHAIN_COUNT];
	size_t count; /* chains that never had a record are left out */
};

enum err audit_heads_read(struct database *database, struct audit_heads *out);
/* False: no cluster could have written these. */
bool audit_heads_copy(const Craton__BackupHead *backup, struct audit_heads *out);
/* Into a directory at AUDIT_LEVEL whose chains are empty. */
enum err audit_heads_write(struct directory *directory, const struct audit_heads *heads);
/* Appends cluster.restore or cluster.recover to both chains. */
enum err audit_record_era(struct directory *directory, const struct refounding *refounding);
