#include "ha/cache/iv_counters.h"
#include "common/base/array.h"
#include "common/base/crypto/digest.h"
#include <stdlib.h>
#include <string.h>

/* An IV is split into its tail, a number of at most 8 bytes, and its head. Counters change only the
 * tail. */
#define TAIL_SIZE_MAX 8

/* Consecutive tails that have been given. `last` is the key for array_find_key. */
struct iv_run {
	uint64_t last, first;
};

/* The sorted runs of the IVs that have the same size and head. */
struct iv_runs {
	struct iv_run *list;
	size_t count;
};

struct iv_counters {
	struct iv_registry *registry;
	uint64_t key;
	size_t references;

	/* The struct iv_runs, by the hash of their IVs' size and head. */
	struct table by_head;
};

/* Returns a key for a table. A collision only makes two counters skip each other's numbers. */
static uint64_t hash_parts(const struct bytes *parts, size_t count)
{
	uint8_t digest[SHA256_SIZE];
	uint64_t key;

	sha256(parts, count, digest);
	memcpy(&key, digest, sizeof key);
	return key ? key : 1;
}

/* ---- The counters of each key */

void iv_registry_init(struct iv_registry *registry)
{
	*registry = (struct iv_registry){ .by_key = { NULL, 0, 0 } };
	pthread_mutex_init(&registry->lock, NULL);
}

void iv_registry_finish(struct iv_registry *registry)
{
	table_finish(&registry->by_key);
	pthread_mutex_destroy(&registry->lock);
}

static struct iv_counters *create_counters_locked(struct iv_registry *registry, uint64_t key)
{
	struct iv_counters *counters = malloc(sizeof *counters);
	if (!counters || !table_put(&registry->by_key, key, counters)) {
		free(counters);
		return NULL;
	}

	*counters = (struct iv_counters){ .registry = registry, .key = key };
	return counters;
}

struct iv_counters *iv_counters_share(struct iv_registry *registry, struct bytes key_name)
{
	uint64_t key = hash_parts(&key_name, 1);

	pthread_mutex_lock(&registry->lock);
	struct iv_counters *counters = table_get(&registry->by_key, key);
	if (!counters)
		counters = create_counters_locked(registry, key);
	if (counters)
		counters->references++;
	pthread_mutex_unlock(&registry->lock);
	return counters;
}

struct iv_counters *iv_counters_hold(struct iv_counters *counters)
{
	if (!counters)
		return NULL;

	pthread_mutex_lock(&counters->registry->lock);
	counters->references++;
	pthread_mutex_unlock(&counters->registry->lock);
	return counters;
}

void iv_counters_release(struct iv_counters *counters)
{
	if (!counters)
		return;

	struct iv_registry *registry = counters->registry;
	pthread_mutex_lock(&registry->lock);
	bool is_last = --counters->references == 0;
	if (is_last)
		table_take(&registry->by_key, counters->key);
	pthread_mutex_unlock(&registry->lock);
	if (!is_last)
		return;

	size_t place = 0;
	for (struct iv_runs *runs; (runs = table_next(&counters->by_head, &place));) {
		free(runs->list);
		free(runs);
	}
	table_finish(&counters->by_head);
	free(counters);
}

/* ---- Counting */

static enum err insert_run(struct iv_runs *runs, size_t index, uint64_t tail)
{
	if (!ARRAY_RESERVE(runs->list, runs->count + 1))
		return ERR_NO_MEMORY;

	struct iv_run *run = &runs->list[index];
	memmove(run + 1, run, (runs->count++ - index) * sizeof *run);
	*run = (struct iv_run){ tail, tail };
	return ERR_OK;
}

/* Extends the run at `index` over the runs that follow it without a gap. */
static void join_following(struct iv_runs *runs, size_t index)
{
	struct iv_run *run = &runs->list[index];
	size_t next = index + 1;
	while (next < runs->count && runs->list[next].first == run->last + 1)
		run->last = runs->list[next++].last;

	if (next > index + 1)
		memmove(run + 1, runs->list + next, (runs->count - next) * sizeof *run);
	runs->count -= next - index - 1;
}

/* Takes the first tail from `lowest` to `highest` that is in no run. */
static enum err take_tail(struct iv_runs *runs, uint64_t lowest, uint64_t highest, uint64_t *out)
{
	size_t index = array_find_key(runs->list, runs->count, sizeof *runs->list, lowest);
	*out = lowest;
	if (index == runs->count || runs->list[index].first > lowest)
		return insert_run(runs, index, lowest);

	join_following(runs, index);
	if (runs->list[index].last >= highest)
		return ERR_TOO_BIG;

	*out = ++runs->list[index].last;
	return ERR_OK;
}

static struct iv_runs *provide_runs_locked(struct iv_counters *counters, uint64_t head)
{
	struct iv_runs *runs = table_get(&counters->by_head, head);
	if (runs)
		return runs;

	runs = calloc(1, sizeof *runs);
	if (runs && table_put(&counters->by_head, head, runs))
		return runs;
	free(runs);
	return NULL;
}

/* Returns byte `at` of the IV whose counter is zero. */
static uint8_t get_fixed_byte(const uint8_t *iv, size_t fixed_bits, size_t at)
{
	if (fixed_bits >= 8 * (at + 1))
		return iv[at];
	if (fixed_bits <= 8 * at)
		return 0;
	return iv[at] & (uint8_t)(0xff00U >> (fixed_bits % 8));
}

enum err iv_counters_take_next(struct iv_counters *counters, uint8_t *iv, size_t size,
                               size_t fixed_bits)
{
	uint8_t next[IV_COUNTERS_SIZE_MAX];
	size_t head_size = size > TAIL_SIZE_MAX ? size - TAIL_SIZE_MAX : 0;
	uint64_t lowest = 0, tail = 0;

	for (size_t i = 0; i < size; i++) {
		next[i] = get_fixed_byte(iv, fixed_bits, i);
		lowest = lowest << 8 | next[i];
	}

	size_t counter_bits = 8 * size - fixed_bits;
	uint64_t count_max = counter_bits < 64 ? (UINT64_C(1) << counter_bits) - 1 : UINT64_MAX;
	const struct bytes parts[] = { { &size, sizeof size }, { next, head_size } };
	uint64_t head = hash_parts(parts, COUNT(parts));

	pthread_mutex_lock(&counters->registry->lock);
	struct iv_runs *runs = provide_runs_locked(counters, head);
	enum err err = runs ? take_tail(runs, lowest, lowest | count_max, &tail) : ERR_NO_MEMORY;
	pthread_mutex_unlock(&counters->registry->lock);
	if (err != ERR_OK)
		return err;

	for (size_t i = size; i > head_size; i--, tail >>= 8)
		next[i - 1] = (uint8_t)tail;
	memcpy(iv, next, size);
	return ERR_OK;
}
