/* Signs with a certificate authority's private key that is in a token outside the cluster. A
 * PKCS#11 URI (RFC 7512) with a module-path names the key. The signature is ECDSA, RSA PKCS #1 v1.5
 * or EdDSA.
 *
 * The PKCS#11 module is initialised for each signature, and finalised after it. So no session stays
 * open between signatures, while the command waits for a person or starts a child process. Every
 * error is ERR_CONFIG. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "common/base/secret.h"
#include "common/cryptoki/cryptoki.h"

struct outside_key;

/* Prepares to sign with a certificate authority's key that is kept in a token. Parses the key's
 * PKCS#11 `uri` and loads the module that it names, without using the token yet. `path` is the file
 * that the URI was read from. `pin_file` holds the token's PIN, and may be NULL. The caller frees
 * *out with outside_key_destroy, also after an error. */
enum err outside_key_open(const char *uri, const char *path, const char *pin_file,
                          struct outside_key **out, struct complaint *complaint);

/* Checks that the token is there, accepts the stored PIN and has the key. It signs nothing, and
 * asks for no PIN. The arguments are those of outside_key_open. */
enum err outside_key_check_unattended(const char *uri, const char *path, const char *pin_file,
                                      struct complaint *complaint);

/* Wipes the stored PIN and frees `key`, which may be NULL. */
void outside_key_destroy(struct outside_key *key);

/* Signs `data` in the token, and appends the signature to `out` in the same encoding as
 * pki_key_sign. *digest must be "SHA256" or "SHA384", and is set to NULL if the key is an EdDSA
 * key.
 *
 * The first call obtains the PIN, and later calls reuse it. The PIN comes from the URI's
 * pin-source, else from the `pin_file` of outside_key_open, else from the terminal. A PIN from a
 * file is not sent if the token has refused it before (common/base/pin/pin_guard.h). */
enum err outside_key_sign(struct outside_key *key, const char **digest, struct bytes data,
                          struct buf *out, struct complaint *complaint);

/* Returns the CK_TOKEN_INFO of the token that outside_key_sign has used last. */
const CK_TOKEN_INFO *outside_key_get_info(const struct outside_key *key);
