/* Checks a signature or a raw RSA decryption that a token has computed, with the public key.
 *
 * The first of these ways that applies is used: software verifies the result; the token verifies
 * it; the token computes it again. The last way misses a fault that gives the same wrong result
 * each time. */
#pragma once
#include "backend/key/use/operate.h"

/* A call that has succeeded, and its result. */
struct token_result {
	Craton__CryptKind kind;
	CK_MECHANISM *mechanism;
	struct loaded_key *key;
	struct bytes input, output;

	/* True if a multi-part operation was too long for its input to be kept. */
	bool lacks_input;

	/* The digest of a multi-part operation's input under result_check_find_hash, or empty. */
	struct bytes digest;
};

/* Returns the hash that the RSA mechanism `type` applies to its input, or NULL. */
const EVP_MD *result_check_find_hash(CK_MECHANISM_TYPE type);

/* Checks the result of a private key. The caller must hold no session of `token`.
 *
 * Returns CKR_WRONG_RESULT if the check fails, and the token's code if it fails during the check.
 * The result must be discarded after either. Returns CKR_DATA_LEN_RANGE for an RSA signature whose
 * input was too long for any check, and CKR_OK for any other result without a way to check. */
CK_RV result_check(struct token *token, const struct token_result *result);

/* Computes a deterministic result again in a single part, and compares. The codes are those of
 * result_check. */
CK_RV result_check_again(struct token *token, const struct token_result *result);

/* Returns true if `rv` is a code with which a token rejects a signature, ciphertext or wrapped key.
 */
bool result_check_is_rejection(CK_RV rv);

/* Returns the public key of the loaded public or private `key`, or NULL if it is unknown. The
 * result belongs to `key`, and only the first call decodes it. */
EVP_PKEY *result_check_get_public_key(struct loaded_key *key);
