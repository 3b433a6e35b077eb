/* Lets a running application pick up renewed TLS certificates.
 *
 * The library checks whether its TLS files have changed before each new connection, and once a
 * second while the application makes calls. It loads changed files if they pass the same checks as
 * in C_Initialize. Connections that were made with the old files are closed as soon as no call uses
 * them. During the last day before the current certificate expires, the library also checks whether
 * craton.conf names other files.
 *
 * The functions are thread-safe unless their comments say otherwise. */
#pragma once
#include "common/base/file_stamp.h"
#include "common/wire/client_config.h"

/* The least time between two checks of the files by renewal_poll. */
#define RENEWAL_POLL_MS 1000

/* The number of files that are watched: craton.conf, the authority's certificate, the client's
 * certificate, and the client's key. */
#define STAMPED_FILES 4

/* The inode, size and change time of craton.conf and of each file in its [tls] section. Comparing
 * two sets of stamps shows whether a file has changed. Taking stamps opens no descriptor, so the
 * application may close all descriptors at any time. */
struct stamps {
	struct file_stamp of[STAMPED_FILES];
};

/* Returns the current stamps of craton.conf and of the TLS files that `config` names. A path in
 * `config` may be NULL, which gives an all-zero stamp. */
struct stamps stamps_take(const struct client_config *config);

/* Returns true if any file has changed between the stamps `before` and `now`. A file that has
 * disappeared does not count as changed, because an application that has dropped its privileges may
 * just be unable to see it. */
bool stamps_differ(const struct stamps *before, const struct stamps *now);

/* The state that keeps one TLS context up to date with its files. */
struct renewal;

/* Starts watching the TLS files that `config` names, and hooks into `tls` so that they are checked
 * before each new connection. `config` must have a [tls] section, from which `tls` was created.
 * `tls` must outlive the result. Returns NULL if memory runs out. */
struct renewal *renewal_create(const struct client_config *config, struct tls *tls);

/* Stops watching the files and frees `renewal`, which may be NULL. No other thread may be opening a
 * connection at the time. */
void renewal_destroy(struct renewal *renewal);

/* Checks the TLS files, at most once in RENEWAL_POLL_MS, and reloads them if they have changed.
 * Between checks, the function costs one atomic load. It returns true once after each reload,
 * including a reload that a new connection has triggered. */
bool renewal_poll(struct renewal *renewal, int64_t now_ms);

/* Switches to the files that the [tls] section of `config` names. They are loaded at the next
 * check, which is at the latest before the next new connection. */
void renewal_set_files(struct renewal *renewal, const struct client_config *config);
