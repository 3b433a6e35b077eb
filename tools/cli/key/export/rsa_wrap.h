/*
 * Wraps a key for an RSA recipient, in one of two forms.
 *
 * The usual one is that of CKM_RSA_AES_KEY_WRAP (PKCS#11 3.1, 6.1.23), which few tokens have as one
 * mechanism. It is a new AES-256 key under RSA-OAEP, followed by the key under that AES key by
 * RFC 5649. A secret key is its raw bytes, and a private key is PKCS #8.
 *
 * The plain form is a secret key's raw bytes under RSA-OAEP.
 */
#pragma once
#include "tools/cli/key/recipient.h"
#include "tools/cli/key/transfer/wrapping.h"

struct rsa_wrap_request {
	const struct key_session *session;
	CK_OBJECT_HANDLE key;
	bool is_private_key;

	/* The CKA_VALUE_LEN of a secret key, or 0 if it is unknown. */
	size_t secret_size;

	/* True for the plain form. */
	bool is_plain;

	const struct key_recipient *recipient;
	const struct oaep_hash *hash;

	/* If true, this process creates the AES key and computes RSA-OAEP. It then also removes the
	 * zeros that SoftHSM appends to PKCS #8. Otherwise no key passes through this process. */
	bool is_on_host;
};

/* The caller passes a struct of zeros as `out`, and frees it also after an error. */
enum err rsa_wrap_key(const struct rsa_wrap_request *request, struct buf *out,
                      struct complaint *complaint);
