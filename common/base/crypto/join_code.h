/* The join code, which `cratond join` shows on a new host and the operator gives to
 * `craton member add`. The code authenticates both sides. The caller proves that it knows the code,
 * and the code contains a commitment to the new host's keys.
 *
 *   version (1 byte) ‖ secret (16) ‖ commitment (20) ‖ checksum (3)
 *
 * The operator sees these 40 bytes in Crockford's base 32, as 8 groups of 8 digits. In memory and
 * in requests, a code is only secret ‖ commitment.
 *
 * The commitment is the start of an HMAC-SHA256 whose key is the secret. Its input is
 * "craton join code 1\0", followed by the SHA-256 of each field of struct join_offer: the node's
 * name, its token's protection level, the hash of the TLS key, and the hash of the transport key
 * (the temporary RSA key under which the token receives the cluster's shared keys). The checksum is
 * the start of the SHA-256 of the bytes before it. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/secret.h"

/* The size in memory of a join code (the code with which an operator admits a new host), in bytes.
 * The code consists of a random secret and a shortened HMAC over the host's name and keys. */
#define JOIN_CODE_SIZE 36

#define JOIN_CODE_DIGITS 64

/* The size of a join code as text, in bytes with the hyphens and the NUL. */
#define JOIN_CODE_TEXT_SIZE (JOIN_CODE_DIGITS + JOIN_CODE_DIGITS / 8)

/* The value of join_offer.level for a witness, which is a node without a token. */
#define JOIN_OFFER_WITNESS "witness"

/* The properties of a host that asks to join the cluster. The join code, which the operator copies
 * from that host, contains an HMAC over them, so that they cannot be replaced on the way. */
struct join_offer {
	/* The name of the new node. */
	const char *name;

	/* The name of the protection level, such as "trusted", which says how well the host's token
	 * will protect the domain keys (docs/protection.md). These are the keys that all tokens of
	 * the cluster share to wrap the stored keys. The text is empty if the token already holds
	 * them, and is JOIN_OFFER_WITNESS if the host has no token. */
	const char *level;

	/* The SHA-256 of the SubjectPublicKeyInfo of the host's TLS key. */
	struct bytes tls_key;

	/* The SHA-256 of the SubjectPublicKeyInfo of a temporary RSA key in the host's token. The
	 * token receives the domain keys (the keys that all tokens of the cluster share) wrapped
	 * under this RSA key. The field is empty if the token already holds the domain keys. */
	struct bytes transport_key;
};

/* Creates the join code with which an operator admits the host that `offer` describes to the
 * cluster. The code consists of a new random secret and an HMAC over `offer`. The caller frees the
 * code with secret_destroy. Returns NULL if memory or random numbers are not available. */
struct secret *join_code_create(const struct join_offer *offer);

/* Returns true if the join code `code` was created for a host with exactly the name, keys and other
 * properties in `offer`. */
bool join_code_matches(const struct secret *code, const struct join_offer *offer);

/* Writes the code as text for the operator. The text is secret, so the caller must wipe it. */
void join_code_format(const struct secret *code, char text[JOIN_CODE_TEXT_SIZE]);

/* Parses a join code that an operator has typed or pasted. Case, white space, hyphens, quotes and a
 * byte-order mark are ignored. O is read as 0, and I and L are read as 1. The caller frees *out
 * with secret_destroy.
 *
 * Returns ERR_NOT_YET if digits are missing, so that the caller can read a further line. Returns
 * ERR_CONFIG for an invalid character, too many digits, a wrong checksum or an unknown version, and
 * ERR_NO_MEMORY if memory runs out. */
enum err join_code_parse(const void *text, size_t size, struct secret **out,
                         struct complaint *complaint);
