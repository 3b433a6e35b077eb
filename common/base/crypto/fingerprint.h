/* Checks the fingerprint of a token's transport key, which an operator types. The transport key is
 * the temporary RSA key under which a new token receives the domain keys, which all tokens of the
 * cluster share to wrap the stored keys. Its fingerprint is its SHA-256 in hex digits, or the
 * beginning of that hash.
 *
 * The check proves that the domain keys go to the token that the operator means, and not to the
 * token of an attacker between the hosts. */
#pragma once
#include "common/base/err.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The fewest hex digits of a key's SHA-256 fingerprint that an operator must type. They are 64 bits
 * of the hash. */
#define FINGERPRINT_DIGITS_MIN 16

#define FINGERPRINT_DIGITS_MAX 64

struct fingerprint {
	/* The value of each hex digit, from 0 to 15. */
	uint8_t digits[FINGERPRINT_DIGITS_MAX];

	size_t count;
};

/* Parses hex digits of either case, and ignores white space and colons. Returns ERR_CONFIG for any
 * other character, and for too few or too many digits. */
enum err fingerprint_parse(const char *text, struct fingerprint *out, struct complaint *complaint);

/* Returns true if the SHA-256 in `hash` begins with the fingerprint's digits. The comparison takes
 * constant time. */
bool fingerprint_matches(const struct fingerprint *fingerprint, const uint8_t *hash, size_t size);

/* Has the operator confirm a public key of another host or token by giving its fingerprint, which
 * is the start of the key's SHA-256 in hex digits. `hash` is the expected SHA-256, and this
 * function never shows it. `given` is the fingerprint from the command line. If it is NULL, the
 * operator is asked at the terminal and has three tries. `name` names the other host or token, on
 * whose screen the operator reads the fingerprint.
 *
 * Returns ERR_REFUSED if the fingerprint differs or has fewer than `digits_min` digits. Returns
 * ERR_CONFIG if the text is not a fingerprint, or if there is no terminal. */
enum err fingerprint_confirm(const char *given, int digits_min, const char *name,
                             const uint8_t *hash, size_t size, struct complaint *complaint);
