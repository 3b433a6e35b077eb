/* SPDX-License-Identifier: GPL-2.0-only */
/* The library finds an installed client by the user of the process. But mariadb-backup loads the
 * plugin as root, and needs the client of the server's user. The plugin links nothing of common/,
 * so it cannot call config_find_installed. */
#pragma once

/* Returns the craton.conf of the client that is installed for the owner of `key_file`, in a static
 * buffer. Returns "" if the library's own search applies. */
const char *server_client_find(const char *key_file);
