/* The addresses at which one node may be reached. The first address comes from craton.conf, or from
 * the cluster's member list if the node was added later. The member list may then give a different
 * address. That happens when the node has moved, but also when the application reaches the node
 * through a load balancer or NAT.
 *
 * The library cannot tell these cases apart, so it keeps both addresses. It uses the address that
 * worked last, and tries the other now and then while connections fail.
 *
 * All functions except endpoints_init and endpoints_finish are thread-safe. */
#pragma once
#include "ha/settings/names.h"
#include <pthread.h>

/* While connections to a node keep failing, one connection in this many tries the node's other
 * address. */
#define ADDRESS_TRIES 4

/* One address of a node. */
struct endpoint {
	struct address address;

	/* The resolver for the address's host name. It is NULL for a Unix socket. */
	struct names *names;

	struct endpoint *next;
};

/* The addresses of one node, and the state that decides which of them to use. */
struct endpoints {
	/* True if host names may be resolved in a background thread. */
	bool may_start_threads;

	/* Guards the fields below. */
	pthread_mutex_t lock;

	/* The list of all addresses that the node has had. No entry is freed before
	 * endpoints_finish, because a connection may still be using it. */
	struct endpoint *all;

	/* `current` is the address that worked last, or the initial address. `other` is the
	 * alternative to try after failures, and is NULL if only one address is known. */
	struct endpoint *current, *other;

	/* The number of failed connections since the last successful one. endpoints_learn also sets
	 * it, so that a new address is tried sooner. */
	unsigned failures;

	/* True once the cluster's member list has given an address for the node. */
	bool is_listed;
};

/* Initialises `endpoints` with a copy of the node's first address. Returns false if memory runs
 * out. */
bool endpoints_init(struct endpoints *endpoints, const struct address *address,
                    bool may_start_threads);

/* Frees all addresses. No connection may be using any of them. */
void endpoints_finish(struct endpoints *endpoints);

/* Ends every wait for the lookup of a host name. The waiting connections fail with ERR_CLOSED. */
void endpoints_interrupt(struct endpoints *endpoints);

/* Records the address that the cluster's member list gives for the node, as the alternative to the
 * current address. The first address from the list may just be another route to the same place. A
 * later change means that the node has moved, so that address is tried right after the next
 * failure.
 *
 * Returns false if `address` is already the current or the alternative address, or if memory runs
 * out. */
bool endpoints_learn(struct endpoints *endpoints, const struct address *address);

/* Returns the address to use for the next connection. It stays valid until endpoints_finish. */
struct endpoint *endpoints_choose(struct endpoints *endpoints);

/* Records whether a connection to `endpoint` succeeded (`is_good`). If the alternative address has
 * worked, it becomes the current address. */
void endpoints_judge(struct endpoints *endpoints, struct endpoint *endpoint, bool is_good);
