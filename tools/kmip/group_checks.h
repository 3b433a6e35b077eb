/* The checks that keep one group's keys from another group, and `craton-kmip check`. The cluster
 * cannot see a KMIP server's settings, so `craton checkup` has none of them. */
#pragma once
#include "tools/kmip/kmip_private.h"

/* Returns ERR_OK if a further group of clients would see no existing key, or if the settings have
 * `groups = no`. Returns ERR_REFUSED if they lack that setting, or if the slot has objects without
 * a group. Any other error means that the slot could not be read. The PKCS#11 library must not be
 * initialised. */
[[nodiscard]] enum err group_checks_admit_group(const struct options *options,
                                                const struct kmip_settings *settings,
                                                struct complaint *complaint);

/* Performs `craton-kmip check`. It loads kmip.conf into `settings`, which the caller has zeroed. */
[[nodiscard]] enum err group_checks_run(const struct options *options,
                                        struct kmip_settings *settings,
                                        struct complaint *complaint);
