/* A node's connections, as ha/connection.c and its tests see them. */
#pragma once
#include "ha/connection.h"
#include "ha/endpoints.h"
#include "common/wire/transport/call.h"
#include <pthread.h>
#include <stdatomic.h>

#define IDLE_MS 1000 /* a connection on which nothing came for so long is not trusted */

enum stage { STAGE_RESOLVING, STAGE_CONNECTING, STAGE_GREETING, STAGE_READY, STAGE_SENT };

struct member_connection {
	struct channel *channel; /* NULL while the node's address is not known */
	struct endpoint *endpoint;
	enum stage stage;
	bool is_used;      /* a request has been sent on it */
	bool is_just_sent; /* the socket was compared then, and nothing has waited for it since */
	bool was_free;     /* it comes from the pool, and nothing has come on it since */
	uint64_t era;      /* of the node's state, once it has greeted */
	uint64_t tls_generation; /* when it was begun */
	int64_t heard_ms;        /* when something came last */
	int64_t asked_us;     /* when the handshake began, then when Hello was sent; 0: not yet */
	int64_t handshake_us; /* the time of TLS's handshake; 0: there was none */
	deadline_ms deadline; /* until it must be ready */
	struct member_connection *next, **place; /* in one of the pool's lists */
};

struct pool {
	pthread_mutex_t lock;
	struct member_connection *free, *owing, *busy; /* free: the one used last first */
	size_t free_count, owing_count;
	bool is_interrupted, is_retired;
};

struct node_member {
	struct member member;
	struct endpoints endpoints;
	struct tls *tls;
	struct identity expected;
	int64_t connect_ms;
	struct pool pool;
	atomic_bool is_misnamed;  /* the node goes by another name, which was reported */
	atomic_bool has_obstacle; /* the reason why connections fail was reported */
};
