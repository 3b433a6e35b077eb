/* Renews a node's TLS certificate, and changes the authorities that it trusts. The results are
 * stored in the state folder (tls_files.h). Each change is checked before it is saved, in the same
 * way as at the node's start. The functions work whether the node runs or not. They fail with
 * ERR_CONFIG, ERR_NOT_YET, ERR_IO or ERR_NO_MEMORY. */
#pragma once
#include "node/config/config.h"
#include "common/pki/authority_change.h"

/* Appends to `out` a certificate signing request in PEM for the TLS key that is to replace the
 * node's present one. The first call generates the new key, of the same type as the present key.
 * The new key is kept until its certificate is installed, so an earlier request stays valid when
 * another is made. */
enum err tls_renewal_make_request(const struct node_config *config, struct buf *out,
                                  struct complaint *complaint);

/* Installs `chain`, a certificate with any intermediate certificates, as the node's certificate. It
 * must be for the key of the last signing request or for the present key. `name` says where the
 * chain came from, and appears in error messages. */
enum err tls_renewal_install(const struct node_config *config, struct bytes chain, const char *name,
                             struct complaint *complaint);

/* Checks `chain` as tls_renewal_install does, and saves nothing. After ERR_OK, *out is the TLS
 * context that the node would have with it, which the caller destroys. */
enum err tls_renewal_try(const struct node_config *config, struct bytes chain, const char *name,
                         struct tls **out, struct complaint *complaint);

/* Adds and removes the certificate authorities that the node trusts, as `change` says. Returns
 * ERR_REFUSED unless `signature` is a signature of the change by an authority that the node trusts
 * at present. If `would_differ` is not NULL, the call is a dry run. It then saves nothing, and sets
 * *would_differ to whether the list would change. */
enum err tls_renewal_change_authorities(const struct node_config *config,
                                        const struct authority_change *change,
                                        struct bytes signature, bool *would_differ,
                                        struct complaint *complaint);
