#include "node/usage/sums.h"
#include "node/usage/claims.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#define STRIPE_COUNT 64
#define STRIPE_BUCKETS 128
#define SHARE_COUNTERS 1024 /* the counters in each row of the sketch `shares` */
#define SHARE_ROWS 4

/* A sum counts similar calls, and each client may hold only a share of the table of sums. A sum of
 * refused calls uses up this many times as much of that share as an ordinary sum. */
#define REFUSAL_WEIGHT 16

enum sum_kind { SUM_FULL, SUM_NO_OBJECT, SUM_NO_SLOT, SUM_NO_CLIENT, SUM_LAST_USE };
enum add_result { ADD_NO_ROOM, ADD_EXACT, ADD_TO_EARLIER_MINUTE };

struct stripe {
	pthread_mutex_t lock;

	/* Each bucket is a list that has the newest sum first. */
	struct sum *buckets[STRIPE_BUCKETS];
};

struct sums {
	uint64_t seed;
	struct stripe stripes[STRIPE_COUNT];
	atomic_size_t count, last_use_count;

	/* A count-min sketch that estimates how many sums (entries of this table) each client has.
	 * It does the same for each KMIP client on whose behalf a client makes calls. */
	atomic_uint shares[SHARE_ROWS][SHARE_COUNTERS];

	struct claims claims;
	atomic_bool is_crowded;
	_Atomic uint64_t merged;
};

/* The key under which a call is counted. In `call`, NULL texts are replaced by empty ones, and the
 * fields that this `kind` of sum omits are cleared. */
struct sum_key {
	struct usage_call call;
	enum sum_kind kind;
	uint64_t hash;
	uint64_t share, claim_share;
};

struct sums *sums_create(void)
{
	struct sums *sums = calloc(1, sizeof *sums);
	if (!sums)
		return NULL;

	random_bytes(&sums->seed, sizeof sums->seed);
	pthread_mutex_init(&sums->claims.lock, NULL);
	for (size_t i = 0; i < STRIPE_COUNT; i++)
		pthread_mutex_init(&sums->stripes[i].lock, NULL);
	return sums;
}

void sums_destroy(struct sums *sums)
{
	if (!sums)
		return;

	for (struct sum *sum = sums_take(sums, 0), *next; sum; sum = next) {
		next = sum->next;
		free(sum);
	}

	for (size_t i = 0; i < STRIPE_COUNT; i++)
		pthread_mutex_destroy(&sums->stripes[i].lock);
	pthread_mutex_destroy(&sums->claims.lock);
	free(sums);
}

/* ---- keys */

static uint64_t hash_number(uint64_t hash, uint64_t number)
{
	hash = (hash ^ number) * UINT64_C(0x9e3779b97f4a7c15);
	return hash ^ hash >> 32;
}

static uint64_t hash_text(uint64_t hash, const char *text)
{
	for (; *text; text++)
		hash = (hash ^ (uint8_t)*text) * UINT64_C(0x100000001b3);
	return hash_number(hash, 0);
}

/* Replaces the NULL texts of `call` by empty ones, and clears or generalises the fields that `kind`
 * omits. Calls that differ only in those fields are then counted together, in one sum. */
static void reduce_call(struct usage_call *call, enum sum_kind kind)
{
	const char **texts[] = { &call->client, &call->origin,  &call->program,    &call->action,
		                 &call->detail, &call->failure, &call->kmip_client };
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		if (!*texts[i])
			*texts[i] = "";

	if (kind == SUM_LAST_USE)
		call->origin = call->program = call->detail = call->kmip_client = "";
	if (kind == SUM_FULL || kind == SUM_LAST_USE)
		return;

	call->object = NULL;
	if (kind == SUM_NO_OBJECT) {
		call->detail = "merged: any object";
		return;
	}

	call->detail = kind == SUM_NO_SLOT ? "merged: any slot" : "merged: any client";
	call->slot = 0;
	call->kmip_client = "";
	if (call->is_reported)
		call->action = "kmip";
	call->failure = *call->failure ? "failed" : "";
	if (kind == SUM_NO_CLIENT)
		call->client = call->origin = call->program = "";
}

static bool has_small_share(const struct usage_call *call)
{
	return *call->failure || call->is_reported;
}

static struct sum_key make_key(const struct sums *sums, const struct usage_call *call,
                               enum sum_kind kind)
{
	struct sum_key key = { .call = *call, .kind = kind };
	uint64_t object = 0;
	reduce_call(&key.call, kind);
	if (key.call.object)
		memcpy(&object, key.call.object->id.bytes, sizeof object);

	uint64_t hash = hash_text(sums->seed, key.call.client);
	key.share = hash_number(hash, has_small_share(&key.call));
	key.claim_share = hash_text(key.share, key.call.kmip_client);

