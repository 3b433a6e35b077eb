/* Limits the number of KMIP clients that each client may name in a minute. Every name gets its own
 * audit records, and a client can invent names at no cost. */
#pragma once
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

/* The most names of one client in a minute, and of all clients together. */
#define CLIENT_CLAIMS_MAX 256
#define CLAIMS_MAX 4096

/* The names that were admitted in one minute. The owner zeroes it and initialises `lock`. */
struct claims {
	pthread_mutex_t lock;
	int64_t minute;
	size_t count;

	/* The hashes of a client, and of a name that it has claimed. */
	struct admitted_claim {
		uint64_t client, name;
	} list[CLAIMS_MAX];
};

/* Returns true if the client with the hash `client` may claim the name with the hash `name` in this
 * `minute`. Any thread may call it. */
bool claims_admit(struct claims *claims, uint64_t client, uint64_t name, int64_t minute);
