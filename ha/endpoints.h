/* Where one node may be reached: the address of craton.conf, or of the cluster's list when the node
 * was added, and the address that the list gives now. They differ where a node has moved, and where
 * an application reaches it through a load balancer or NAT. So neither is given up: the address
 * that worked last is used, and one connection in ADDRESS_TRIES after failures is tried at the
 * other. Safe from many threads. */
#pragma once
#include "ha/settings/names.h"
#include <pthread.h>

#define ADDRESS_TRIES 4

struct endpoint {
	struct address address;
	struct names *names; /* NULL for a Unix socket */
	struct endpoint *next;
};
struct endpoints {
	bool may_start_threads; /* to look up a host's name */
	pthread_mutex_t lock;
	struct endpoint *all;             /* kept until the end, for connections may be using any */
	struct endpoint *current, *other; /* other: NULL if there is one address */
	unsigned failures;                /* since a connection was last made */
	bool is_listed;                   /* the cluster has given an address */
};

/* False without memory. */
bool endpoints_init(struct endpoints *endpoints, const struct address *address,
                    bool may_start_threads);
void endpoints_finish(struct endpoints *endpoints);
/* Every look-up ends. */
void endpoints_interrupt(struct endpoints *endpoints);

/* The cluster gives this address. The first may only look different from that of craton.conf; a
 * later one means that the node has moved, and is tried after the next failure. False if it was
 * known already, or without memory. */
bool endpoints_learn(struct endpoints *endpoints, const struct address *address);
/* For the next connection. */
struct endpoint *endpoints_choose(struct endpoints *endpoints);
/* Whether the connection could be made. */
void endpoints_judge(struct endpoints *endpoints, struct endpoint *endpoint, bool is_good);