	hash = hash_text(hash, key.call.kmip_client);
	hash = hash_text(hash, key.call.action);
	hash = hash_text(hash, key.call.detail);
	hash = hash_text(hash, key.call.failure);
	key.hash = hash_number(hash_number(hash, object), key.call.slot);
	return key;
}

static bool has_key(const struct sum *sum, const struct sum_key *key)
{
	const struct usage_call *call = &key->call;
	if (sum->hash != key->hash || sum->slot != call->slot ||
	    sum->is_use_only != (key->kind == SUM_LAST_USE))
		return false;

	if (!call->object && sum->has_object)
		return false;
	if (call->object && (!sum->has_object || !id_equal(&sum->object, &call->object->id)))
		return false;

	if (strcmp(sum->kmip_client, call->kmip_client) != 0)
		return false;

	return strcmp(sum->client, call->client) == 0 && strcmp(sum->action, call->action) == 0 &&
	       strcmp(sum->detail, call->detail) == 0 && strcmp(sum->failure, call->failure) == 0;
}

/* ---- limits of the table. The limits are shared, but each stripe (part of the table) has its own
 * lock. So threads that check a limit at the same moment may exceed it by one entry for each
 * stripe. */

static atomic_uint *find_counter(struct sums *sums, uint64_t share, unsigned row)
{
	return &sums->shares[row][(share >> 16 * row) % SHARE_COUNTERS];
}

static size_t count_share(struct sums *sums, uint64_t share)
{
	size_t least = SIZE_MAX;
	for (unsigned row = 0; row < SHARE_ROWS; row++) {
		size_t count = atomic_load(find_counter(sums, share, row));
		least = count < least ? count : least;
	}
	return least;
}

static bool has_room(struct sums *sums, const struct sum_key *key, enum sum_kind kind)
{
	size_t count = atomic_load(&sums->count);
	size_t room = count < SUMS_MAX ? SUMS_MAX - count : 0;
	size_t taken = count_share(sums, key->share);

	/* `taken` has all table entries of the client. If the call was made for a KMIP client, add
	 * half of that KMIP client's entries again. So a busy KMIP client runs out of room before
	 * the other KMIP clients behind the same client do. */
	if (*key->call.kmip_client)
		taken += count_share(sums, key->claim_share) / 2;
	if (has_small_share(&key->call))
		taken *= REFUSAL_WEIGHT;

	switch (kind) {
	case SUM_FULL:
		return taken < room;
	case SUM_NO_OBJECT:
		return taken < 2 * room;
	case SUM_NO_SLOT:
		/* The client's share is not checked. It has at most two such entries for each
		 * action: one for successful calls, and one for failed calls. */
		return room > 0;
	case SUM_NO_CLIENT:
		return true;
	case SUM_LAST_USE:
		return atomic_load(&sums->last_use_count) < LAST_USES_MAX;
	}
	return false;
}

static void take_room(struct sums *sums, const struct sum *sum)
{
	atomic_fetch_add(sum->is_use_only ? &sums->last_use_count : &sums->count, 1);
	for (unsigned row = 0; row < SHARE_ROWS && !sum->is_use_only; row++)
		atomic_fetch_add(find_counter(sums, sum->share, row), 1);
	for (unsigned row = 0; row < SHARE_ROWS && *sum->kmip_client; row++)
		atomic_fetch_add(find_counter(sums, sum->claim_share, row), 1);
}

static void release_room(struct sums *sums, const struct sum *sum)
{
	atomic_fetch_sub(sum->is_use_only ? &sums->last_use_count : &sums->count, 1);
	for (unsigned row = 0; row < SHARE_ROWS && !sum->is_use_only; row++)
		atomic_fetch_sub(find_counter(sums, sum->share, row), 1);
	for (unsigned row = 0; row < SHARE_ROWS && *sum->kmip_client; row++)
		atomic_fetch_sub(find_counter(sums, sum->claim_share, row), 1);
}

/* ---- one sum */

static struct sum *allocate_sum(const struct usage_call *call, const char *label,
                                struct bytes key_id)
{
	const char *texts[] = { call->client, call->action, call->detail,  call->failure,
		                label,        call->origin, call->program, call->kmip_client };
	size_t size = sizeof(struct sum) + key_id.size;
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		size += strlen(texts[i]) + 1;

	struct sum *sum = calloc(1, size);
	if (!sum)
		return NULL;

	char *end = sum->texts;
	char **copies[] = { &sum->client, &sum->action, &sum->detail,  &sum->failure,
		            &sum->label,  &sum->origin, &sum->program, &sum->kmip_client };
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
		*copies[i] = end;
		end = stpcpy(end, texts[i]) + 1;
	}

	sum->key_id = memcpy(end, key_id.data, key_id.size);
	sum->key_id_size = key_id.size;
	return sum;
}

