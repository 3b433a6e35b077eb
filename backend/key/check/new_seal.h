/* Proves that a new seal opens, and that it holds the right key. The seal is the key's only lasting
 * copy, so this comes before the key is stored. Only backend/ uses this header.
 *
 * The copy from the seal must give the key's check value, or pass the test of a generated pair.
 * For an RSA key, and where neither is possible, the original and the copy must both wrap to the
 * seal. */
#pragma once
#include "backend/key/check/opening.h"

struct new_seal {
	/* The object has its final attributes and its wrapped key. It needs no MAC yet. */
	struct sealed_key sealed;

	/* The key that was wrapped. It is 0 for a seal that an earlier request has made. */
	CK_OBJECT_HANDLE original;

	/* True if the check value has just come from the original. One that an earlier release or
	 * another token has given may not fit the key. */
	bool has_new_check_value;

	/* The copy from the seal, ready for use. The caller keeps or destroys it. Its handle is 0
	 * after a failure, and if the proof has made no such copy. */
	struct token_key copy;
};

/* Returns CKR_WRONG_RESULT if the proof fails, or CKR_ENCRYPTED_DATA_INVALID if there is no
 * original and the seal is damaged. Any other refusal means that the token cannot open such a key.
 */
CK_RV new_seal_prove(struct new_seal *seal);

/* A cheaper check for a session key: returns CKR_WRONG_RESULT if the seal does not hold `original`.
 * The key is wrapped again, and only a part that was made by RSA-OAEP is opened. */
CK_RV new_seal_confirm(const struct sealed_key *sealed, CK_OBJECT_HANDLE original);

/* Returns CKR_WRONG_RESULT if the two parts of a SEAL_KEY_WRAP_AND_OAEP seal hold different keys.
 */
CK_RV new_seal_compare_parts(const struct sealed_key *sealed);
