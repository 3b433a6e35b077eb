/* The objects that Craton itself keeps in a token: the domain keys, a node's records, and the
 * leftovers of a check. They are recognised by their labels alone. In each `session`, the user is
 * logged in. */
#pragma once
#include "backend/domain/level.h"
#include "backend/token/module.h"

/* Returns ERR_REFUSED if the token marks one of Craton's objects as not destroyable. */
enum err own_objects_check_removal(const struct module *module, CK_SESSION_HANDLE session,
                                   struct complaint *complaint);

/* Destroys Craton's objects of all domains, including copies, and verifies that none is left.
 * The domains go first. Returns ERR_TOKEN if an object stays. */
enum err own_objects_remove(const struct module *module, CK_SESSION_HANDLE session,
                            struct complaint *complaint);

/* Destroys the objects of one domain, as domain_remove describes. */
enum err own_objects_remove_domain(const struct module *module, CK_SESSION_HANDLE session,
                                   enum domain_level level, unsigned number,
                                   struct complaint *complaint);