static struct sum *create_sum(const struct sum_key *key, int64_t now_ms)
{
	const struct usage_object *object = key->call.object;
	char label[AUDIT_NAME_SIZE] = "";
	struct bytes key_id = { "", 0 };
	if (object && key->kind == SUM_FULL) {
		audit_escape_text(label, sizeof label, object->label, object->label_size);
		key_id = (struct bytes){ object->key_id, object->key_id_size };
	}

	struct sum *sum = allocate_sum(&key->call, label, key_id);
	if (!sum)
		return NULL;

	sum->hash = key->hash;
	sum->share = key->share;
	sum->claim_share = key->claim_share;
	sum->first_ms = sum->last_ms = now_ms;
	sum->cut_off_ms = key->call.is_cut_off ? now_ms : 0;
	sum->count = 1;
	sum->slot = key->call.slot;
	sum->has_object = object != NULL;
	sum->is_use = object && key->call.is_use && !*key->call.failure;
	sum->is_use_only = key->kind == SUM_LAST_USE;
	if (object)
		sum->object = object->id;
	return sum;
}

/* Shortens `common`, the origin (address or process id) of the calls counted so far, to the part
 * that it shares with the `origin` of a further call. For two connections from one host, the result
 * is the host without a port. For different hosts, or two processes on the Unix socket, it is
 * empty. */
static void merge_origin(char *common, const char *origin)
{
	if (!*common || strcmp(common, origin) == 0)
		return;

	const char *port = strncmp(origin, "pid:", 4) == 0 ? NULL : strrchr(origin, ':');
	size_t size = port ? (size_t)(port - origin) : 0;
	bool is_same_host = strncmp(common, origin, size) == 0 &&
	                    (common[size] == ':' || !common[size]);
	common[is_same_host ? size : 0] = '\0';
}

static void extend_sum(struct sum *sum, const struct usage_call *call, int64_t now_ms)
{
	sum->count++;
	if (now_ms > sum->last_ms)
		sum->last_ms = now_ms;
	if (call->is_cut_off)
		sum->cut_off_ms = now_ms;

	merge_origin(sum->origin, call->origin);
	if (strcmp(sum->program, call->program) != 0)
		*sum->program = '\0';
}

static bool is_same_minute(int64_t a_ms, int64_t b_ms)
{
	return a_ms / MINUTE_MS == b_ms / MINUTE_MS;
}

/* ---- the table */

/* Returns the newest sum (count of similar calls) in `list` that has this `key` and began in the
 * minute of `now_ms` or earlier. If all sums with the key began in a later minute, returns the
 * newest of them. That can happen because a call from the end of one minute may arrive after a call
 * of the next. Returns NULL if no sum has the key. */
static struct sum *find_sum(struct sum *list, const struct sum_key *key, int64_t now_ms)
{
	struct sum *newest = NULL;
	for (struct sum *sum = list; sum; sum = sum->next) {
		if (!has_key(sum, key))
			continue;

		if (sum->first_ms / MINUTE_MS <= now_ms / MINUTE_MS)
			return sum;
		if (!newest)
			newest = sum;
	}
	return newest;
}

static enum add_result add_locked(struct sums *sums, struct sum **bucket, const struct sum_key *key,
                                  int64_t now_ms)
{
	struct sum *found = find_sum(*bucket, key, now_ms);
	bool is_exact = found && (found->is_use_only || is_same_minute(found->first_ms, now_ms));

	struct sum *sum = NULL;
	if (!is_exact && has_room(sums, key, found ? SUM_FULL : key->kind))
		sum = create_sum(key, now_ms);
	if (sum) {
		sum->next = *bucket;
		*bucket = sum;
		take_room(sums, sum);
		return ADD_EXACT;
	}

	if (!found)
		return ADD_NO_ROOM;
	extend_sum(found, &key->call, now_ms);
	return is_exact ? ADD_EXACT : ADD_TO_EARLIER_MINUTE;
}

static enum add_result add_as(struct sums *sums, const struct usage_call *call, enum sum_kind kind,
                              int64_t now_ms)
{
	struct sum_key key = make_key(sums, call, kind);
	struct stripe *stripe = &sums->stripes[key.hash % STRIPE_COUNT];

	pthread_mutex_lock(&stripe->lock);
	enum add_result result = add_locked(
		sums, &stripe->buckets[key.hash / STRIPE_COUNT % STRIPE_BUCKETS], &key, now_ms);
	pthread_mutex_unlock(&stripe->lock);
	return result;
}

