/* Passes the library's connections on to one node's Unix socket, and counts the node's replies that
 * leave a call to other members. The library's return code cannot show that: an application's
 * mistake may give the same one. */
#pragma once
#include <pthread.h>
#include <stdatomic.h>
#include <sys/un.h>

struct relay {
	struct sockaddr_un node;
	int listener;
	pthread_t thread;
	atomic_uint unable_replies; /* FAULT_UNABLE; counted before the library gets the reply */
	/* Reply.may_differ: the token has refused, and the library is to try the others */
	atomic_uint refusals;
};

void relay_start(struct relay *relay, const char *path, const char *node_path);
/* After the library has closed its connections. */
void relay_stop(struct relay *relay);
