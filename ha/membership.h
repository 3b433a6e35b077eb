/* Keeps a group's members in step with the cluster's member list, so that nodes can join, leave and
 * move while the application runs.
 *
 * craton.conf names only the initial members. Every reply carries the version of the cluster's list
 * (Reply.members). If that version is newer than the group's, the library fetches the list from one
 * member with a MemberList request. A short-lived thread does this. If the application allows no
 * threads, the call that noticed the new version does it.
 *
 * The group adds the listed members that it lacks, and drops the members that the list marks as
 * removed. If a member has a new address, the group tries it in addition to the address that has
 * worked. A member that the list does not mention stays in the group.
 *
 * A call checks for a newer version when it ends. It checks earlier if none of the group's members
 * can serve it. */
#pragma once
#include "ha/group.h"

/* Creates a group with the members and settings of the parsed craton.conf in `config`. The group
 * follows the cluster's member list if at least one configured member is reached over TLS, unless
 * `[members] learn` turns that off. `config` and `tls` must outlive the group. Returns NULL if
 * memory runs out. */
struct group *group_create_configured(const struct client_config *config, struct tls *tls,
                                      bool may_start_threads);

/* A factory for the members that a group adds while it runs. `tls`, `connect_ms` and
 * `may_start_threads` are the arguments for node_member_create (ha/connection.h). */
struct member_source {
	/* Creates a member for `node`, or returns NULL if memory runs out. If this pointer is
	 * itself NULL, the group does not follow the cluster's member list. */
	struct member *(*create)(const struct member_source *source,
	                         const struct client_member *node);

	struct tls *tls;
	int64_t connect_ms;
	bool may_start_threads;
};

/* Makes the group follow the cluster's member list, and create new members with a copy of `source`.
 * This function must be called before the first group_call. */
void group_follow_list(struct group *group, const struct member_source *source);
