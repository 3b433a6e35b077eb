/* Replaces the TLS files of a client while its applications are running. */
#pragma once
#include "common/base/path.h"
#include "common/pki/certificate.h"

/* Follows the links in `path`, so that a link's target is replaced and the link is kept. */
struct path renew_resolve_path(const char *path);

/*
 * Locks a file or folder until the caller closes `*lock`, which it does also after an error. A path
 * that cannot be opened or locked, as on NFS, stays without a lock. Returns ERR_BUSY after 30
 * seconds, because the user of one key must not hold up the renewal of all others.
 */
enum err renew_lock_file(const char *path, int *lock, struct complaint *complaint);

/* Writes `certificates` and `key` over a file, and keeps its owner and mode. One may be NULL. */
enum err renew_replace_file(const char *path, const EVP_PKEY *key,
                            const pki_certificates *certificates, struct complaint *complaint);

/*
 * Replaces the certificate `present` in `certificate_file` with `chain`, and writes its private key
 * `key` to `key_file`. If `key` is NULL, the key stays as it is. An interruption at any point
 * leaves a certificate and a key that work together.
 */
enum err renew_replace_files(const char *certificate_file, const char *key_file,
                             const pki_certificates *present, const pki_certificates *chain,
                             const EVP_PKEY *key, struct complaint *complaint);
