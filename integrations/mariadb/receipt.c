/* SPDX-License-Identifier: GPL-2.0-only */
#include "integrations/mariadb/receipt.h"
#include "integrations/mariadb/disk.h"
#include "integrations/mariadb/scan.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RECEIPT_SIZE_MAX (128 + ENVELOPE_LINE_SIZE_MAX)

bool receipt_fits(const char *text, size_t size, const struct data_keys *keys)
{
	struct scan scan = { text, text + size };
	uint32_t version;
	uint8_t named[SERVER_HASH_SIZE], actual[SERVER_HASH_SIZE];
	return scan_number(&scan, &version) && scan_literal(&scan, " ") && scan_hex(&scan, named, sizeof named) == sizeof named &&
	       data_keys_get_fingerprint(keys, version, actual) && memcmp(named, actual, sizeof named) == 0;
}

bool receipt_check(const char *path, const struct data_keys *keys, struct failure *failure)
{
	char *text = malloc(RECEIPT_SIZE_MAX);
	size_t size = 0;
	int error = text ? disk_read(path, text, RECEIPT_SIZE_MAX, &size) : ENOMEM;
	bool fits = error == ENOENT || (!error && receipt_fits(text, size, keys));
	free(text);
	if (fits)
		return true;
	if (error)
		return FAIL(failure, "cannot read %s: %s", path, strerror(error));
	return FAIL(failure, "it is older than the data, or belongs to another server; restore the right one. The last line of %s is a copy", path);
}

static size_t format_receipt(char *text, const struct data_keys *keys, const struct envelope *envelope)
{
	uint8_t fingerprint[SERVER_HASH_SIZE];
	data_keys_get_fingerprint(keys, keys->latest_version, fingerprint);
	char *end = stpcpy(scan_format_hex(text + sprintf(text, "%u ", keys->latest_version), fingerprint, sizeof fingerprint), "\n");
	return (size_t)(end - text) + envelope_format(envelope, end);
}

bool receipt_update(const char *path, const struct data_keys *keys, const struct envelope *envelope, struct failure *failure)
{
	char *text = malloc(2 * (size_t)RECEIPT_SIZE_MAX);
	if (!text)
		return FAIL(failure, "out of memory");
	char *old = text + RECEIPT_SIZE_MAX;
	size_t size = format_receipt(text, keys, envelope), old_size = 0;
	bool is_current = disk_read(path, old, RECEIPT_SIZE_MAX, &old_size) == 0 && old_size == size && memcmp(old, text, size) == 0;
	int error = is_current ? 0 : disk_replace(path, text, size);
	free(text);
	return !error || error == ENOENT || FAIL(failure, "cannot write %s: %s", path, strerror(error));
}
