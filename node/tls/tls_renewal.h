/* Changes of a node's stored TLS files (tls_files.h). Each is checked as a start would check it,
 * before it is saved. They work whether the node runs or not. Errors: ERR_CONFIG, ERR_NOT_YET,
 * ERR_IO, ERR_NO_MEMORY. */
#pragma once
#include "node/config/config.h"
#include "common/pki/authority_change.h"

/* Appends a signing request in PEM form for the node's next key. That key is of the same kind as
 * the present one, and is kept until its certificate comes, so a request stays good when another is
 * made. */
enum err tls_renewal_make_request(const struct node_config *config, struct buf *out,
                                  struct complaint *complaint);
/* Adopts a certificate for the next key or the present one, with any intermediate certificates.
 * `name` is its source, for complaints. */
enum err tls_renewal_install(const struct node_config *config, struct bytes chain, const char *name,
                             struct complaint *complaint);
/* ERR_REFUSED: none of the present authorities has signed the change. With `would_differ` it is a
 * dry run, which saves nothing. */
enum err tls_renewal_change_authorities(const struct node_config *config,
                                        const struct authority_change *change,
                                        struct bytes signature, bool *would_differ,
                                        struct complaint *complaint);
