/* Resolves a member's host name to IP addresses, and caches the result. Each lookup runs in a
 * thread of its own, which ends when the name server has answered. So a slow name server delays no
 * call that another member can serve. The previous result stays in use while a new lookup runs.
 *
 * All functions are thread-safe. */
#pragma once
#include "common/wire/transport/socket.h"

/* The resolver for one host name. */
struct names;

/* Creates a resolver for the host in `address`, without starting a lookup. If `may_start_threads`
 * is false, names_resolve itself waits for the name server. Returns NULL if memory runs out. */
struct names *names_create(const struct address *address, bool may_start_threads);

/* Releases the resolver without waiting. A lookup in progress continues, and its thread frees the
 * resolver when it ends. That is safe even after dlclose, because the library is linked with
 * `nodelete`. `names` may be NULL. */
void names_destroy(struct names *names);

/* Wakes the threads that wait for a lookup, by making names_fd readable. From then on,
 * names_resolve and names_result return ERR_CLOSED. */
void names_interrupt(struct names *names);

/* Writes the host's cached addresses to `out`, and starts a lookup if they are missing or old. If
 * the function returns ERR_OK with no addresses, the lookup is still running. The caller then polls
 * names_fd for POLLIN and calls names_result.
 *
 * Returns ERR_NOT_FOUND if the host name cannot be resolved, and ERR_IO if the process has no file
 * descriptor left. */
enum err names_resolve(struct names *names, struct resolved *out);

/* Writes the host's cached addresses to `out` and returns the same errors as names_resolve, but
 * never starts a lookup. */
enum err names_result(struct names *names, struct resolved *out);

/* Returns a descriptor that becomes readable when the current lookup ends, or -1 if no lookup was
 * ever started. The caller must not close it. */
int names_fd(struct names *names);

/* Records that a connection to the address `place` has succeeded. That address comes first in all
 * later results, even after a new lookup. */
void names_prefer(struct names *names, const struct place *place);

/* ---- Results for child processes (ha/settings/names_inherited.c)
 *
 * A forked worker in a chroot has no hosts file and no name server. When its own lookup fails, it
 * uses the addresses that its parent has resolved. */

/* Saves the result of a successful lookup, so that processes forked from this process can fall back
 * on it. The results for the last 64 hosts are kept. */
void names_keep_result(const struct address *address, const struct resolved *found);

/* Writes to `out` the IP addresses that a parent process resolved for `address` before the fork.
 * Returns false if no ancestor of this process has saved a result for `address`. */
bool names_find_inherited(const struct address *address, struct resolved *out);
