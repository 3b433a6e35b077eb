/* Keeps a running node's `tls` in step with its files (tls_files.h). Files are loaded once they
 * have stopped changing. If they cannot be used, the earlier ones stay in use, and the watch tries
 * again. Open connections are not touched here: their owners compare tls_generation.
 *
 * Safe from many threads. */
#pragma once
#include "common/base/id.h"
#include "node/tls/tls_files.h"
#include "node/tls/tls_renewal.h"

#define TLS_WATCH_LOOK_MS 500 /* between looks; also how long changed files must stay the same */
/* between attempts; the first failure is not reported, since certificate and key may change a
 * moment apart */
#define TLS_WATCH_RETRY_MS 2000

struct tls_watch;

/* Loads the files as node_load_tls does. `config` must outlive the watch, and the watch must be
 * destroyed before *tls. */
enum err tls_watch_open(const struct node_config *config, struct tls_watch **out, struct tls **tls,
                        struct complaint *complaint);
void tls_watch_destroy(struct tls_watch *watch); /* accepts NULL */

/* Looks for changes, and loads the files if that is due. */
void tls_watch_look(struct tls_watch *watch, int64_t now_ms);
/* Loads the files now, and logs the result. False: they cannot be used. */
bool tls_watch_reload(struct tls_watch *watch);

/* The reason why the files cannot be used; empty if they are in use, or if `watch` is NULL. */
struct complaint tls_watch_get_failure(struct tls_watch *watch);

/* The functions of tls_renewal.h for the running node: one at a time, and new connections use the
 * result when they return. */
enum err tls_watch_make_request(struct tls_watch *watch, struct buf *out,
                                struct complaint *complaint);
enum err tls_watch_install(struct tls_watch *watch, struct bytes chain,
                           struct complaint *complaint);
/* The change must be signed for the present challenge, which is then replaced, except in a dry
 * run. */
enum err tls_watch_change_authorities(struct tls_watch *watch, struct bytes added,
                                      struct bytes removed, struct bytes signature,
                                      bool *would_differ, struct complaint *complaint);
struct id tls_watch_get_challenge(struct tls_watch *watch);
