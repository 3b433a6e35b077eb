/* What server.c (doors and threads) and server_places.c (who may stay) share. */
#pragma once
#include "node/node.h"
#include "node/request/budget.h"
#include "node/server/server.h"
#include <pthread.h>
#include <sys/queue.h>

#define LISTENERS_MAX 2

struct listener {
	struct server *server;
	const struct address *address; /* the configuration's */
	int fd;                        /* -1: it can't listen yet; its thread tries again */
	bool has_tls;
	pthread_t thread;
	bool is_running;
	bool is_paused; /* the thread's: the log says that it can accept none */
};

struct server {
	const struct node_config *config;
	bool is_patient; /* what can't listen yet does so later */
	struct node *node;
	struct listener listeners[LISTENERS_MAX];
	size_t listener_count;
	int stop_fd; /* an eventfd that becomes readable when we stop */
	struct frame_budget budget;
	pthread_t watchdog;
	bool has_watchdog;
	pthread_mutex_t lock;   /* guards all below */
	pthread_cond_t changed; /* a connection went, or we are stopping */
	bool is_stopping;
	LIST_HEAD(, connection) connections; /* the newest first */
	size_t count, known;                 /* all, and those that have said who they are */
};

/* A place for one more connection that has not said who it is; false if there is none. With the
 * server's lock held, which it may let go of for a while. */
bool server_expect_locked(struct server *server, bool has_tls, uint64_t source);
