/* Conversions between C strings and the fixed-size text fields of PKCS#11, such as a token's label.
 * These fields are padded with blanks, and have no terminating null character. */
#pragma once
#include <stddef.h>

/* Copies the string `text` into `field`, which has `size` bytes, and fills the rest with blanks. A
 * text that is too long is truncated, but never in the middle of a UTF-8 character. */
void text_pad(unsigned char *field, size_t size, const char *text);

/* Calls text_pad for a `field` that is an array, and takes the size from its type. */
#define PAD(field, text) text_pad(field, sizeof(field), text)

/* Copies the `size` bytes of `field` to `out` as a C string, without trailing blanks and null
 * characters. `out` must have space for `size` + 1 bytes. */
void text_trim(const unsigned char *field, size_t size, char *out);
