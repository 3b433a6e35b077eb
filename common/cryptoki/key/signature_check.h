/* Verifies a token's signature in software, which shows whether the expected key has made it. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/cryptoki/cryptoki.h"

enum signature_verdict {
	SIGNATURE_RIGHT,
	SIGNATURE_WRONG,

	/* The mechanism or its parameter is one that this check does not cover. */
	SIGNATURE_UNCHECKED,

	/* The key has made this signature of PSS, but with a salt of another length. */
	SIGNATURE_OTHER_SALT,
};

/* Checks that `signature` is the result of C_Sign with `mechanism`, `data` and the private half of
 * `key`. It covers CKM_RSA_PKCS, CKM_RSA_X_509, CKM_RSA_PKCS_PSS, CKM_ECDSA, their variants that
 * hash, and CKM_EDDSA without a context or prehashing. Several threads may share `key`. */
enum signature_verdict signature_check(EVP_PKEY *key, const CK_MECHANISM *mechanism,
                                       struct bytes data, struct bytes signature);
