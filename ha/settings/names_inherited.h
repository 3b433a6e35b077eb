/* The addresses that a parent process has looked up, for a forked worker that cannot: in a chroot it has no hosts file and no name server. Safe from
 * many threads. */
#pragma once
#include "wire/transport/socket.h"

/* Notes the result of a look-up for children of this process. The last 64 hosts are kept. */
void names_keep_result(const struct address *address, const struct resolved *found);
/* False: no ancestor has looked this address up. */
bool names_find_inherited(const struct address *address, struct resolved *out);
