/* A node's account of the damage in its state folder and of its repairs. Each change is logged, and
 * published in node->damage. Any thread may call these functions.
 *
 * The file `repairs` carries the account through restarts. It exists only after a repair:
 *
 *   u8 is_behind ‖ REPAIRS_KEPT × u64 Unix time of a repair, newest first ‖ SHA-256 of these */
#pragma once
#include "node/node.h"

#define REPAIRS_KEPT 64

/* The small files follow the parts of enum stored_part. */
#define STORED_SMALL_FILES STORED_PART_COUNT

struct repairs {
	struct node *node;

	/* The lock for the fields below. */
	pthread_mutex_t lock;

	/* The unrepaired damage of each part, with its remedy, or an empty text. */
	struct complaint damage[STORED_SMALL_FILES + 1];

	int64_t repaired_s[REPAIRS_KEPT];
	int64_t checked_s;

	/* The result of scrub_is_behind. */
	bool is_behind;
};

#define REMEDY_TEXT_BY_NODE "The node repairs it by itself"

enum remedy { REMEDY_BY_NODE, REMEDY_MEND_DISK, REMEDY_REPLACE_NODE };

void repairs_init(struct repairs *repairs, struct node *node);
void repairs_finish(struct repairs *repairs);

/* `what` names the file and its damage. */
void repairs_note_damage(struct repairs *repairs, enum stored_part part, const char *what,
                         enum remedy remedy);

/* Notes that `part` is sound. If it was damaged before, that counts as a repair. */
void repairs_note_sound(struct repairs *repairs, enum stored_part part);

/* Returns true if `part` is damaged, and then describes the damage and its remedy in `out`, unless
 * that is NULL. */
bool repairs_get_damage(struct repairs *repairs, enum stored_part part, struct complaint *out);

/* Notes that a whole scrub has found no damage. */
void repairs_note_passed(struct repairs *repairs);

/* Saves the flag `is_behind` durably, or returns ERR_IO. */
enum err repairs_set_behind(struct repairs *repairs, bool is_behind, struct complaint *complaint);
bool repairs_is_behind(struct repairs *repairs);
