/* The ways to the slot: through each member alone, and last through the whole cluster. Each has its
 * own copy of the library. */
#pragma once
#include "scripts/benchmarks/module.h"
#include "tests/conformance/differential/relay.h"
#include <stdbool.h>
#include <stddef.h>

#define ROUTES_MAX 10
#define MECHANISMS_MAX 512

struct route {
	char name[32];
	struct module module;
	struct relay relay; /* of a member */
	/* calls; the confirmed ones gave a result that OpenSSL agrees with */
	unsigned compared, confirmed;
	/* calls; the tried ones were left only after the token had refused them */
	unsigned left, tried;
};
extern struct route routes[ROUTES_MAX];
extern size_t member_count; /* routes[member_count] is the whole cluster */

/* `cluster` is a folder of `craton dev`; `members` has words of the form NODE=TOKEN. */
void routes_open(const char *cluster, const char *members);
void routes_close(void);

struct offer {
	size_t count;
	CK_MECHANISM_TYPE types[MECHANISMS_MAX];
	CK_FLAGS uses[MECHANISMS_MAX];
};
/* Waits until the slot offers the same through every route. */
void routes_read_offer(struct offer *offer);
