/* Calls, summed by client, slot, object, action, detail, outcome and minute, in bounded memory.
 *
 * A client gets a further sum only while it has fewer than are still free, so it never takes more
 * than half of those that the others have left. Its refused calls have a smaller share of their
 * own. A call for which there is no room is merged, in this order, into:
 *   1. the same sum of an earlier minute;
 *   2. a sum without object and detail. The object's last use is kept apart;
 *   3. a sum without slot and reason;
 *   4. a sum without client, if the table is full.
 *
 * All functions are for any thread. A call takes one of many locks, and memory only if it begins a
 * sum. */
#pragma once
#include "node/usage/notes.h"

#define SUMS_MAX 8192
#define LAST_USES_MAX 65536
#define MINUTE_MS 60000

/* A text may be NULL for an empty one. */
struct usage_call {
	const char *client, *origin, *program;
	const char *action, *detail;
	const char *failure; /* the outcome; empty: "ok" */
	uint32_t slot;
	const struct usage_object *object; /* a token object, or NULL */
	bool is_use;                       /* a success is the object's last use */
};

struct sum {
	struct sum *next;
	uint64_t hash, share;
	int64_t first_ms, last_ms; /* wall clock */
	uint64_t count;
	uint32_t slot;
	bool has_object, is_use;
	bool is_use_only; /* another sum has the count */
	struct id object;
	char *client, *action, *detail, *failure, *label;
	char *origin, *program; /* as far as all calls have them in common */
	uint8_t *key_id;
	size_t key_id_size;
	char texts[];
};

struct sums;

struct sums *sums_create(void); /* NULL without memory */
void sums_destroy(struct sums *sums);

/* Returns true once, when the call has filled half of the room for last uses. */
bool sums_add(struct sums *sums, const struct usage_call *call, int64_t now_ms);
/* Removes all sums but those that began in the minute of `keep_ms`; 0 keeps none. Returns them as a
 * list; free() each. */
struct sum *sums_take(struct sums *sums, int64_t keep_ms);

struct sums_totals {
	uint64_t waiting; /* sums and last uses in the table */
	uint64_t merged;  /* calls that have lost detail */
};
struct sums_totals sums_get_totals(struct sums *sums);
