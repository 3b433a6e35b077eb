/* The settings file of an administrator's command. */
#pragma once
#include <limits.h>

/* The first of: `given` (-c), $CRATON_ADMIN_CONF, $CRATON_CONF, and admin.conf or auditor.conf in the authority's folder, whose path is written to `path`.
 * NULL: the file that the library would use, which may be that of $CRATON_CONF. */
const char *admin_conf_find(const char *given, char path[PATH_MAX]);
/* Names the authority's folder (--authority), in place of $CRATON_AUTHORITY and ~/craton-authority. NULL: none is named. */
void admin_conf_set_authority(const char *folder);
