/* How a group follows the cluster's list of members.
 *
 * craton.conf names the members to begin with. Each reply tells the version of the cluster's list
 * (Reply.members); when that is newer than what the group is as of, one member is asked for the
 * list (MemberList): in a thread that ends with it, or by the call that noticed where the
 * application allows no threads. Members that the list has and the group lacks are added, removed
 * ones are dropped, and a new address is tried beside the one that worked. A member that the list
 * does not mention stays.
 *
 * A call notices a newer list when it ends, or earlier if none of the group's members can serve
 * it. */
#pragma once
#include "ha/group.h"

/* The group of craton.conf. It learns of other members if one of its own is reached by TLS, unless
 * [members] learn says no. `config` and `tls` must outlive it. NULL without memory. */
struct group *group_create_configured(const struct client_config *config, struct tls *tls,
                                      bool may_start_threads);

/* Makes members of nodes that the list has. */
struct member_source {
	/* NULL without memory; as a field: the group keeps the members that it has */
	struct member *(*create)(const struct member_source *source,
	                         const struct client_member *node);
	struct tls *tls;
	int64_t connect_ms;
	bool may_start_threads;
};
/* The group follows the list from its first call on. */
void group_follow_list(struct group *group, const struct member_source *source);
