/* The functions that the handlers of administrators' requests share. */
#pragma once
#include "node/reconcile/gate.h"
#include "node/request/context.h"

/* upgrade.c: administrators' requests and the version gate (node/reconcile/gate.h). */

/* A fault that says what to do, unless the cluster works at this level. */
CK_RV gate_require(struct context *context, uint32_t level);

/* member_list.c: the nodes of the cluster's configuration, by name. */

/* "" if it is in no configuration that we know. */
const char *members_name(const struct node *node, const struct consensus_status *status,
                         uint64_t id);
bool members_find(const struct node *node, const struct consensus_status *status, const char *name,
                  uint64_t *id);
/* Adds the list of members, as an administrator gets it. False without memory, or if the directory
 * can't be read. */
bool members_describe(struct node *node, Craton__Status *status);

/* choice.c: `craton cluster choose`. An administrator decides whose results the cluster gives
 * (node/agreement/meanings.h). It comes as a ClusterSetting. */

#define CHOICE_PREFIX "meaning "
/* `subject`: a mechanism's name or number, or "all"; then perhaps " forced". Returns once every
 * member in contact serves by the choice. */
CK_RV choice_answer(struct context *context, const char *subject, const char *member);

/* Parts of a node's status. ERR_NO_MEMORY, ERR_IO. */

/* Adds the spare tokens that the cluster knows. */
enum err spares_describe(struct node *node, Craton__Status *status);
/* Fills status->audit_chains and status->audit_hold_seconds. */
enum err trail_describe(struct node *node, Craton__Status *status);
/* Adds the protection level, and for each member the kinds of keys that it does not make. Needs
 * status->domain. */
enum err tokens_describe(struct node *node, Craton__Status *status);
struct proof_view;
/* The part of tokens_describe that follows from the tokens' records. Pure. False without memory. */
bool tokens_describe_view(const struct proof_view *view, Craton__Status *status);
/* Adds the kinds of keys that this node's token shares with the members that make them. False
 * without memory. */
bool tokens_add_own_kinds(struct node *node, Craton__NodeHealth *health);
