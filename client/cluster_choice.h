/* The cluster that a command is about: the one that most members of its craton.conf belong to (wire/transport/census.h). */
#pragma once
#include "client/admin.h"

/* Whether the member, which has told that it belongs to `cluster`, is of another one. The first call takes the census. Each such member is reported once on
 * stderr. For the command's main thread. */
bool cluster_choice_excludes(struct admin *admin, const struct client_member *member, const struct id *cluster);
