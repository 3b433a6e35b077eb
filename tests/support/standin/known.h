/* Values of the AES keys that the stand-in has seen, so that it can turn what SoftHSM wraps into
 * another maker's format and back. A wrapping key is found by trying: RFC 5649 and RFC 3394 tell a
 * wrong key. The values are kept beside the tokens, in standin.keys, for the next process. */
#pragma once
#include "tests/support/standin/switches.h"
#include <stdint.h>

#define SECRET_MAX 8192

struct known {
	uint8_t value[32];
	size_t size;
};
/* A secret of another size than an AES key's is passed over. */
void known_add(const void *value, size_t size);
/* What unwraps `wrapped`, of `size` bytes, by RFC 5649 (`pads`) or RFC 3394. False if no known key
 * does. */
bool known_open(const uint8_t *wrapped, size_t size, bool pads, struct known *key,
                uint8_t out[SECRET_MAX], size_t *out_size);
/* Wraps by RFC 5649 (`pads`) or RFC 3394, then `size` is a multiple of 8. */
bool known_seal(const struct known *key, const uint8_t *data, size_t size, bool pads,
                uint8_t out[SECRET_MAX], size_t *out_size);
