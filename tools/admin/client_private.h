/* The parts of client/ that its files share. */
#pragma once
#include "tools/admin/admin.h"

#define PROGRAM "craton"
#define QUICK_PATIENCE_MS 3000 /* for a request that a node answers from its own state */
#define SUSPECT_MS 1000 /* for a slow member to accept a connection, while others have replied */

/* connection.c */

/* The identity that the member's certificate must have. */
struct identity connection_expect(const struct client_member *member);
/* Takes the outcome of connecting and Hello: `err`, and connection->hello. Disconnects after an
 * error. */
enum err connection_finish_hello(struct admin_connection *connection, enum err err,
                                 struct complaint *complaint);

/* census.c */

/* ERR_CLOSED for a member of a foreign cluster, or with a revoked certificate. Takes the census if
 * the cluster is not chosen yet. */
enum err census_check_member(struct admin *admin, const struct admin_connection *connection,
                             struct complaint *complaint);
/* ERR_CLOSED for a member of an earlier era. With others of its kind it may still have a majority,
 * but of a history that has ended. */
enum err census_check_era(const struct admin *admin, const struct admin_connection *connection,
                          struct complaint *complaint);
