/* Reloads a running node's TLS context when its files change (tls_files.h). The files are loaded
 * once they have stopped changing. If they cannot be used, the earlier ones stay in use, and the
 * watch tries again later. This module does not touch open connections. Their threads notice a
 * reload by comparing tls_generation. Any thread may call these functions. */
#pragma once
#include "common/base/id.h"
#include "common/cryptoki/key/key_forms.h"
#include "node/tls/tls_files.h"
#include "node/tls/tls_renewal.h"

/* The interval at which the daemon calls tls_watch_look. Changed TLS files must also stay the same
 * for this long before they are loaded. */
#define TLS_WATCH_LOOK_MS 500

/* The time between two attempts to load unusable TLS files. The first failure is not reported,
 * because a certificate and its key may be replaced a moment apart. */
#define TLS_WATCH_RETRY_MS 2000

struct tls_watch;

/* Loads the node's TLS files into *tls as node_load_tls does, and creates a watch that keeps *tls
 * up to date. The caller owns both, and must destroy the watch first. `config` must outlive the
 * watch. */
enum err tls_watch_open(const struct node_config *config, struct tls_watch **out, struct tls **tls,
                        struct complaint *complaint);

/* Frees the watch, but not the TLS context. Accepts NULL. */
void tls_watch_destroy(struct tls_watch *watch);

/* Checks whether the TLS files have changed, and loads them once they have stopped changing or a
 * retry is due. `now_ms` is the value of clock_ms(). */
void tls_watch_look(struct tls_watch *watch, int64_t now_ms);

/* Loads the TLS files at once, and logs the result. Returns false if they cannot be used, and the
 * earlier ones then stay in use. */
bool tls_watch_reload(struct tls_watch *watch);

/* Returns the reason why the changed TLS files cannot be used. The text is empty if no failure has
 * been reported since the last successful load, or if `watch` is NULL. */
struct complaint tls_watch_get_failure(struct tls_watch *watch);

/* Gives the hashes of the node's present TLS key, and of the key that waits for a certificate.
 * `next` is empty if there is no such key. The keys are read again only after a change. Returns
 * false if they cannot be read. */
bool tls_watch_read_keys(struct tls_watch *watch, struct key_forms *present,
                         struct key_forms *next);

/* Returns true if a key may have changed since the last successful tls_watch_read_keys. */
bool tls_watch_has_unread_keys(struct tls_watch *watch);

/* Deletes the key that waits for a certificate, if it is still the one with the hashes `next`. */
void tls_watch_drop_next_key(struct tls_watch *watch, const struct key_forms *next);

/* Appends a certificate signing request for the running node to `out`, as tls_renewal_make_request
 * does. The watch's lock keeps other changes of the files out. */
enum err tls_watch_make_request(struct tls_watch *watch, struct buf *out,
                                struct complaint *complaint);

/* Installs the certificate `chain` as tls_renewal_install does, under the watch's lock, and reloads
 * the TLS files. After ERR_OK, new connections use the new certificate. */
enum err tls_watch_install(struct tls_watch *watch, struct bytes chain,
                           struct complaint *complaint);

/* Changes the trusted authorities as tls_renewal_change_authorities does, under the watch's lock,
 * and reloads the TLS files. `signature` must cover the present result of tls_watch_get_challenge.
 * A successful change replaces that challenge. If `would_differ` is not NULL, the call is a dry
 * run, which changes nothing. */
enum err tls_watch_change_authorities(struct tls_watch *watch, struct bytes added,
                                      struct bytes removed, struct bytes signature,
                                      bool *would_differ, struct complaint *complaint);

/* Returns the random value that the signature of the next change of authorities must cover. It
 * keeps an old signed change from being replayed. */
struct id tls_watch_get_challenge(struct tls_watch *watch);
