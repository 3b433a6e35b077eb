/* A control: a call of the same PKCS#11 function with a right input and a key of its own. It tells
 * a token that rejects one input from a token whose function fails for all. */
#pragma once
#include "backend/token/token.h"
#include "common/base/crypto/digest.h"
#include "common/cryptoki/attributes.h"

struct control_result {
	CK_RV rv; /* CKR_OK also if the token refuses to prepare the control */
	/* of CKF_VERIFY: the code that a wrong MAC gets now. With some tokens that depends on the
	 * thread's earlier errors */
	CK_RV wrong_mac_rv;
};
/* For CKF_VERIFY, CKF_DECRYPT and CKF_UNWRAP; other uses have none, and pass. */
struct control_result control_run(struct token *token, CK_FLAGS use);

/* A second opinion on an RSA signature that the token has failed without saying that it is wrong.
 * It never makes a signature valid. */

/* True only if the public key shows the signature to be wrong (RFC 8017, 8.2.2 and 9.2). `type` is
 * CKM_RSA_PKCS or CKM_RSA_X_509; false for any other. `data` NULL: the data is to be recovered, so
 * only the padding counts. */
bool rsa_signature_is_wrong(const struct attribute_list *key, CK_MECHANISM_TYPE type,
                            const struct bytes *data, struct bytes signature);
