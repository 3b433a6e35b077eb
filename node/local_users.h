/* The local users that are connected to this node's Unix socket. `craton slot access` asks before
 * it stops one of them, and no decision of the node depends on them. Any thread may call these
 * functions. */
#pragma once
#include "common/messages/craton.pb-c.h"
#include <stdatomic.h>
#include <stdbool.h>

/* The most users that the node tells apart between two starts. */
#define LOCAL_USERS_MAX 256

struct identity;

struct local_user {
	/* The user's id plus one, or 0 if the entry is unused. An entry is never reused. */
	atomic_uint_fast64_t key;

	atomic_int connections;
};

/* A table that is all zero is empty. */
struct local_users {
	struct local_user entries[LOCAL_USERS_MAX];
};

/* Adds `step`, which is 1 or -1, to the connections of `identity`, if that is a local user. */
void local_users_count(struct local_users *users, const struct identity *identity, int step);

/* Sets out->users, and out->lists_users unless the table is full. Returns false if memory runs
 * out. */
bool local_users_list(struct local_users *users, Craton__ClientListReply *out);
