/* Digests: the session's digest operation, and the hash that is sent to a member for mechanisms
 * that hash and sign. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/cryptoki/cryptoki.h"
#include "common/cryptoki/mechanism_table.h"
#include <openssl/types.h>

struct session;

/* The session's digest operation. */
struct digest {
	EVP_MD_CTX *context; /* NULL: none */
	const struct hash_facts *facts;
	bool has_parts; /* C_DigestUpdate was called: C_Digest is refused */
};

CK_RV digest_init(struct digest *digest, const CK_MECHANISM *mechanism);
/* Adds data. CKR_OPERATION_NOT_INITIALIZED; every error ends the operation. */
CK_RV digest_add(struct digest *digest, struct bytes part);
/* Ends the operation, if one is active, and returns rv. */
CK_RV digest_end(struct digest *digest, CK_RV rv);
CK_RV digest_once(struct digest *digest, struct bytes data, CK_BYTE_PTR out, CK_ULONG_PTR size);
CK_RV digest_final(struct digest *digest, CK_BYTE_PTR out, CK_ULONG_PTR size);
/* Adds the value of a secret key to the session's digest. CKR_KEY_INDIGESTIBLE if it may not be
 * read. */
CK_RV digest_key(struct session *session, CK_OBJECT_HANDLE handle);

/* Hash-then-sign: the library computes the hash in its own OpenSSL library context and sends only
 * the hash to a member. Data of any size then costs one short round trip, and the loss of a member
 * loses no data. */

#define PREHASH_SIZE_MAX 96 /* bytes: DigestInfo and SHA-512 */

struct prehash {
	EVP_MD_CTX *context; /* NULL: no data added yet */
};

CK_RV prehash_add(struct prehash *prehash, const struct mechanism_facts *facts, struct bytes part);
/* Writes the input of the mechanism facts->raw: the digest, preceded by DigestInfo if the mechanism
 * requires it. */
CK_RV prehash_finish(struct prehash *prehash, const struct mechanism_facts *facts,
                     uint8_t out[PREHASH_SIZE_MAX], size_t *size);
void prehash_drop(struct prehash *prehash);
