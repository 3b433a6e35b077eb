/* Escapes untrusted text, so that it is safe to print or log. Such text comes from users, files,
 * tokens, certificates and peers.
 *
 * A character is "plain" if it is valid UTF-8 and is not a control character, a line separator or a
 * mark of text direction. Escaping writes each byte of any other character as \xNN. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/* One character that was decoded from UTF-8. */
struct text_character {
	/* The Unicode code point, or the value of the byte if the byte is not valid UTF-8. */
	uint32_t code;

	/* The character's size in bytes. It is 1 for a byte that is not valid UTF-8. */
	size_t size;

	bool is_utf8;

	/* True if the character is safe to print: it is valid UTF-8, and is not a control
	 * character, a line separator or a mark of text direction. */
	bool is_plain;
};

/* Decodes the first character of a NUL-terminated text. */
struct text_character escape_read_character(const char *text);

/* Copies `text` to `out`, and writes control characters and invalid UTF-8 as \xNN, byte by byte.
 * The result cannot start a new line or control a terminal. If it needs more than `size_max` bytes
 * with the NUL, it is cut between two characters. Escaping the result again does not change it. */
void escape_controls(char *out, size_t size_max, const char *text);

/* Escapes `size` arbitrary bytes as escape_controls does. Writes as many whole characters as fit
 * into `out`, and a NUL. Returns true if all of the input fitted. */
bool escape_prefix(char *out, size_t out_size, const uint8_t *data, size_t size);

/* Escapes `size` bytes of `text` as escape_controls does, and writes them to a stream. The control
 * characters that are listed in `kept` are written unchanged. text[size] must be readable, and must
 * be NUL or ASCII. */
void escape_write(FILE *out, const char *text, size_t size, const char *kept);

bool escape_is_utf8(const char *text);
