/* Commands of cratond that change a token or a state folder run outside a node and its log. They
 * are recorded in the host's syslog. */
#pragma once
#include "common/base/err.h"
#include <stdbool.h>
#include <sys/types.h>

struct enrol_request;
struct node_config;

/* `words`: the command line without options; other commands than those are ignored. `uid`: the
 * caller's, from before the command switched to the service's user. `status`: its exit status. */
void command_audit_log(char *const *words, int word_count, const char *config_file, uid_t uid,
                       int status);
/* Leaves the record of a successful command in a member's state folder, from where the node adds it
 * to the audit trail. A process of root first becomes the node's user, for good. */
void command_audit_record(char *const *words, int word_count, const struct node_config *config,
                          uid_t uid);
/* Leaves `token.admit` there, also if no node has claimed the folder yet. After an error the domain
 * keys must not be copied. A spare token has no folder, so the recipient records them too. */
enum err command_audit_record_export(const struct node_config *config, uid_t uid,
                                     const struct enrol_request *request, bool is_recipient,
                                     struct complaint *complaint);
