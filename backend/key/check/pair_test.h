/* The pairwise consistency test: a private key signs a test value, and the node verifies the
 * signature in software with the public key in the key's object. It covers RSA, ECDSA and EdDSA.
 * Only backend/ uses this header. */
#pragma once
#include "backend/key/check/opening.h"
#include "backend/key/check_value.h"

/* Returns true if the test applies to the key's type, and the object names its public key. */
bool pair_test_applies(const Craton__Object *object);

/* Tests `key`, which is a copy of the sealed key. It stays untested if the token refuses to sign,
 * or OpenSSL to verify. */
CK_RV pair_test_run(const struct sealed_key *sealed, CK_OBJECT_HANDLE key, enum key_match *out);

/* Unseals a copy that has the flag `use`, such as CKA_SIGN, even if the object forbids that use.
 * The caller destroys `*out`, which is 0 after a failure. */
CK_RV pair_test_open_copy(const struct sealed_key *sealed, CK_ATTRIBUTE_TYPE use,
                          CK_OBJECT_HANDLE *out);

/* Tests a temporary copy from the seal, even if the object forbids signing. */
CK_RV pair_test_run_on_copy(const struct sealed_key *sealed, enum key_match *out);

/* Tests a loaded signing key that the token cannot wrap, and that opening_confirm therefore cannot
 * check. Returns CKR_WRONG_RESULT if `key` fails, but another copy from its seal passes. */
CK_RV pair_test_confirm_loaded(const struct sealed_key *sealed, CK_OBJECT_HANDLE key);
