/* Opens the node's token, checks it and restarts it after a failure. Two threads do this.
 *
 * The watch thread detects a hang, which is a call that stays in the token for longer than the
 * settings allow. This thread never calls the token, so it cannot get stuck itself. The care thread
 * opens the token. It runs a health check periodically and after each reported token error, and
 * restarts the token until the check passes. Between the checks it runs the token's self-test.
 *
 * Both threads publish their findings as the node's state (node_set_token). While the token is
 * unhealthy, no request may use it, and the node hands leadership to a node whose token works. */
#pragma once
#include "backend/selftest/algorithm.h"
#include "backend/selftest/repeats.h"
#include "node/node.h"

struct health;

/* The time between two health checks of a token that reports no error. */
constexpr int64_t HEALTH_CHECK_MS = 5000;

/* Starts the two threads that open and watch the token. Returns without waiting for the token.
 * Returns NULL if memory runs out or a thread cannot be started. */
struct health *health_start(struct node *node);

/* Waits for the first attempt to open the token, and returns its result, which is that of
 * token_reopen and domain_find. Unless `is_patient` is true, returns ERR_TIMEOUT if the token hangs
 * or needs much longer than [token] answer_limit. Returns ERR_CLOSED if the node is told to stop
 * during the wait. The node's state is then NODE_STOPPING. */
enum err health_opened(struct health *health, bool is_patient, struct complaint *complaint);

/* Returns true if the token holds a record of a cluster in which it has served
 * (backend/token/records.h). Call this after health_opened. */
bool health_has_recorded_cluster(const struct health *health);

/* Returns ERR_REFUSED, with the complaint for a node that would found a new cluster although its
 * token has served in another cluster before. */
enum err health_refuse_founding(const struct health *health, struct complaint *complaint);

/* Returns the state of the token after an attempt to open it has ended with `err`. That is
 * NODE_SERVING for ERR_OK, NODE_NEEDS_ENROLMENT for a wrong token or one without the domain keys,
 * and otherwise NODE_TOKEN_OUT. */
enum node_state health_state_of(enum err err);

/* Lets the health module continue after its first attempt to open the token. It then surveys what
 * the token can do, or tries again to open it. The node's directory must be open by now. */
void health_go_on(struct health *health);

/* Waits until the token either serves or is known to be unavailable, and returns true. The survey
 * of a slow token can take minutes. Returns false at the deadline, or if the node is told to
 * stop. */
bool health_await(struct health *health, deadline_ms deadline);

/* Reports a token error, so that the next health check runs soon. Any thread may call this, and it
 * does not wait for the check. */
void health_tell(struct health *health);

/* Keeps a new key from overtaking the news that the cluster was restored elsewhere
 * (store/cluster/superseded.h). If this node's token has shown a later era, it commits that first.
 *
 * The nodes of a standalone server start and pause together, and only one of them may have the
 * token that shows the later era. So there it also waits until a few seconds after such a start or
 * pause. Returns the errors of node_propose. Any thread may call this. Accepts NULL. */
[[nodiscard]] enum err health_await_era(struct health *health, deadline_ms deadline);

/* Reports a result that has failed a check, so that the token's self-test runs soon. Any thread may
 * call this as often as it likes: the rate of the tests is bounded. */
void health_ask_for_self_test(struct health *health);

/* Asks for the module to be reinitialised in a pause between requests, so that it lists the token's
 * objects again. Any thread may call this, and it does not wait. */
void health_ask_for_reload(struct health *health);

/* Returns the set of algorithms in which the token fails its self-test. The node stays in the state
 * NODE_SERVING for the others (node/request/token_failure.h). Accepts NULL. */
uint64_t health_get_failing(const struct health *health);

/* Returns the record of the random bytes and keys that the token has made for clients. */
struct repeats *health_get_repeats(struct health *health);

/* Returns the digest that identifies the serving token and all that decides its abilities
 * (backend/token/identity.h). The digest stays the same for the life of the process. Returns NULL
 * until the token's survey has succeeded. */
const uint8_t *health_token_identity(const struct health *health);

/* Closes the token in this process, so that another process can use it. Waits until the running
 * token calls have finished. New calls go to other nodes until health_take_back. Returns ERR_BUSY
 * if the token is lent already or is not serving, and ERR_TIMEOUT at the deadline. */
enum err health_lend(struct health *health, deadline_ms deadline);

/* Lets the node reopen the token. Call this only after health_lend has returned ERR_OK. */
void health_take_back(struct health *health);

/* Stops both threads. Returns false if the thread that calls the token has not ended by the
 * deadline. The caller must then free nothing that this thread may touch. health_tell may still be
 * called afterwards. Accepts NULL. */
bool health_stop(struct health *health, deadline_ms deadline);

/* Frees `health` after health_stop has returned true. Accepts NULL. */
void health_destroy(struct health *health);

/* Returns ERR_CONFIG if the node's token holds the keys of another domain than the one that the
 * directory records for the cluster. Returns ERR_OK if they agree, or if the cluster has not
 * recorded a domain yet. */
enum err node_check_domain(struct node *node, struct complaint *complaint);

/* Runs node_check_domain on a running node. If the check fails, the node logs the reason and enters
 * the state NODE_NEEDS_ENROLMENT, in which it does not serve, and the function returns false.
 * Returns true also if the token has not been opened yet. Any thread may call this. */
bool node_learn_domain(struct node *node);

/* Sets *out to CKF_HW_SLOT if the slots of all members' tokens have that flag, and otherwise to 0.
 * The value comes from the members' records in the directory, so
 * every member gives the same.
 *
 * The function reads all records, unless the directory is unchanged since the last call. Returns
 * ERR_NO_MEMORY or ERR_IO on failure. */
enum err hardware_read_flags(struct node *node, CK_FLAGS *out);

/* Sets *out to the flags that `slot` reports. They are those of hardware_read_flags, unless a
 * member has a second token. In such a cluster a slot has CKF_HW_SLOT only if it refuses software
 * keys and has none, and all tokens with resident keys are hardware. */
enum err hardware_read_slot_flags(struct node *node, const struct slot_record *slot, CK_FLAGS *out);
