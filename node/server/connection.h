/* One client's connection and the thread that serves it. server.c keeps them on a list. */
#pragma once
#include "backend/token/pool/share.h"
#include "node/request/budget.h"
#include "node/request/context.h"
#include "node/server/pace.h"
#include "common/wire/transport/channel.h"
#include <pthread.h>
#include <sys/queue.h>

struct server;

struct connection {
	struct server *server;
	struct node *node;
	struct tls *tls;          /* NULL on the Unix socket */
	int fd;                   /* accepted; channel_accept takes it */
	bool is_busy_here;        /* it was told that there is no place for it */
	_Atomic int64_t idle_since_ms; /* it has been answered and asks nothing; 0: it is being greeted, at work, or in the middle of an operation */
	struct token_borrower borrower; /* its `client` is set before the connection is known */
	struct budget_claim claim;
	struct pace pace;
	struct peer_certificate certificate; /* over TLS; constant once `is_watched` */
	struct trust_stamp watched; /* the watchdog's */
	_Atomic bool has_spoken;  /* its first bytes have arrived; set before they are read */
	_Atomic bool is_watched;  /* the client was admitted with a certificate */
	const char *_Atomic rejection; /* why its certificate is no longer accepted, for the log; NULL: it is */
	/* under `lock` */
	pthread_mutex_t lock;
	struct channel *channel;  /* NULL while the handshake lasts */
	int handshake_fd;         /* a duplicate, to cut a handshake short; -1 otherwise */
	bool is_busy;             /* a call is in progress */
	bool has_operation;       /* a multi-part operation is open, or the call in progress may open one */
	bool is_draining;         /* the connection ends with that operation */
	_Atomic bool is_closing;  /* no further call; anybody may look */
	const struct client *client; /* valid while it is busy */
	pthread_t thread;         /* whose call it is, */
	int64_t patience_ms;      /* how long its asker waits for a sign of life, */
	int64_t at_work_ms;       /* when it began, or was last seen in the token, */
	int64_t beat_ms;          /* and when the next heartbeat is due */
	bool has_queued;          /* the call was last seen in a queue that advanced */
	/* under the server's lock */
	unsigned pins;            /* the watchdog is looking at it */
	uint64_t source;          /* wire/eviction.h */
	bool is_known;            /* it has said who it is, and has a place among the clients */
	LIST_ENTRY(connection) link;
};

struct connection *connection_create(struct server *server, struct node *node, struct tls *tls, int fd);
/* Serves until the client goes, misbehaves, or connection_end. The connection's own thread. */
void connection_run(struct connection *connection);
void connection_destroy(struct connection *connection);

/* From other threads, while the connection is on the list. */
/* No further call: at once if idle or `now`, else after the call in progress. */
void connection_end(struct connection *connection, bool now);
/* Brings `has_spoken` up to date, because the connection's thread may not have run since the bytes arrived. */
bool connection_has_spoken(struct connection *connection);
/* Like connection_end after the call in progress, but an open multi-part operation is served to its end first. */
void connection_drain(struct connection *connection);
/* Ends the connection if its certificate is no longer accepted (node/trust.h). From the watchdog; each request is checked by the connection's own thread. */
void connection_review(struct connection *connection);
/* Tells a client whose call takes long that it is being worked on: soon, that the node lives, then now and then, while the token
 * is believed to be at work. Returns when the next is due; INT64_MAX where none is. A generation that exceeds [token] generate_limit
 * gets its reply here, and its connection ends. */
int64_t connection_heartbeat(struct connection *connection, int64_t now_ms);

/* Records a rejection, and returns whether the certificate is accepted. A rejected connection
 * closes without a message: a library whose files were renewed connects again and goes on, and any
 * other learns the reason when it reconnects. */
bool connection_heed_verdict(struct connection *connection, struct trust_verdict verdict);
