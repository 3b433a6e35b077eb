/* A node's life: its parts put together in the order in which they must be sound, started, stopped,
 * and taken apart. */
#pragma once
#include "node/node.h"

/* Everything that can be refused before a peer or an application hears of us: secrets, certificate,
 * token, domain, directory. A node that has been a member before begins also without a token that
 * is at work: its vote counts, and the token may come back. ERR_NOT_YET: as node_load_tls. *out is
 * to be closed on an error, too (NULL if there is nothing). `config` must outlive the node. */
enum err node_open(const struct node_config *config, struct node **out,
                   struct complaint *complaint);
/* Joins its peers, and is then ready to serve all that needs no token. Both give ERR_CLOSED, and
 * the life is NODE_STOPPING, where the process is told to end before that. */
enum err node_start(struct node *node, struct complaint *complaint);
/* Waits for the rest: until it is known what the token can do, or that it is out. As
 * health_await. */
bool node_await_token(struct node *node, deadline_ms deadline);
/* ERR_REFUSED with what to do where the cluster has removed this node for good. */
enum err node_check_removed(struct node *node, struct complaint *complaint);
/* Hands leadership over (until the deadline) and leaves its peers. No call of a client's may be in
 * progress. */
void node_stop(struct node *node, deadline_ms deadline);
/* Leadership alone, while calls that can't be waited for still run: the process ends right
 * after. */
void node_hand_over(struct node *node, deadline_ms deadline);
/* Accepts NULL; stops first if need be. False where a call does not come back from the token: what
 * it may touch is left as it is, and the process is to end by _exit, for the module's own deeds at
 * exit may wait for that call. */
bool node_close(struct node *node);
