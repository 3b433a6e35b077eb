/* Finds out whether a host name is the reason why a node cannot be reached. These functions block
 * for as long as the name server takes. */
#pragma once
#include "common/wire/client_config.h"

/* Returns ERR_NOT_FOUND, with advice in `complaint`, if `address` is HOST:PORT and its host cannot
 * be resolved. */
enum err host_name_check(const char *address, struct complaint *complaint);

/* Works like host_name_check on the members of `config`, and reports the first that fails. */
enum err host_name_check_members(const struct client_config *config, struct complaint *complaint);
