/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
/* A small scanner for parsing text from left to right. Each function consumes what it has read. A
 * function that fails, by returning false or 0, may already have consumed some of the text. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The text that remains to be read, from `next` up to but excluding `end`. It needs no final
 * NUL. */
struct scan {
	const char *next, *end;
};

/* Consumes `literal` and returns true if the text begins with it. Otherwise consumes nothing and
 * returns false. */
bool scan_literal(struct scan *scan, const char *literal);

/* Reads a decimal number. Returns false unless the number is between 1 and 2^32 - 2, which is the
 * range of MariaDB's key ids and key versions. */
bool scan_number(struct scan *scan, uint32_t *number);

/* Decodes pairs of hex digits into `bytes`, and returns the number of bytes. Returns 0 if there is
 * no such pair, or if there are more than `size_max` pairs. */
size_t scan_hex(struct scan *scan, uint8_t *bytes, size_t size_max);

/* Consumes and returns the longest prefix whose characters are all in `characters`, like strspn. If
 * `is_member` is false, none of its characters may be in `characters`, like strcspn. A NUL byte
 * never counts as one of `characters`. */
struct scan scan_span(struct scan *scan, const char *characters, bool is_member);

/* Removes what an editor may have put around the text: a UTF-8 byte-order mark, and line ends at
 * the start and at the end. */
void scan_trim(struct scan *scan);

/* Writes `bytes` to `text` as 2 * `size` lower-case hex digits and a NUL. Returns a pointer to that
 * NUL. This is the inverse of scan_hex. */
char *scan_format_hex(char *text, const uint8_t *bytes, size_t size);
