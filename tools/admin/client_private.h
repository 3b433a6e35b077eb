/* Declarations that the source files of tools/admin/ share. This module holds an administrator's
 * connections to the nodes. In a "census", it asks the configured members which cluster they belong
 * to, and keeps to the most common answer. */
#pragma once
#include "tools/admin/admin.h"

/* The program name that is sent to a node in the Hello request. */
#define PROGRAM "craton"

/* The timeout for a request that a node answers from its own state, in milliseconds. */
#define QUICK_PATIENCE_MS 3000

/* The time that a slow member gets to accept a connection when other members have already replied,
 * in milliseconds. */
#define SUSPECT_MS 1000

/* ---- connection.c */

/* Returns the identity that the TLS certificate of `member` must have. */
struct identity connection_expect(const struct client_member *member);

/* Completes a new connection after the Hello exchange. `err` is the result of connecting and of
 * that exchange, and connection->hello holds the node's reply. On success, records the member's
 * cluster and whether the member is in contact with a majority. If `err` is an error, or the node
 * has refused the Hello or is too old, closes the connection, fills `complaint` and returns an
 * error. */
enum err connection_finish_hello(struct admin_connection *connection, enum err err,
                                 struct complaint *complaint);

/* ---- doubt.c */

void member_mark_set(struct member_mark *mark, const char *name);

bool member_mark_fits(const struct member_mark *mark, const struct client_member *member);

/* Leaves `member` out for the rest of the command, with a warning. `claim` is a constant text like
 * those of claims_find_false. */
void doubt_overrule_member(struct admin *admin, const struct client_member *member,
                           const char *claim);

/* Returns ERR_CLOSED if `member` was overruled. */
enum err doubt_check_member(const struct admin *admin, const struct client_member *member,
                            struct complaint *complaint);

/* Returns true if a second member may get the request that was just refused on `connection`. A
 * refused PIN or join code is never sent again. */
bool doubt_applies_to_refusal(const Craton__Request *request,
                              const struct admin_connection *connection);

/* Returns true if `list` disagrees with the members that the census has found in contact. */
bool doubt_applies_to_list(const struct admin *admin, const Craton__MemberListReply *list);

/* Returns true if the reply of `member` to `request` may replace a doubted one. A node of an
 * earlier release could accept a request only because it lacks a check. */
bool doubt_can_be_settled_by(const struct member_standing *member, const Craton__Request *request);

/* ---- census.c */

/* Copies the claims of the last census to `list`, to which the result points. */
struct claims census_get_claims(const struct admin *admin, struct member_claim list[MEMBERS_MAX]);

/* Takes a new census, and lowers admin->index if the members show that it stems from a false claim.
 * Returns true if it has done so. */
bool census_correct_index(struct admin *admin);

/* Checks that the connected member may be used. Returns ERR_CLOSED if it belongs to a foreign
 * cluster, or if its certificate is revoked. If the cluster has not been chosen yet, first asks the
 * configured members which cluster they belong to. */
enum err census_check_member(struct admin *admin, const struct admin_connection *connection,
                             struct complaint *complaint);

/* Returns ERR_CLOSED if the connected member belongs to an earlier era, which means that it was
 * left behind when the cluster was restored or recovered. Such members may still form a majority
 * among themselves, but their data is obsolete. */
enum err census_check_era(const struct admin *admin, const struct admin_connection *connection,
                          struct complaint *complaint);
