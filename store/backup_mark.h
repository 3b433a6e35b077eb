/* The backup mark: how far the cluster's latest backup goes in the log, and which changes came
 * after it. A *change* here is one to an object, a slot or a PIN. Counts of uses, wrong PINs,
 * settings, members and certificates are none. The mark is kept from BACKUP_MARK_LEVEL on, and is
 * all zero before.
 *
 * `craton backup save` reports the index when the file is complete; for craton 0.2.0 and 0.3.0 the
 * node that wrote the backup supplies it. An index of another era, or beyond the log, is ignored. A
 * recovery keeps the mark, and a restore sets it to the new era. */
#pragma once
#include "store/directory.h"

struct backup_mark {
	/* the gate opened here. Earlier objects have no index of their creation, so an earlier
	 * backup is not recorded */
	uint64_t first_index;
	/* BackupHead.index of the latest complete backup; it never goes back. 0: none is
	 * recorded */
	uint64_t backup_index;
	/* of the last change. The opening of the gate counts as one, if there ever was a slot */
	uint64_t change_index;
	/* the leader's time of the oldest change after backup_index, or an earlier time; 0: there
	 * is no such change */
	int64_t unsaved_ms;
};

/* Any thread. */
enum err directory_backup_mark(struct directory *directory, struct backup_mark *out);

/* ---- the raft thread, inside a batch. Each does nothing below the level. */

enum err backup_mark_begin(struct directory *directory);
/* After an event whose outcome is OUTCOME_DONE. */
enum err backup_mark_note_event(struct directory *directory, const Craton__Event *event);
/* The directory was just restored: the backup has all of it. */
enum err backup_mark_note_restore(struct directory *directory);
