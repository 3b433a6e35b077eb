/* The functions behind the commands of cratond, which the table in commands.c lists and
 * packaging/man/cratond.8 documents. Each function whose name ends in `_run` returns the command's
 * exit status. */
#pragma once
#include "tools/commands/arguments.h"
#include "node/daemon/daemon.h"

/* Runs `cratond found`. Clears the token's record of the cluster in which it has served, so that
 * the node founds a new, empty cluster from its [founder] settings at its next start. Asks for
 * confirmation unless --yes was given. */
int found_run(const struct options *options);

/* Runs `cratond recover`. A cluster that has permanently lost the majority of its nodes continues
 * with this node as its only member. Without --address, the node keeps its address. */
int recover_run(const struct options *options);

/* Runs `cratond restore`. Founds a cluster from a backup, with this node as its only member. The
 * node's token must hold the domain keys under which the backup's keys are wrapped. */
int restore_run(const struct options *options);

/* Runs `cratond domain replace`. Creates new domain keys in the token, seals the node's state under
 * them, and continues with this node as the cluster's only member. */
int replace_run(const struct options *options);

/* Runs `cratond domain retire`. Removes the cluster's former domains from the token. */
int retire_run(const struct options *options);

/* Runs `cratond extract`. Places the objects of one slot of a backup in a spare token, and removes
 * that token's domain keys. */
int extract_run(const struct options *options);

/* Makes this host a member of a running cluster. Returns the exit status, which is 0 once the node
 * serves. The node then stays in the background until an ordinary start of cratond takes over
 * (node/daemon/daemon.h).
 *
 * If the host lacks its certificate, the authority's certificate or the cluster secret, the command
 * prints a join code to stdout. The host receives these files when an administrator adds it with
 * that code.
 *
 * The command can be repeated after it was killed at any point. Call this function after
 * node_id_find, and before any thread starts. */
int join_run(struct node_config *config, struct so_pin_source *so_pin,
             const struct join_terms *terms);

/* Warns of each old state of this node that may have keys which the cluster lacks. Lists those
 * states in json_result(), and in the state folder, from where `craton status` learns of them. Call
 * it at the end of `cratond join`, so that no other output hides the warning. */
void join_check_former_states(struct node_config *config);

/* Runs `cratond reload`. Asks the running node, whose process id is the operand, to reload its TLS
 * files, and waits for its confirmation. A missing confirmation only causes a warning. */
int tls_reload_run(const struct options *options);

/* Runs `cratond certificate request`. Creates a new key for the node, and prints a certificate
 * signing request for it. Together with `certificate install`, this renews a certificate that
 * `craton` cannot renew because it has expired or is revoked. The node may be running or
 * stopped. */
int tls_request_run(const struct options *options);

/* Runs `cratond certificate install`. Installs the node's new certificate from the file that the
 * operand names. The node may be running or stopped, and a running node loads the certificate by
 * itself. */
int tls_install_run(const struct options *options);

/* Performs `cratond --check`. Checks the settings with node_config_review. If the node has run
 * before, also tests the token's PIN with one login. Returns ERR_CONFIG if a check fails. A token
 * that cannot be opened only causes a warning. */
enum err token_pin_review(const struct node_config *config, struct complaint *complaint);

/* Runs `cratond pin`. Changes the token's user PIN, and writes the new PIN to the node's PIN file.
 * The new PIN is read from options->new_pin_file, or else from the terminal. */
int token_pin_run(const struct options *options);

/* Runs `cratond token allow-so-pin`. Lets the node, which may be running, pass SO PINs to its token
 * again (node/config/so_pin_guard.h). */
int token_allow_so_pin_run(const struct options *options);

/* Runs `cratond offer`. Adds a section [offer NAME] to the settings, makes the running node search
 * its token, and shows the keys that it has found. */
int offer_run(const struct options *options);

/* Runs `cratond offers`. Lists the node's offers, with their keys if the node runs. */
int offers_run(const struct options *options);

/* Runs `cratond withdraw`. Removes the offers that have the operand as their name or URI. Asks for
 * confirmation if the node may stop serving an attached key, unless --yes was given. */
int withdraw_run(const struct options *options);
