/* Functions that the handlers of administrators' requests share. A function that takes a `context`
 * reports a fault by setting it in the request's reply. */
#pragma once
#include "node/reconcile/gate.h"
#include "node/request/context.h"

/* ---- member_list.c: the nodes of the Raft configuration */

/* Returns the name of the node `id`, or "" if that is neither this node nor a peer in `status`. The
 * string belongs to `node` or `status`. */
const char *members_name(const struct node *node, const struct consensus_status *status,
                         uint64_t id);

/* Sets *id to the id of the node called `name`. Returns false if that is neither this node nor a
 * peer in `status`. */
bool members_find(const struct node *node, const struct consensus_status *status, const char *name,
                  uint64_t *id);

/* Adds the list of members to `status`, in the form that an administrator receives. Returns false
 * if memory runs out or the directory cannot be read. */
bool members_describe(struct node *node, Craton__Status *status);

/* ---- choice.c: `craton cluster choose` */

/* The prefix of the name in a ClusterSetting request that comes from `craton cluster choose`. */
#define CHOICE_PREFIX "meaning "

/* Handles an administrator's choice that the cluster gives the results of `member`'s token where
 * tokens differ (node/agreement/meanings.h). `subject` is a mechanism's name or number, or "all",
 * optionally followed by " forced". Returns once every member that holds a lease has applied the
 * choice, or with a fault. */
CK_RV choice_answer(struct context *context, const char *subject, const char *member);

/* ---- Parts of a node's status */

/* Adds the spare tokens that the cluster knows to `status`. Returns ERR_NO_MEMORY or ERR_IO on
 * failure. */
enum err spares_describe(struct node *node, Craton__Status *status);

/* Sets status->verify_passed_ms and status->verify_failed_ms. Returns the directory's errors. */
enum err verify_describe(struct node *node, Craton__Status *status);

/* Fills status->audit_chains and status->audit_hold_seconds, if the cluster keeps an audit trail.
 * Returns ERR_NO_MEMORY or ERR_IO on failure. */
enum err trail_describe(struct node *node, Craton__Status *status);

/* Adds to `status` the tokens' protection level, the kinds of keys that each member does not
 * create, and the calls in which the tokens differ. status->domain must already be set. Returns
 * ERR_NO_MEMORY or ERR_IO on failure. */
enum err tokens_describe(struct node *node, Craton__Status *status);

/* Sets status->resident, if the cluster has resident keys, offers or second tokens. With
 * `names_keys` it includes the labels of a few keys. Returns false if memory runs out or the
 * directory cannot be read. */
bool resident_keys_describe(struct node *node, bool names_keys, Craton__Status *status);

/* Sets status->pending_so_pins and status->pending_user_pins, if slots have such PINs. Returns
 * false if memory runs out or the directory cannot be read. */
bool pending_pins_describe(struct node *node, bool names_labels, Craton__Status *status);

/* Sets status->periods, if a master key has a period. Otherwise like resident_keys_describe. */
bool periods_describe(struct node *node, bool names_keys, Craton__Status *status);

/* Fills `example` with a key's slot, id and the start of its label. A key that has just been
 * removed gets no label. Returns false if memory runs out. */
bool status_name_key(struct directory *directory, uint32_t slot, const struct id *id,
                     Craton__InventoryEntry *example);

struct proof_view;

/* Adds to `status` the part of tokens_describe that follows from `view`, the records that the
 * members publish about their tokens. It reads nothing else. Returns false if memory runs out. */
bool tokens_describe_view(const struct proof_view *view, Craton__Status *status);

/* Lists in health->key_kinds the kinds of keys that this node's token can exchange with the members
 * that create them. Returns false if memory runs out. */
bool tokens_add_own_kinds(struct node *node, Craton__NodeHealth *health);