static bool add_or_merge(struct sums *sums, const struct usage_call *call, int64_t now_ms)
{
	enum add_result result = add_as(sums, call, SUM_FULL, now_ms);
	if (result != ADD_EXACT)
		atomic_fetch_add_explicit(&sums->merged, 1, memory_order_relaxed);
	if (result != ADD_NO_ROOM)
		return false;

	/* The table has no room for an entry with all details of the call. So count the call under
	 * a coarser key: first without its object, then also without its slot, and at last also
	 * without its client. */
	for (enum sum_kind kind = SUM_NO_OBJECT; result == ADD_NO_ROOM && kind <= SUM_NO_CLIENT;
	     kind++)
		result = add_as(sums, call, kind, now_ms);

	/* The call was counted in an entry that names no object. If the call has successfully used
	 * an object, record the time of that use in a separate entry. */
	if (!call->object || !call->is_use || (call->failure && *call->failure))
		return false;
	add_as(sums, call, SUM_LAST_USE, now_ms);

	if (atomic_load(&sums->last_use_count) < LAST_USES_MAX / 2)
		return false;
	bool was_crowded = atomic_exchange(&sums->is_crowded, true);
	return !was_crowded;
}

bool sums_add(struct sums *sums, const struct usage_call *call, int64_t now_ms)
{
	struct usage_call bounded = *call;
	reduce_call(&bounded, SUM_FULL);

	if (*bounded.kmip_client) {
		uint64_t client = hash_text(sums->seed, bounded.client);
		uint64_t name = hash_text(client, bounded.kmip_client);
		if (!claims_admit(&sums->claims, client, name, now_ms / MINUTE_MS))
			bounded.kmip_client = OTHER_KMIP_CLIENTS;
	}

	return add_or_merge(sums, &bounded, now_ms);
}

static void take_bucket_locked(struct sums *sums, struct sum **place, int64_t keep_ms,
                               struct sum **taken)
{
	while (*place) {
		struct sum *sum = *place;
		if (keep_ms && !sum->is_use_only && is_same_minute(sum->first_ms, keep_ms)) {
			place = &sum->next;
			continue;
		}

		*place = sum->next;
		sum->next = *taken;
		*taken = sum;
		release_room(sums, sum);
	}
}

struct sum *sums_take(struct sums *sums, int64_t keep_ms)
{
	struct sum *taken = NULL;
	for (struct stripe *stripe = sums->stripes; stripe < sums->stripes + STRIPE_COUNT;
	     stripe++) {
		pthread_mutex_lock(&stripe->lock);
		for (size_t i = 0; i < STRIPE_BUCKETS; i++)
			take_bucket_locked(sums, &stripe->buckets[i], keep_ms, &taken);
		pthread_mutex_unlock(&stripe->lock);
	}

	atomic_store(&sums->is_crowded, false);
	return taken;
}

/* Returns true if a newer sum in `bucket` has a cut-off use of the same object. */
static bool is_superseded(const struct sum *bucket, const struct sum *sum)
{
	for (const struct sum *newer = bucket; newer != sum; newer = newer->next)
		if (newer->cut_off_ms >= sum->cut_off_ms && id_equal(&newer->object, &sum->object))
			return true;
	return false;
}

static struct sum *copy_last_use(const struct sum *sum)
{
	struct usage_call call = { .client = sum->client, .action = sum->action };
	reduce_call(&call, SUM_LAST_USE);

	struct sum *copy = allocate_sum(&call, "", (struct bytes){ "", 0 });
	if (!copy)
		return nullptr;

	copy->first_ms = copy->last_ms = copy->cut_off_ms = sum->cut_off_ms;
	copy->slot = sum->slot;
	copy->object = sum->object;
	copy->has_object = copy->is_use = copy->is_use_only = true;
	return copy;
}

static bool copy_bucket_locked(const struct sum *bucket, struct sum **list)
{
	for (const struct sum *sum = bucket; sum; sum = sum->next) {
		if (!sum->is_use || !sum->cut_off_ms || is_superseded(bucket, sum))
			continue;

		struct sum *copy = copy_last_use(sum);
		if (!copy)
			return false;
		copy->next = *list;
		*list = copy;
	}
	return true;
}

bool sums_copy_cut_off(struct sums *sums, struct sum **out)
{
	bool is_complete = true;
	*out = nullptr;

	for (size_t i = 0; is_complete && i < STRIPE_COUNT; i++) {
		struct stripe *stripe = &sums->stripes[i];
		pthread_mutex_lock(&stripe->lock);
		for (size_t k = 0; is_complete && k < STRIPE_BUCKETS; k++)
			is_complete = copy_bucket_locked(stripe->buckets[k], out);
		pthread_mutex_unlock(&stripe->lock);
	}
	return is_complete;
}

struct sums_totals sums_get_totals(struct sums *sums)
{
	return (struct sums_totals){ atomic_load(&sums->count) + atomic_load(&sums->last_use_count),
		                     atomic_load(&sums->merged) };
}
