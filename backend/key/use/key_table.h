/* The table of the key cache: keys by id, and in the order of their last use. The cache's lock guards it. Inside backend/ only. */
#pragma once
#include "backend/key/use/key_cache.h"

enum entry_state {
	ENTRY_LOADING, /* a thread is in the token for it */
	ENTRY_READY,
	ENTRY_FAILED,
};

/* A key. It is in the table until it is evicted or removed, and in memory until its last borrower has returned it. */
struct entry {
	struct loaded_key key; /* first: what borrowers hold */
	struct id id;
	uint32_t slot;
	enum entry_state state;
	CK_RV rv;              /* why, if it failed */
	bool in_table;
	size_t borrowers;
	size_t excess;         /* bytes by which its object is larger than any usual key */
	struct entry *next;    /* in its bucket, or in the list of removed entries */
	struct entry *newer, *older; /* by last use, of those in the table */
};

struct key_table {
	uint64_t seed;         /* random, so that no client can choose ids that share a bucket */
	struct entry **buckets;
	size_t bucket_mask;
	struct entry *newest, *oldest;
	size_t count;
	size_t excess;         /* of all entries */
};

bool key_table_init(struct key_table *table, size_t capacity); /* false without memory */
void key_table_finish(struct key_table *table);
struct entry *key_table_find(const struct key_table *table, const struct id *id);
/* As the newest. */
void key_table_insert(struct key_table *table, struct entry *entry);
void key_table_touch(struct key_table *table, struct entry *entry);
void key_table_remove(struct key_table *table, struct entry *entry);
