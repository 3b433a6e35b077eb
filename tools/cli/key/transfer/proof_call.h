/* One use of a key on a fresh test value, which key_proof.c repeats in two tokens. */
#pragma once
#include "common/base/buf.h"
#include "common/cryptoki/mechanism_table.h"
#include "tools/cli/key/module/session.h"

/* The size in bytes of the longest input, a ciphertext of RSA-16384. */
#define PROOF_INPUT_SIZE_MAX 2048

/* A private or secret key, with its uses and public values. */
struct proof_key {
	const struct key_session *session;
	CK_OBJECT_HANDLE handle;
	struct attribute_list attributes;
};

/* `mechanism` points into the struct, which therefore must not be copied. */
struct proof_call {
	/* The attribute that permits the call: CKA_SIGN, CKA_ENCRYPT, CKA_DECRYPT, CKA_DERIVE or
	 * CKA_WRAP. */
	CK_ATTRIBUTE_TYPE use;

	CK_MECHANISM mechanism;
	union {
		CK_RSA_PKCS_PSS_PARAMS pss;
		CK_GCM_PARAMS gcm;
		CK_AES_CTR_PARAMS ctr;
		CK_ECDH1_DERIVE_PARAMS ecdh;
		CK_KEY_DERIVATION_STRING_DATA string;
	} parameter;
	uint8_t iv[16];

	uint8_t input[PROOF_INPUT_SIZE_MAX];
	size_t input_size;

	/* The length in bytes of a derived secret. */
	CK_ULONG derived_size;
};

/* Chooses a parameter and a test value. Returns false if the mechanism is of no use for a proof. */
bool proof_call_prepare(const struct mechanism_facts *facts, CK_ATTRIBUTE_TYPE use,
                        const struct attribute_list *key, struct proof_call *out);

/* Performs `call` with `key`, and returns the token's code. The caller passes a struct of zeros as
 * `out`, and frees it with buf_finish also after an error. */
CK_RV proof_call_run(struct proof_call *call, const struct proof_key *key, struct buf *out);
