/* The backup mark records up to which log index the cluster's latest backup goes, and whether
 * changes came after it. Monitoring uses it to warn about changes that are in no backup.
 *
 * A *change* here is an event that affects an object, a slot, a PIN, an approver, a revocation or
 * an administrator's setting. Votes, counts of key uses, wrong PINs, members, spare tokens, issued
 * certificates and the nodes' own records are not changes. Below BACKUP_CHANGES_LEVEL, votes count
 * and revocations and settings do not, as in release 0.5.0. The mark is kept once the cluster's
 * level (the version of its formats) has reached BACKUP_MARK_LEVEL, and is all zero before.
 *
 * `craton backup save` reports the backup's index when the file is complete. An index from before
 * the last restore, or beyond the end of the log, is ignored. `cratond recover` keeps the mark.
 * `cratond restore` sets it to the index at which the restored log begins. */
#pragma once
#include "store/directory.h"

struct backup_mark {
	/* The log index from which the cluster keeps track of its backups. At this index it was
	 * upgraded to the format version BACKUP_MARK_LEVEL, or was last restored. A backup with a
	 * lower index is not recorded. Objects from before the upgrade do not store the index of
	 * their creation, so there would be no way to tell whether such a backup contains them. */
	uint64_t first_index;

	/* The log index (BackupHead.index) of the latest complete backup. It never decreases. 0 if
	 * no backup is recorded. */
	uint64_t backup_index;

	/* The log index of the last change that a backup should contain. The upgrade to the format
	 * version BACKUP_MARK_LEVEL counts as a change if the cluster has ever had a slot. */
	uint64_t change_index;

	/* The time of the oldest change that the latest backup lacks, by the leader's wall clock.
	 * It can be earlier than that change, if the exact time is not known. 0 if the backup has
	 * all changes. */
	int64_t unsaved_ms;

	/* The log index of the latest backup that is believed to exist. It is below `backup_index`
	 * if a backup job may have lost that one (node/admin/backup_failures.h). It is not stored,
	 * but follows from the jobs' records. */
	uint64_t kept_index;

	/* The log index of the backup before the latest one, which remains if the latest is lost
	 * unnoticed. It is recorded from SECOND_BACKUP_LEVEL on. 0 if there is none, if the
	 * latest backup has replaced it, and while the latest backup may be lost. */
	uint64_t second_index;
};

/* Reads the backup mark into `out`. The mark tells how far the latest backup goes in the log, and
 * whether changes came after it. Any thread may call this. */
enum err directory_backup_mark(struct directory *directory, struct backup_mark *out);

/* The latest loss that backup jobs have reported, as in BackupFailure. It begins as all zero. */
struct backup_loss {
	uint64_t lost_index, kept_index;
};

/* Adds the setting `name` to `loss` if it is a backup job's record, and ignores any other. Returns
 * ERR_NO_MEMORY if the record cannot be unpacked. */
enum err backup_loss_add_setting(struct backup_loss *loss, const char *name,
                                 const struct bytes *value);

/* Returns backup_mark.kept_index for a cluster whose latest backup has `backup_index`. */
uint64_t backup_loss_get_kept_index(const struct backup_loss *loss, uint64_t backup_index);

/* ---- Updating the mark. Only the Raft thread calls these functions, inside the transaction that
 * applies log entries. Below BACKUP_MARK_LEVEL they write nothing. */

/* Writes the first backup mark (the record of how far the latest backup goes in the log). It is
 * called when the cluster is upgraded to the format version BACKUP_MARK_LEVEL. */
enum err backup_mark_begin(struct directory *directory);

/* Updates the backup mark (the record of how far the latest backup goes in the log) after `event`
 * was applied with OUTCOME_DONE. A change that a backup should contain advances `change_index`.
 * The report of a finished backup advances `backup_index`. */
enum err backup_mark_note_event(struct directory *directory, const Craton__Event *event);

/* Resets the backup mark (the record of how far the latest backup goes in the log) after the
 * directory was restored from a backup. The mark then says that the backup contains every
 * change. */
enum err backup_mark_note_restore(struct directory *directory);

/* Records that the cluster has no backup, and that no earlier one can be reported any more. It is
 * called when the domain is replaced, because the new domain keys open no earlier backup. */
enum err backup_mark_forget_backups(struct directory *directory);
