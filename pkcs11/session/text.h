/* Text fields of PKCS#11: padded with blanks, without a terminating null character. */
#pragma once
#include <stddef.h>

/* Copies `text` and pads it. A longer text is cut to `size` bytes at most, never within a UTF-8
 * character. */
void text_pad(unsigned char *field, size_t size, const char *text);
#define PAD(field, text) text_pad(field, sizeof(field), text)
/* Copies a field without its trailing blanks, as a string. `out` has size + 1 bytes. */
void text_trim(const unsigned char *field, size_t size, char *out);
