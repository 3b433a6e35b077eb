/* Verifies signatures in software. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/cryptoki/cryptoki.h"

enum signature_verdict {
	SIGNATURE_RIGHT,
	SIGNATURE_WRONG,

	/* The key, the mechanism or its parameter is one that this check does not cover. */
	SIGNATURE_UNCHECKED,

	/* The key has made this signature of PSS, but with a salt of another length. */
	SIGNATURE_OTHER_SALT,
};

/* Checks that `signature` is the result of C_Sign with `mechanism`, `data` and the private half of
 * `key`. It covers CKM_RSA_PKCS, CKM_RSA_X_509, CKM_RSA_PKCS_PSS, CKM_ECDSA, CKM_DSA, their
 * variants that hash, and CKM_EDDSA without a context or prehashing. Several threads may share
 * `key`. */
enum signature_verdict signature_check(EVP_PKEY *key, const CK_MECHANISM *mechanism,
                                       struct bytes data, struct bytes signature);

/* Does the same faster for a key that is used often. `*kept` is NULL at first, and then keeps
 * OpenSSL's context for this key. Threads may share it, and its owner frees it at the end. */
enum signature_verdict signature_check_kept(EVP_PKEY *key, EVP_PKEY_CTX *_Atomic *kept,
                                            const CK_MECHANISM *mechanism, struct bytes data,
                                            struct bytes signature);

#define SIGNATURE_DIGEST_SIZE_MAX 64

/* Sets `*out` to the digest of `data` in `space` if the mechanism `type` hashes, and otherwise to
 * `data`. Returns false if OpenSSL lacks or forbids the hash. */
bool signature_hash_data(CK_MECHANISM_TYPE type, struct bytes data,
                         uint8_t space[SIGNATURE_DIGEST_SIZE_MAX], struct bytes *out);

/* Lets OpenSSL's provider verify the `signature` of `digest`, so that the host's policy applies. It
 * serves clients, who get this verdict. An ECDSA or DSA signature is in DER. `hash` has made the
 * digest, and may be 0 if that is unknown. `pss` is NULL unless the padding is PSS. */
enum signature_verdict signature_verify_digest(EVP_PKEY *key, CK_MECHANISM_TYPE hash,
                                               const CK_RSA_PKCS_PSS_PARAMS *pss,
                                               struct bytes digest, struct bytes signature);
