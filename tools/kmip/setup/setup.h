/* The commands of craton-kmip that write and show a server's files. Each fills `settings` from
 * options->conf. Two commands for one server run one after the other, and a command that was killed
 * can be repeated. Each certificate is self-signed, so there is no authority's key to guard. */
#pragma once
#include "tools/kmip/kmip_private.h"

/* Performs `craton-kmip init`. Writes the settings and the TLS files that are missing, and prints
 * the settings for the client database. It never overwrites a key. */
enum err kmip_run_init(const struct options *options, struct kmip_settings *settings,
                       struct complaint *complaint);

/* Performs `craton-kmip renew`, which replaces the server's key and certificate for KMIP. */
enum err kmip_run_renew(const struct options *options, struct kmip_settings *settings,
                        struct complaint *complaint);

/* These perform `craton-kmip client add`, `list` and `remove`. They work without the cluster,
 * except that a further group needs a look at the slot (tools/kmip/group_checks.h). */
enum err kmip_run_client_add(const struct options *options, struct kmip_settings *settings,
                             struct complaint *complaint);
enum err kmip_run_client_list(const struct options *options, struct kmip_settings *settings,
                              struct complaint *complaint);
enum err kmip_run_client_remove(const struct options *options, struct kmip_settings *settings,
                                struct complaint *complaint);
