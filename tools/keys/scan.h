/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
/* Reading a text from its beginning. A function that returns false or 0 may have consumed a part of
 * it. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct scan {
	const char *next, *end;
};

/* Consumes nothing if the text does not begin with `literal`. */
bool scan_literal(struct scan *scan, const char *literal);
/* Decimal, from 1 to 2^32 - 2: the range of MariaDB's key ids and versions. */
bool scan_number(struct scan *scan, uint32_t *number);
/* The number of bytes; 0 for none, or for more than `size_max`. */
size_t scan_hex(struct scan *scan, uint8_t *bytes, size_t size_max);
/* The longest run of these characters, or with `is_member` false of others. NUL is never one of
 * them. */
struct scan scan_span(struct scan *scan, const char *characters, bool is_member);
/* Drops the byte-order mark and the line ends that an editor may have put around the text. */
void scan_trim(struct scan *scan);

/* The inverse of scan_hex. Writes 2 × `size` digits and a NUL, and returns the address of that. */
char *scan_format_hex(char *text, const uint8_t *bytes, size_t size);
