/*
 * Implements --require all, which checks that every member can use a kind of key before such a key
 * is generated.
 */
#pragma once
#include "tools/cli/command.h"

/*
 * Checks that every member serves, is in contact with a majority, and can load keys of the kind
 * `example` (common/cryptoki/key/key_types.h). Otherwise it returns ERR_REFUSED, with a complaint
 * that names each failing member and its reason. `client` may have any identity, but must be able
 * to reach every member.
 */
enum err require_all_members(struct admin *client, const char *example,
                             struct complaint *complaint);

/*
 * Makes the same check, and writes a sentence for each failing member to `reasons`. Witnesses do
 * not count. It returns an error only if the members cannot be listed.
 */
enum err require_find_unready(struct admin *client, const char *example, struct complaint *reasons,
                              struct complaint *complaint);

/*
 * Warns on stderr about the reachable members that cannot load keys of the kind `example`.
 */
void require_warn_of_members(struct admin *client, const char *example);
