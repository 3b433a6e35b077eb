/* The commands that the table in commands.c names (packaging/man/cratond.8). Each `_run` returns
 * the exit status. */
#pragma once
#include "tools/commands/arguments.h"
#include "node/daemon/daemon.h"

/* Clears the token's record of an earlier cluster, so that [founder] founds a new one at the next
 * start. Asks for confirmation unless `is_yes`. */
int found_run(const struct options *options);
/* A cluster that has lost the majority of its nodes for good goes on from one that is left. Without
 * an address, the node has not moved. */
int recover_run(const struct options *options);
/* Founds a cluster from a backup, with one node that has a token of its domain. */
int restore_run(const struct options *options);

/* Makes this host a member of a running cluster.
 * Returns the exit status, 0 when the node serves. The node stays in the background until an
 * ordinary start takes over (daemon.h). A host that lacks its certificate, the authority's file or
 * the cluster secret shows a join code on stdout, and gets them for it. The command can be repeated
 * after a kill at any point. Call it after node_id_find, and before there are threads. `level`: at
 * which the token is to hold the domain keys. */
int join_run(struct node_config *config, struct so_pin_source *so_pin, enum domain_level level);

/* cratond reload, certificate request and certificate install. The last two renew a certificate on
 * the node's host, when `craton` cannot: it has expired or is revoked. They work whether the node
 * runs or not. */
int tls_reload_run(const struct options *options);
int tls_request_run(const struct options *options);
int tls_install_run(const struct options *options);

/* `cratond --check`: node_config_review, and for a node that has run before, one login. A token
 * that cannot be opened is a warning. ERR_CONFIG. */
enum err token_pin_review(const struct node_config *config, struct complaint *complaint);
/* `cratond pin`: gives the token and the PIN file a new PIN, from `new_pin_file` or the
 * terminal. */
int token_pin_run(const struct options *options);
