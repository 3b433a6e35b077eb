/* Tells the operator of `craton member replace` what the new host needs to hold the resident keys
 * of the old one. */
#pragma once
#include "tools/admin/admin.h"

/* Prints to stderr the second token and the offers of the member `name`, as far as the cluster
 * knows them, with the commands for the new host. Prints nothing if the member has neither. */
void former_holder_print(struct admin *admin, const char *name);
