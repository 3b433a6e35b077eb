/* Audit records for the commands of cratond that change a token or a state folder. These commands
 * run outside the node, so they cannot write to the replicated log. They are recorded in the host's
 * syslog. Some also leave a record in the state folder, which the node later adds to the cluster's
 * audit trail. */
#pragma once
#include "common/base/err.h"
#include <stdbool.h>
#include <sys/types.h>

struct enrol_request;
struct node_config;

/* Writes a line to syslog about a command that has ended with the exit status `status`. `words` is
 * the command line without its options. `uid` is the user who started the command, before it
 * switched to the service's user. Does nothing for a command that only reads, or after a usage
 * error. */
void command_audit_log(char *const *words, int word_count, const char *config_file, uid_t uid,
                       int status);

/* Records a successful command that changes the token, the certificate or the offers in the node's
 * state folder, from where the node adds it to the audit trail. `words` is the command line without
 * its options, and `uid` is the user who started the command. Does nothing for other commands, for
 * commands that only read, or if no node has used the folder yet. A failure only prints a warning.
 *
 * If the process runs as root, it first switches permanently to the node's user. */
void command_audit_record(char *const *words, int word_count, const struct node_config *config,
                          uid_t uid);

/* Records that the domain keys are about to be copied to the token that sent `request`. The audit
 * record `token.admit` is left in the state folder, even if no node has used that folder yet. If
 * this function fails, the caller must not copy the keys.
 *
 * A spare token has no state folder, so the function does nothing for it. For that reason the
 * receiving side records the copy too, with `is_recipient` set. */
enum err command_audit_record_export(const struct node_config *config, uid_t uid,
                                     const struct enrol_request *request, bool is_recipient,
                                     struct complaint *complaint);

/* Leaves the audit record `domain.retire` in the state folder, before the keys of `domain`, an id
 * in hex digits, are removed from the token. Does nothing for a spare token. */
enum err command_audit_record_retirement(const struct node_config *config, uid_t uid,
                                         const char *domain, struct complaint *complaint);
