/* --require all: the check before a key is made that every member can use it. */
#pragma once
#include "tools/cli/command.h"

/* ERR_REFUSED, naming each member and its reason, unless all members serve, are in contact, and
 * open keys like `example` (common/cryptoki/key_types.h). Any identity may ask, but it must reach
 * every member. */
enum err require_all_members(struct admin *client, const char *example,
                             struct complaint *complaint);
/* Names on stderr the members that answer and cannot open such keys. */
void require_warn_of_members(struct admin *client, const char *example);
