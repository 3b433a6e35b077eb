/* Replaces the TLS files of a client while its applications are running. */
#pragma once
#include "common/base/write/place.h"
#include "common/pki/certificate.h"

/*
 * Locks a file or folder until the caller closes `*lock`, which it does also after an error. A path
 * that cannot be opened or locked, as on NFS, stays without a lock. Returns ERR_BUSY after 30
 * seconds, because the user of one key must not hold up the renewal of all others.
 */
enum err renew_lock_file(const char *path, int *lock, struct complaint *complaint);

/*
 * Replaces the certificates in a file, and with them the key unless `key` is NULL, by
 * pki_pair_save. It fails if the application could not read the new files.
 */
enum err renew_replace_files(const char *certificate_file, const pki_certificates *chain,
                             const char *key_file, const EVP_PKEY *key,
                             struct complaint *complaint);
