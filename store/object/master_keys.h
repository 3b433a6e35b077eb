/* The directory's view of master keys: which version of a label wraps, when it is due for rotation
 * (common/cryptoki/key/key_period.h), and which change is a rotation.
 *
 * tools/keys/version.h explains the versions, and the choice here is that of version_find_newest.
 * It differs only if several keys that are no generated versions share a label, so that none wraps.
 * The oldest then counts, and a later namesake cannot hide that it is due.
 *
 * The queries read only keys with a period and the private objects that share their labels. Any
 * thread may call the directory_ functions. */
#pragma once
#include "common/cryptoki/key/key_period.h"
#include "store/directory.h"

#define DUE_EXAMPLES_MAX 3

/* One call of directory_summarize_periods reads about this many versions. */
#define PERIOD_SCAN_VERSIONS 2500

struct period_summary {
	/* The number of master keys that wrap and have a period, and of those that are due. */
	size_t keys, due;

	/* The wrapping versions of the first keys that are due. */
	struct due_example {
		uint32_t slot;
		struct id id;
	} examples[DUE_EXAMPLES_MAX];
};

/* Judges the master keys of all slots at the wall clock time `now_ms`. Every status needs this, so
 * the work of a call is bounded. With more keys, each call continues the scan, and *out is the
 * result of the last complete scan, or the partial result of the first. */
enum err directory_summarize_periods(struct directory *directory, int64_t now_ms,
                                     struct period_summary *out);

/* Judges one stored object. *out is all zero unless it wraps for a key with a period. */
enum err directory_key_schedule(struct directory *directory, const Craton__Object *object,
                                int64_t now_ms, struct key_schedule *out);

/* Returns true if changing the stored object `before` to `after` lets a generated version encrypt
 * for the first time, as far as the attributes show. */
bool master_is_switched_on(const struct attribute_list *before, const struct attribute_list *after);

/* The version that a new one replaces. */
struct master_predecessor {
	bool exists;
	uint64_t period_s;
};

/* Finds the predecessor of the stored `version`, which is about to be switched on. There is none if
 * the version is the first, has been in use before, or is superseded already. */
enum err directory_find_predecessor(struct directory *directory, const Craton__Object *version,
                                    struct master_predecessor *out);

/* Sets *is_refused to true if `version` is a master key's version that has never been in use, and
 * another version with its label is marked as never to be rotated. `version` need not be stored. */
enum err directory_refuses_version(struct directory *directory, const Craton__Object *version,
                                   bool *is_refused);

/* ---- For the directory's own code, inside a transaction on `database` */

struct database;

/* The state of directory_summarize_periods. Creating returns NULL if memory is short. */
struct period_scan *period_scan_create(void);
void period_scan_destroy(struct period_scan *scan);

/* The result for the label that was judged last, so that many namesakes cost one query. It is all
 * zero at first. */
struct schedule_memo {
	uint32_t slot;
	uint64_t label_hash;
	struct key_schedule schedule;

	/* The version that wraps, and the version that stores its period. */
	struct id wrapping, with_period;

	/* The number of versions and labels that the queries have read. */
	size_t cost;
};

/* Works like directory_key_schedule. */
enum err master_read_schedule(struct database *database, const Craton__Object *object,
                              int64_t now_ms, struct schedule_memo *memo, struct key_schedule *out);

/* Sets *number to the version's number if changing the stored object `before` to `after` is a
 * rotation, and otherwise to 0. It is called before the change is applied. */
enum err master_detect_rotation(struct database *database, const Craton__Object *before,
                                const Craton__Object *after, uint32_t *number);
