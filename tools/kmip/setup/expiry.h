/* Reports the certificates of a KMIP server that expire soon or have expired, each with its remedy:
 * the server's own for KMIP, its own for the cluster, and its clients'. `conf` is the path of
 * kmip.conf. A file that cannot be read is left out, because its use reports that. */
#pragma once
#include "tools/kmip/kmip_private.h"

/* Returns the end of the certificate's validity in Unix milliseconds, or 0 if it is unreadable. */
int64_t kmip_expiry_read_end_ms(const X509 *certificate);

/* Returns "valid", "expiring", "expired" or "not-yet-valid" for a client's certificate. */
const char *kmip_expiry_name_state(const X509 *certificate);

/* Prints the warnings on stderr, and lists them as "expiring" in the command's JSON result. */
void kmip_expiry_print(const char *conf, const struct kmip_settings *settings);

struct expiry_watch;

/* Logs the certificates now. A thread logs them again each day, when a file changes, and when one
 * passes a limit. The arguments must outlive the watch. Returns NULL if no thread can start. */
struct expiry_watch *kmip_expiry_start_watch(const char *conf,
                                             const struct kmip_settings *settings);

/* Ends the thread, and frees `watch`. Accepts NULL. */
void kmip_expiry_stop_watch(struct expiry_watch *watch);
