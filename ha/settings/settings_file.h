/* craton.conf is read again while every member is lost, if it or a file of its [tls] has changed:
 * the cluster may have been restored at other addresses, also long before an idle application makes
 * its next call. The group then has the members that the file names, as after a restart of the
 * application. While a member can be reached, only the certificates are renewed
 * (ha/settings/renewal.h). */
#pragma once
#include "ha/membership.h"

struct settings_file;

/* Notes how the files are now. `config` is as it was read from them; it and `source` must outlive
 * the result. NULL without memory. */
struct settings_file *settings_file_create(const struct client_config *config,
                                           const struct member_source *source);
void settings_file_destroy(struct settings_file *file); /* accepts NULL */
/* Every member is lost. With the group's lock free, by the one thread that may change its members.
 * False: no file has changed. */
bool settings_file_follow(struct settings_file *file, struct group *group);
/* For each call, with the group's lock free. Closes the free connections after the certificates
 * were renewed. `file` may be NULL. */
void settings_file_renew(struct settings_file *file, struct group *group, int64_t now_ms);
