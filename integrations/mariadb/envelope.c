/* SPDX-License-Identifier: GPL-2.0-only */
#include "integrations/mariadb/envelope.h"
#include "integrations/mariadb/scan.h"
#include <string.h>

#define FORMAT_NAME "craton-wrapped-1 "
#define VERSIONED_ID_SIZE 16

static const char base64_digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

bool master_id_equal(const struct master_id *a, const struct master_id *b)
{
	return a->size == b->size && memcmp(a->bytes, b->bytes, a->size) == 0;
}

uint32_t master_id_get_version(const struct master_id *id)
{
	if (id->size != VERSIONED_ID_SIZE || memcmp(id->bytes, "ck", 2) != 0)
		return 0;
	return (uint32_t)id->bytes[2] << 24 | (uint32_t)id->bytes[3] << 16 | (uint32_t)id->bytes[4] << 8 | id->bytes[5];
}

static bool parse_ciphertext(struct scan *scan, struct envelope *envelope)
{
	if ((scan->end - scan->next) % 4 != 0)
		return false;
	uint32_t bits = 0, bit_count = 0;
	for (envelope->size = 0; scan->next < scan->end && *scan->next != '='; scan->next++) {
		const char *digit = *scan->next ? strchr(base64_digits, *scan->next) : NULL;
		if (!digit)
			return false;
		bits = bits << 6 | (uint32_t)(digit - base64_digits);
		bit_count += 6;
		if (bit_count < 8)
			continue;
		if (envelope->size == sizeof envelope->ciphertext)
			return false;
		bit_count -= 8;
		envelope->ciphertext[envelope->size++] = (uint8_t)(bits >> bit_count);
	}
	scan_literal(scan, "=");
	scan_literal(scan, "=");
	return scan->next == scan->end && envelope->size >= ENVELOPE_TAG_SIZE;
}

bool envelope_parse(const char *text, size_t size, struct envelope *envelope)
{
	struct scan scan = { text, text + size };
	scan_trim(&scan);
	if (!scan_literal(&scan, FORMAT_NAME))
		return false;
	envelope->master.size = scan_hex(&scan, envelope->master.bytes, ENVELOPE_ID_SIZE_MAX);
	return envelope->master.size && scan_literal(&scan, " ") && scan_hex(&scan, envelope->iv, ENVELOPE_IV_SIZE) == ENVELOPE_IV_SIZE &&
	       scan_literal(&scan, " ") && parse_ciphertext(&scan, envelope);
}

static char *format_base64(char *text, const uint8_t *bytes, size_t size)
{
	for (size_t at = 0; at < size; at += 3) {
		uint32_t bits = 0;
		for (size_t i = 0; i < 3; i++)
			bits = bits << 8 | (at + i < size ? bytes[at + i] : 0);
		for (size_t i = 0; i < 4; i++)
			*text++ = (char)(at + i <= size ? base64_digits[bits >> (18 - 6 * i) & 63] : '=');
	}
	return text;
}

size_t envelope_format_header(const struct master_id *master, char header[ENVELOPE_HEADER_SIZE_MAX])
{
	return (size_t)(scan_format_hex(stpcpy(header, FORMAT_NAME), master->bytes, master->size) - header);
}

size_t envelope_format(const struct envelope *envelope, char line[ENVELOPE_LINE_SIZE_MAX])
{
	char *end = stpcpy(line + envelope_format_header(&envelope->master, line), " ");
	end = stpcpy(scan_format_hex(end, envelope->iv, ENVELOPE_IV_SIZE), " ");
	end = stpcpy(format_base64(end, envelope->ciphertext, envelope->size), "\n");
	return (size_t)(end - line);
}
