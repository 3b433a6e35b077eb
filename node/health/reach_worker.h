/* Finds out whether a fresh process can use the node's token, which this process cannot. Some
 * modules work again after a lost connection only when they are reloaded. A worker
 * (backend/worker/worker.h) opens the token, logs in, and computes the domain's id. */
#pragma once
#include "node/node.h"

enum token_reach {
	TOKEN_NOT_REACHED,
	TOKEN_REACHED,

	/* The token has refused the PIN, which must not be sent again. */
	TOKEN_REFUSES_PIN,
};

/* Runs the worker. The node must have finalised its module, because some tokens serve one process
 * at a time. The worker is cancelled once `is_wanted` returns false for `context`. */
enum token_reach reach_worker_run(struct node *node, bool (*is_wanted)(void *context),
                                  void *context);

/* Returns true if the arguments of main() show that this process is such a worker. main() must then
 * return the result of reach_worker_main. */
bool reach_is_worker(int argc, char *const argv[]);
int reach_worker_main(void);
