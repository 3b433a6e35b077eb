/* The hashes that the library computes itself, in its own OpenSSL library context. There are two
 * uses: a session's digest operation (C_DigestInit and so on), and the hash that is sent to a
 * member (a node of the cluster) for mechanisms that hash and then sign. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/cryptoki/cryptoki.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include <openssl/types.h>

struct session;

/* The state of a session's digest operation. */
struct digest {
	/* The running hash. It is NULL if no digest operation is active. */
	EVP_MD_CTX *context;

	/* The hash algorithm's name and output size. */
	const struct hash_facts *facts;

	/* True once C_DigestUpdate or C_DigestKey has added data. The single-part C_Digest is
	 * refused from then on. */
	bool has_parts;
};

/* Implements C_DigestInit. A NULL `mechanism` ends the active operation, or returns
 * CKR_ARGUMENTS_BAD if there is none. The other errors are CKR_OPERATION_ACTIVE,
 * CKR_MECHANISM_INVALID and CKR_HOST_MEMORY. */
CK_RV digest_init(struct digest *digest, const CK_MECHANISM *mechanism);

/* Adds `part` to the digest, for C_DigestUpdate. Returns CKR_OPERATION_NOT_INITIALIZED if no digest
 * operation is active. Every other error ends the operation. */
CK_RV digest_add(struct digest *digest, struct bytes part);

/* Ends the digest operation, if one is active, and returns `rv` unchanged. */
CK_RV digest_end(struct digest *digest, CK_RV rv);

/* Implements C_Digest: hashes `data` and writes the digest to `out`. The operation ends, except
 * after a length query (`out` is NULL) or CKR_BUFFER_TOO_SMALL. */
CK_RV digest_once(struct digest *digest, struct bytes data, CK_BYTE_PTR out, CK_ULONG_PTR size);

/* Implements C_DigestFinal: writes the digest of the added data to `out`. The operation ends,
 * except after a length query (`out` is NULL) or CKR_BUFFER_TOO_SMALL. */
CK_RV digest_final(struct digest *digest, CK_BYTE_PTR out, CK_ULONG_PTR size);

/* Implements C_DigestKey: reads the value of the secret key `handle` from a member, and adds it to
 * the session's digest. Returns CKR_KEY_INDIGESTIBLE if the value may not be read, and
 * CKR_KEY_HANDLE_INVALID if `handle` is not a secret key. */
CK_RV digest_key(struct session *session, CK_OBJECT_HANDLE handle);

/* ---- Hash-then-sign
 *
 * For a mechanism such as CKM_SHA256_RSA_PKCS, the library computes the hash and sends only the
 * hash to a member. Data of any size then costs one short round trip, and no data is lost when a
 * member fails. */

/* The size in bytes of the buffer for prehash_finish. It holds a SHA-512 hash with its DigestInfo
 * prefix. */
#define PREHASH_SIZE_MAX 96

/* The running hash of data that is to be signed or verified. */
struct prehash {
	/* The OpenSSL hash context. It is NULL until the first data is added. */
	EVP_MD_CTX *context;
};

/* Adds `part` to the hash. The first call starts the hash algorithm of the mechanism that `facts`
 * describes. Returns CKR_HOST_MEMORY if OpenSSL fails. */
CK_RV prehash_add(struct prehash *prehash, const struct mechanism_facts *facts, struct bytes part);

/* Finishes the hash, and writes to `out` the input for the mechanism that signs without hashing
 * (facts->raw). This input is the digest, preceded by a DigestInfo prefix if the mechanism requires
 * one. `*size` receives its length. Returns CKR_HOST_MEMORY if OpenSSL fails. */
CK_RV prehash_finish(struct prehash *prehash, const struct mechanism_facts *facts,
                     uint8_t out[PREHASH_SIZE_MAX], size_t *size);

/* Frees the hash context. A later prehash_add starts a new hash. */
void prehash_drop(struct prehash *prehash);
