/* Checks a result that a token has computed for an application, before it leaves the node.
 *
 * The first of these ways that applies is used: software verifies the result with the public key;
 * the token verifies or decrypts it; the token computes it again. The last way misses a fault that
 * gives the same wrong result each time. */
#pragma once
#include "backend/key/use/operate.h"

/* A call that has succeeded, and its result. */
struct token_result {
	Craton__CryptKind kind;
	CK_MECHANISM *mechanism;
	const struct loaded_key *key;
	struct bytes input, output;

	/* True if a multi-part operation was too long for its input to be kept. */
	bool lacks_input;

	/* The digest of a multi-part operation's input under result_check_find_hash, or empty. */
	struct bytes digest;
};

/* Returns the hash that the RSA mechanism `type` applies to its input, or NULL. */
const EVP_MD *result_check_find_hash(CK_MECHANISM_TYPE type);

/* Checks an RSA signature or a raw RSA decryption. If `checks_all` is set, it also checks other
 * signatures, MACs, and the ciphertexts of secret keys. The caller must hold no session of `token`.
 *
 * Returns CKR_WRONG_RESULT if the check fails, and the token's code if it fails during the check.
 * The result must be discarded after either. Returns CKR_DATA_LEN_RANGE for an RSA signature whose
 * input was too long for any check, and CKR_OK for any other result without a way to check. */
CK_RV result_check(struct token *token, const struct token_result *result, bool checks_all);
