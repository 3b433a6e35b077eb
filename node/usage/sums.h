/* Counts clients' calls for the audit trail, in bounded memory. A sum counts the calls with the
 * same client, KMIP client, slot, object, action, detail, outcome and minute.
 *
 * A client gets a further sum only while it has fewer sums than are still free. So it never takes
 * more than half of the room that the other clients have left. Its refused calls have a smaller
 * share of their own. A call for which there is no room is merged into the first of these that is
 * possible:
 *
 *   1. The same sum of an earlier minute.
 *   2. A sum without object and detail. The object's last use is then recorded separately.
 *   3. A sum that also lacks the KMIP client, the slot and the reason of a failure.
 *   4. A sum that also lacks the client, if the table is full.
 *
 * All KMIP clients of a client count against its share, and each leaves a part of it to the others.
 * Names beyond the limit of claims.h are counted together, under the name OTHER_KMIP_CLIENTS.
 *
 * Any thread may call these functions. Counting a call takes one of many locks, and allocates
 * memory only if it begins a new sum. */
#pragma once
#include "node/usage/notes.h"

/* The number of sums at which the table is full. */
#define SUMS_MAX 8192

/* The greatest number of entries that record only the time of an object's last use. */
#define LAST_USES_MAX 65536

#define MINUTE_MS 60000
#define OTHER_KMIP_CLIENTS "*"

/* One call of a client that is to be counted. A NULL string counts as an empty one. */
struct usage_call {
	/* The client's name, its address or process id, and the name of its program. */
	const char *client, *origin, *program;

	/* The KMIP client for which the client claims to have made the call. */
	const char *kmip_client;

	/* The operation's name in the audit trail, and further details about it. */
	const char *action, *detail;

	/* The reason why the call failed, or an empty string if it succeeded. */
	const char *failure;

	uint32_t slot;

	/* The token object that the call used, or NULL. */
	const struct usage_object *object;

	/* True if the call, when it succeeds, updates the object's time of last use. */
	bool is_use;

	/* True if the call has encrypted or wrapped with the object while the node was out of
	 * contact, and so may not have known of its destruction (store/object/partition.h). */
	bool is_cut_off;

	/* True if the client has chosen the texts. Such calls have the smaller share of refused
	 * calls. */
	bool is_reported;
};

/* The count of similar calls, usually within one minute. It becomes one audit record. */
struct sum {
	struct sum *next;

	/* `hash` places the sum in the table. `share` is the hash of the client against whose share
	 * of the table the sum counts. */
	uint64_t hash, share;

	/* The hash that selects the counters for the KMIP client's part of the client's share. */
	uint64_t claim_share;

	/* The wall clock times of the first and the last counted call, in milliseconds. */
	int64_t first_ms, last_ms;

	/* The time of the last call with usage_call.is_cut_off, or 0. */
	int64_t cut_off_ms;

	uint64_t count;
	uint32_t slot;

	/* `has_object` is true if `object` is valid. `is_use` is true if `last_ms` counts as a use
	 * of that object. */
	bool has_object, is_use;

	/* True if this entry records only the object's last use, because the calls are counted in a
	 * merged sum. */
	bool is_use_only;

	struct id object;
	char *client, *kmip_client, *action, *detail, *failure, *label;

	/* The origin and the program, as far as all counted calls have them in common. The origin
	 * may be reduced to a host, and either may be empty. */
	char *origin, *program;

	/* The CKA_ID of the object. */
	uint8_t *key_id;

	size_t key_id_size;

	/* The storage for the sum's strings and `key_id`. */
	char texts[];
};

struct sums;

/* Creates an empty table of sums. Returns NULL if memory runs out. */
struct sums *sums_create(void);

void sums_destroy(struct sums *sums);

/* Counts `call` at the wall clock time `now_ms`. Returns true if half of the room for last uses is
 * filled, so that the table should be emptied soon. It returns true only once until the next
 * sums_take. */
bool sums_add(struct sums *sums, const struct usage_call *call, int64_t now_ms);

/* Removes the sums from the table and returns them as a list. The caller frees each with free().
 * Sums that began in the minute of `keep_ms` stay in the table, unless `keep_ms` is 0. */
struct sum *sums_take(struct sums *sums, int64_t keep_ms);

/* Sets *out to a list that has the last cut-off use of each object in the table. The entries only
 * record that use, so they may be applied beside the sums, which stay in the table. The caller
 * frees each with free(), also after a failure. Returns false if memory runs out. */
[[nodiscard]] bool sums_copy_cut_off(struct sums *sums, struct sum **out);

struct sums_totals {
	/* The number of sums and last-use entries that are in the table. */
	uint64_t waiting;

	/* The number of calls so far that were merged into a less exact sum for lack of room. */
	uint64_t merged;
};
struct sums_totals sums_get_totals(struct sums *sums);
