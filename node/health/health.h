/* The node looks after its own token. One thread watches: a call that is in the token for longer
 * than the settings allow means that the token hangs. Another cares: it opens the token, looks now
 * and then, and when somebody had trouble, whether it is well, and starts it afresh until it is.
 * The watch never calls the token, so it is never lost in it.
 *
 * What they find is the node's state (node_set_token). While the token is not well nobody gets in,
 * and leadership is handed to a node whose token works. */
#pragma once
#include "node/node.h"

struct health;

/* Begins to open the token, and to watch. NULL without memory or threads. */
struct health *health_start(struct node *node);
/* How the first attempt ended, once it has: as token_reopen and domain_find. Unless `is_patient`,
 * ERR_TIMEOUT when it takes so long that the token hangs, or looks like it. ERR_CLOSED when the
 * node is told to stop meanwhile: its life is NODE_STOPPING then. */
enum err health_opened(struct health *health, bool is_patient, struct complaint *complaint);
/* After health_opened: whether the token records a cluster in which it has served
 * (backend/token/records.h). */
bool health_has_recorded_cluster(const struct health *health);
/* ERR_REFUSED, with the complaint for a node that would found a cluster with such a token. */
enum err health_refuse_founding(const struct health *health, struct complaint *complaint);
/* Which state this means. */
enum node_state health_state_of(enum err err);
/* Goes on: sees what an open token can do, or tries again. The directory is there by now. */
void health_go_on(struct health *health);
/* Waits until it is known what the token can do, which takes minutes with some, or that it is out.
 * False at the deadline, and when the node is told to stop. */
bool health_await(struct health *health, deadline_ms deadline);
/* Somebody had trouble with the token. From any thread; waits for nothing. */
void health_tell(struct health *health);
/* What identifies the token that serves, and decides what it can do (backend/token/identity.h): the
 * same for the life of the process. NULL: it has not served yet. */
const uint8_t *health_token_identity(const struct health *health);
/* Leaves the token to another process, and takes it back. Until then calls go to other nodes; those
 * that are in the token are finished first. ERR_BUSY: it is lent already, or not at work;
 * ERR_TIMEOUT. health_take_back only after ERR_OK. */
enum err health_lend(struct health *health, deadline_ms deadline);
void health_take_back(struct health *health);
/* Ends both threads. false if one of them is lost in the token: nothing it may touch may be freed.
 * health_tell may still come. Accepts NULL. */
bool health_stop(struct health *health, deadline_ms deadline);
void health_destroy(struct health *health); /* accepts NULL */

/* Compares the domain the cluster has agreed on, if it has, with our token's. */
enum err node_check_domain(struct node *node, struct complaint *complaint);
/* The same while running: a token of another domain stops serving, with one line. From any
 * thread. */
bool node_learn_domain(struct node *node);

/* Whether virtual slots have CKF_HW_SLOT: they do if the slots of all members' tokens have it. The
 * answer comes from the members' records in the directory, so every member gives the same. Before
 * the version gate opens it is no. */

/* Reads all records, unless the directory is unchanged since the last call. ERR_NO_MEMORY,
 * ERR_IO. */
enum err hardware_read_flags(struct node *node, CK_FLAGS *out);
