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
 * cluster and whether the member is in contact with a majority. If `err` is an error or the node
 * has refused the Hello, closes the connection, fills `complaint` and returns an error. */
enum err connection_finish_hello(struct admin_connection *connection, enum err err,
                                 struct complaint *complaint);

/* ---- census.c */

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
