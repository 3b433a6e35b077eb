/* The silent damage that a node has noticed in its token and in its state folder. The parts that
 * notice damage record it here, and the node's status reads it from here. Any thread may call these
 * functions. */
#pragma once
#include "common/base/err.h"
#include <pthread.h>
#include <stdint.h>

struct token_damage {
	/* The algorithms for which the token fails the node's own tests, such as "RSA signatures,
	 * random bytes". Empty if the token passes them all. */
	struct complaint failing;

	/* The wrong results that the node has discarded since it started, and the value of
	 * clock_ms() at the last one. A result counts only if a client's input cannot explain it.
	 */
	uint64_t wrong_results;
	int64_t wrong_result_ms;
};

struct disk_damage {
	/* The damage that is not repaired yet: the file, what is wrong, and what to do. Empty if
	 * the node knows of none. */
	struct complaint unrepaired;

	/* The repairs of the last 30 days, including those before a restart. */
	uint64_t repairs;

	/* The Unix times in seconds of the last repair, and of the last check of the whole state
	 * that found no damage. 0 if there was none. */
	int64_t repaired_s, checked_s;
};

struct damage {
	pthread_mutex_t lock;
	struct token_damage token;
	struct disk_damage disk;
};

void damage_init(struct damage *damage);
void damage_finish(struct damage *damage);

void damage_count_wrong_result(struct damage *damage);
void damage_set_failing(struct damage *damage, const char *algorithms);
struct token_damage damage_get_token(struct damage *damage);

void damage_set_disk(struct damage *damage, const struct disk_damage *disk);
struct disk_damage damage_get_disk(struct damage *damage);
