/* The code that `cratond join` shows and `craton member add` takes. It authenticates both sides: a
 * caller proves that it knows the code, and the code commits to the host's keys.
 *
 *   version (1 byte) ‖ secret (16) ‖ commitment (20) ‖ checksum (3)
 *
 * The text is these 40 bytes in Crockford's base 32, in 8 groups of 8 digits. In memory and in
 * requests a code is secret ‖ commitment.
 *
 * The commitment is the start of an HMAC-SHA256 under the secret, of "craton join code 1\0" and the
 * SHA-256 of each of: name, level, hash of the TLS key, hash of the transport key. The checksum is
 * the start of the SHA-256 of the bytes before it. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/secret.h"

#define JOIN_CODE_SIZE 36
#define JOIN_CODE_DIGITS 64
#define JOIN_CODE_TEXT_SIZE (JOIN_CODE_DIGITS + JOIN_CODE_DIGITS / 8) /* with hyphens and NUL */
#define JOIN_OFFER_WITNESS "witness"

/* The properties of a host that its code commits to. */
struct join_offer {
	const char *name;
	/* the protection level of its token; empty if the token holds the domain keys already; or
	 * JOIN_OFFER_WITNESS */
	const char *level;
	struct bytes tls_key; /* SHA-256 of the SubjectPublicKeyInfo */
	/* the same for the token's transport key; empty if the token holds the domain keys
	 * already */
	struct bytes transport_key;
};

/* A code with a new secret. NULL without memory or random numbers. */
struct secret *join_code_create(const struct join_offer *offer);
bool join_code_matches(const struct secret *code, const struct join_offer *offer);

/* The caller wipes the text. */
void join_code_format(const struct secret *code, char text[JOIN_CODE_TEXT_SIZE]);
/* Ignores case, white space, hyphens, quotes and a byte-order mark, and reads O as 0, I and L as 1.
 * ERR_NOT_YET: digits are missing, which a further line may bring. ERR_CONFIG: another character,
 * too many digits, a wrong checksum, or a later version. ERR_NO_MEMORY. */
enum err join_code_parse(const void *text, size_t size, struct secret **out,
                         struct complaint *complaint);
