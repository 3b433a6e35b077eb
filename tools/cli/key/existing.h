/* Decides whether `craton key create --if-missing` may keep the key that has the label. A script
 * goes on with that key, so it must be usable, and have the properties that the command asks for.
 */
#pragma once
#include "tools/cli/key/create.h"

/* Sets *out to the version that has the label, among the `versions` of any type. Returns
 * ERR_REFUSED, and names the difference, if it does not fit the task's options. */
[[nodiscard]] enum err key_existing_check(const struct key_create_task *creation,
                                          const struct key_versions *versions,
                                          const struct key_version **out,
                                          struct complaint *complaint);

/* Returns ERR_REFUSED if a destroyed key with the task's label can still be undeleted, because a
 * new key would hide its loss. Sets *has_appeared instead if the label has a key by now: the
 * destroyed one may then have lost a race of other commands. */
[[nodiscard]] enum err key_existing_check_destroyed(const struct key_create_task *creation,
                                                    bool *has_appeared,
                                                    struct complaint *complaint);
