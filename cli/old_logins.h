/* Logins under the ticket key of release 0.1.0: the reminder in `craton status`. `craton cluster end-old-logins` ends them. */
#pragma once
#include "wire/craton.pb-c.h"
#include <stdio.h>

/* A line, or nothing if the cluster does not accept them. */
void old_logins_print_status(FILE *out, const Craton__Status *body);
/* A further member of a JSON object. */
void old_logins_add_json(FILE *out, const Craton__Status *body);
