/* Checks the result of an RSA private key (RFC 8017). One result that is wrong modulo only one of
 * the primes reveals the key. So the check works on numbers, not on an OpenSSL key, and covers all
 * sizes and exponents under any policy of the host. */
#pragma once
#include "common/cryptoki/arithmetic/signature_check.h"
#include "common/cryptoki/attribute/attributes.h"

/* The size in bytes of the modulus of RSA-32768. */
#define RSA_BLOCK_SIZE_MAX 4096

/* An RSA public key. Neither number has leading zeros. The exponent is empty if it is unknown. */
struct rsa_numbers {
	struct bytes modulus, exponent;
};

/* Returns the numbers of a public or private key. They point into `key`. */
struct rsa_numbers rsa_numbers_of(const struct attribute_list *key);

/* Checks that the private half of `key` gives `result` for `input`. The call is a signature, or a
 * decryption with CKM_RSA_X_509. If the mechanism hashes, `input` is the digest.
 *
 * Returns SIGNATURE_UNCHECKED for a padding other than PKCS #1 v1.5 and PSS. If the exponent is
 * unknown, the usual ones are tried, and a mismatch may prove nothing either. */
enum signature_verdict rsa_block_check(struct rsa_numbers key, const CK_MECHANISM *mechanism,
                                       struct bytes input, struct bytes result);

/* Returns true for raw RSA and the signatures of PKCS #1 v1.5, which have one result for each
 * input. */
bool rsa_block_is_repeatable(CK_MECHANISM_TYPE type);

/* ---- The functions below take a key of any origin. To limit their time, they refuse an exponent
 * of more than 64 bits, and input of another size than the modulus. */

/* Applies the public operation to `input`, and writes as many bytes to `out`, which may be the same
 * memory. Returns false if the key or input is refused, or memory runs out. */
bool rsa_block_raise(struct rsa_numbers key, struct bytes input, uint8_t *out);

/* Recovers the data from a signature of CKM_RSA_PKCS or CKM_RSA_X_509. `*data` then points into
 * `block`. Returns SIGNATURE_WRONG for a wrong padding, and SIGNATURE_UNCHECKED for another
 * mechanism or if rsa_block_raise fails. */
enum signature_verdict rsa_block_recover(struct rsa_numbers key, CK_MECHANISM_TYPE type,
                                         struct bytes signature, uint8_t block[RSA_BLOCK_SIZE_MAX],
                                         struct bytes *data);

/* Returns true only if `signature` is certainly not one of `data` by CKM_RSA_PKCS or CKM_RSA_X_509.
 * If `data` is NULL, only the padding is checked. */
bool rsa_block_is_wrong(struct rsa_numbers key, CK_MECHANISM_TYPE type, const struct bytes *data,
                        struct bytes signature);

/* A check for a signature whose input is unknown. Returns true if the public key turns `signature`
 * into a block with the constant padding of PKCS #1 v1.5 or X9.31. A signature that is wrong modulo
 * a prime gives a random block. */
bool rsa_block_has_padding(struct rsa_numbers key, struct bytes signature);
