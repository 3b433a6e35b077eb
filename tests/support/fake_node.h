/* A node that is not one: it speaks the wire protocol on a Unix socket, in threads of the test's own process, and
 * answers as the test says. */
#pragma once
#include "common/wire/transport/call.h"
#include <stddef.h>

struct fake_node;

/* Memory for an answer, gone once it is sent. */
struct fake_call;
void *fake_alloc(struct fake_call *call, size_t size);
ProtobufCBinaryData fake_bytes(struct fake_call *call, const void *data, size_t size);

/* What the test keeps with the connection on which the call came; `destroy` is called for it at the connection's end, and before
 * another takes its place. */
void *fake_connection(struct fake_call *call);
void fake_connection_keep(struct fake_call *call, void *kept, void (*destroy)(void *kept));

/* The connection breaks, and the answer does not arrive. */
void fake_connection_cut(struct fake_call *call);

/* Fills in a reply that is initialized. May be called from many threads. */
typedef void fake_answer(void *context, struct fake_call *call, const Craton__Request *request, Craton__Reply *reply);

/* Listens when it returns; aborts the test if it cannot. */
struct fake_node *fake_node_start(const char *name, const char *path, fake_answer *answer, void *context);
/* As if killed: every connection is cut. */
void fake_node_stop(struct fake_node *node);
unsigned fake_node_connections(struct fake_node *node); /* made so far */
unsigned fake_node_requests(struct fake_node *node);    /* answered so far, without Hello */

/* The era of its cluster, as it tells each new connection; 0 at first. */
void fake_node_enter_era(struct fake_node *node, uint64_t era);
uint64_t fake_node_era_heard(struct fake_node *node); /* of the last application that connected */
/* The state that it tells each new connection. All zero, as at first: it serves in contact, as one of three voters. */
struct fake_health {
	uint64_t index;
	uint32_t level_known; /* 0: that of this release */
	uint32_t further_voters;
	bool lacks_lease;
	bool is_starting;
	bool is_disconnected;  /* from the other voters */
	bool is_first_release; /* 0.1.0 tells only its index */
};
void fake_node_set_health(struct fake_node *node, struct fake_health health);
/* It greets new connections as a node of the cluster "foreign" instead of "fake". */
void fake_node_set_foreign(struct fake_node *node);
