/* Rereads craton.conf while the application runs, so that the library finds a cluster that was
 * restored at other addresses. The restore may have happened long before an idle application makes
 * its next call.
 *
 * The file is reread only while every member is lost, and only if it or a file in its [tls] section
 * has changed. The group then has the members that the file names, as it would after a restart of
 * the application. While any member is reachable, only the certificates are renewed
 * (ha/settings/renewal.h). */
#pragma once
#include "ha/membership.h"

struct settings_file;

/* Starts watching craton.conf and its TLS files by recording their current state. `config` holds
 * the settings that were read from these files. `source` creates the members after a reload, and is
 * copied. `config` and source->tls must outlive the result. Returns NULL if memory runs out. */
struct settings_file *settings_file_create(const struct client_config *config,
                                           const struct member_source *source);

/* Frees `file`, which may be NULL. */
void settings_file_destroy(struct settings_file *file);

/* Rereads craton.conf if it or one of its TLS files has changed, and replaces the group's members
 * by those that it names. Returns false if no file has changed, or if craton.conf cannot be loaded.
 *
 * It is called when every member is lost. The caller must be the only thread that may change the
 * group's members, and must not hold the group's lock. */
bool settings_file_follow(struct settings_file *file, struct group *group);

/* Checks for renewed TLS certificates if a check is due, and closes the group's pooled connections
 * after a reload. It is called at the start of every call. The caller must not hold the group's
 * lock. `file` may be NULL. */
void settings_file_renew(struct settings_file *file, struct group *group, int64_t now_ms);
