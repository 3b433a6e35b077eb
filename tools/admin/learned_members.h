/* Learned members are members that the cluster lists, but the administrator's craton.conf does not.
 * The cluster's list is saved beside that file as FILE.members, so that commands still work while
 * the members in craton.conf are down.
 *
 * The saved list grants no trust. Each member still needs a valid certificate, and must belong to
 * the same cluster. Members are learned only if craton.conf has a [tls] section, and does not say
 * `[members] learn = no`. */
#pragma once
#include "tools/admin/admin.h"

/* Appends the members from the copy of the cluster's member list that is saved beside craton.conf
 * (FILE.members) to admin->config, and sets admin->can_learn. Does nothing if the settings restrict
 * the command to the members in craton.conf. The list is ignored if it is damaged, has an untrusted
 * owner, or was saved while craton.conf listed other members. */
void learned_members_load(struct admin *admin);

/* Appends the members of `list` that admin->config lacks, up to MEMBERS_MAX in total. A member
 * without an address for clients is skipped. Existing pointers to members stay valid. */
void learned_members_append(struct admin *admin, const Craton__MemberListReply *list);

/* Removes the members that craton.conf does not list from admin->config, and then appends those of
 * `list` as learned_members_append does. Pointers to the removed members become invalid. */
void learned_members_replace(struct admin *admin, const Craton__MemberListReply *list);

/* Returns true if the caller should fetch the cluster's member list and save it. That is the case
 * if the copy that is saved beside craton.conf has another `cluster` or `version`, and that folder
 * is writable. `version` comes from the field `members` of a reply. */
bool learned_members_are_stale(const struct admin *admin, const struct id *cluster,
                               uint64_t version);

/* Saves the member list beside craton.conf. If craton.conf already lists every member, removes the
 * saved list instead. Failures are ignored, because the folder may be read-only. */
void learned_members_save(struct admin *admin, const struct id *cluster,
                          const Craton__MemberListReply *list);
