/* Text from users, files, tokens, certificates and peers, made fit to be shown. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

struct text_character {
	uint32_t code;
	size_t size; /* bytes; 1 for a byte that is not UTF-8 */
	bool is_utf8;
	/* UTF-8, and neither a control character, a line separator nor a mark of direction */
	bool is_plain;
};
/* The first character of a NUL-terminated text. */
struct text_character escape_read_character(const char *text);

/* Copies `text` and writes each byte of a character that is not plain as \xNN, so that nothing can
 * start a line of its own or drive a terminal. Cuts what does not fit between two characters.
 * Escaping the result again does not change it. */
void escape_controls(char *out, size_t size_max, const char *text);
/* The same for any bytes. Writes the characters that fit, and a NUL. Returns whether that was all
 * of them. */
bool escape_prefix(char *out, size_t out_size, const uint8_t *data, size_t size);
/* The same for `size` bytes, to a stream. text[size] is NUL or ASCII. The control characters in
 * `kept` are written as they are. */
void escape_write(FILE *out, const char *text, size_t size, const char *kept);
bool escape_is_utf8(const char *text);
