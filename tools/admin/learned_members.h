/* Members that the cluster lists, but the administrator's craton.conf does not. The cluster's list
 * is saved beside that file, as FILE.members, so that commands work while the listed members are
 * down. It grants nothing: each member still needs its certificate, and must be of the same
 * cluster.
 *
 * Members are learned only with a [tls] section, and not with `[members] learn = no`. */
#pragma once
#include "tools/admin/admin.h"

/* Sets can_learn, and appends the saved members to admin->config. A list that is damaged, or was
 * saved while the file named other members, is ignored. */
void learned_members_load(struct admin *admin);
/* Appends those that admin->config lacks and that have an address for clients, as far as there is
 * room. Pointers to members stay valid. */
void learned_members_append(struct admin *admin, const Craton__MemberListReply *list);
/* The same in place of the learned members. Pointers to those are invalid afterwards. */
void learned_members_replace(struct admin *admin, const Craton__MemberListReply *list);
/* Whether the list of `cluster` at `version` (Reply.members) differs from the saved one, and could
 * be saved. */
bool learned_members_are_stale(const struct admin *admin, const struct id *cluster,
                               uint64_t version);
/* A failure is ignored: the folder may be read-only. */
void learned_members_save(struct admin *admin, const struct id *cluster,
                          const Craton__MemberListReply *list);
