/* A private key in a token outside the cluster, named by a PKCS#11 URI (RFC 7512) with a
 * module-path. It signs by ECDSA, RSA PKCS #1 v1.5 or EdDSA. The module is initialised only during
 * each signature, so no session waits for a person or passes to a child process. Every error is
 * ERR_CONFIG. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "common/base/secret.h"
#include "common/cryptoki/cryptoki.h"

struct outside_key;

/* Loads the module. `path` is the file that holds `uri`. Destroy *out after an error, too. */
enum err outside_key_open(const char *uri, const char *path, const char *pin_file,
                          struct outside_key **out, struct complaint *complaint);
void outside_key_destroy(struct outside_key *key); /* accepts NULL */
/* Appends a signature as pki_key_sign does. `*digest` is SHA256 or SHA384; an EdDSA key sets it to
 * NULL. The first call takes the PIN from the URI's pin-source, else from `pin_file`, else from the
 * terminal. */
enum err outside_key_sign(struct outside_key *key, const char **digest, struct bytes data,
                          struct buf *out, struct complaint *complaint);
/* Of the token that has signed last. */
const CK_TOKEN_INFO *outside_key_get_info(const struct outside_key *key);
