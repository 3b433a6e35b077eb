/* The fingerprint of a token's transport key, as an operator types it: SHA-256 in hexadecimal
 * digits, or its beginning. It proves that the domain's keys go to the token that the operator has
 * in mind, and not to one of an attacker between the hosts. */
#pragma once
#include "common/base/err.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define FINGERPRINT_DIGITS_MIN 16 /* 64 bits */
#define FINGERPRINT_DIGITS_MAX 64

struct fingerprint {
	uint8_t digits[FINGERPRINT_DIGITS_MAX]; /* 0 to 15 each */
	size_t count;
};
/* Ignores blanks and colons, and upper and lower case. ERR_CONFIG for other characters, and for too
 * few or too many digits. */
enum err fingerprint_parse(const char *text, struct fingerprint *out, struct complaint *complaint);
/* Whether the hash begins with these digits; in constant time. */
bool fingerprint_matches(const struct fingerprint *fingerprint, const uint8_t *hash, size_t size);
/* Whether the operator knows the hash: by the text that was `given` on the command line, else
 * (NULL) as typed at the terminal, where a typing error may be corrected. It is not shown. `name`:
 * the other side, whose screen has it. ERR_REFUSED: another one, or fewer than `digits_min` digits
 * of it; ERR_CONFIG: no fingerprint, or no terminal. */
enum err fingerprint_confirm(const char *given, int digits_min, const char *name,
                             const uint8_t *hash, size_t size, struct complaint *complaint);
