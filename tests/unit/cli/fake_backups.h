/* A cluster of the fake nodes a and b, each of which writes backups of its own. */
#pragma once
#include "common/base/err.h"
#include "common/base/id.h"
#include "tests/support/fake_node.h"

#define FAKE_BACKUP_PIECE_SIZE 5000u
#define FAKE_BACKUP_TAKEN_MS 1766390400000

extern struct backup_node {
	const char *name;
	struct fake_node *node;

	/* The node's backup. The id is zero while it has none. */
	uint8_t *data;
	size_t size;
	struct id id;

	/* The requests so far, and the time that the last BackupEnd has recorded. */
	unsigned begun, ended, pieces;
	bool has_follower;
	int64_t noted_ms;

	/* The last failure that a backup job has reported since the last recorded backup. */
	struct complaint failure;

	/* Unless it is 0, the node cuts the connection once after this number of pieces. It may
	 * then also forget its backup, or go down, which cuts every later connection. */
	unsigned cuts_after;
	bool forgets, goes_down, was_cut;
	_Atomic bool is_down;

	/* The node writes its backup until this time. It reports progress unless it is stalled. */
	deadline_ms writes_until;
	bool is_stalled;
	uint64_t objects_written;

	/* Unless it is NULL, the node calls this when it records a backup. */
	void (*after_backup)(void);

	bool has_clock;      /* Its backups have the present time, not FAKE_BACKUP_TAKEN_MS. */
	bool finds_damage;   /* It gives up each backup at the end of the writing. */
	bool is_taken;       /* The test has prepared `data`. */
	Craton__Fault fault; /* The reply to BackupBegin. */
	bool is_cut_off;     /* The status shows no contact with a majority. */
	bool cannot_commit;  /* BackupEnd finds no majority. */
	uint64_t era;        /* The era of its backups. */
	uint32_t stray_slot; /* The slot of the backup's last object, unless it is 0. */

} backup_nodes[2];

/* Writes the settings to the absolute path `conf`, and starts the nodes on sockets beside it. */
void fake_backups_start(const char *conf);

/* Stops the nodes if they run, and removes their files. */
void fake_backups_stop(void);

/* Clears the nodes' faults and counters. */
void fake_backups_reset(void);

/* Writes a new backup to node->data. */
void fake_backups_take(struct backup_node *node);
