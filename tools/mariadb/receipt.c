/* SPDX-License-Identifier: GPL-2.0-only */
#include "tools/mariadb/receipt.h"
#include "tools/mariadb/disk.h"
#include "tools/mariadb/key_file.h"
#include "tools/mariadb/locked.h"
#include "tools/keys/scan.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RECEIPT_SIZE_MAX (512 + KEY_FILE_SIZE_MAX)

static bool has_fingerprint(const struct data_keys *keys, uint32_t version,
                            const uint8_t named[SERVER_HASH_SIZE])
{
	uint8_t actual[SERVER_HASH_SIZE];
	return keys && data_keys_get_fingerprint(keys, version, actual) &&
	       memcmp(named, actual, sizeof actual) == 0;
}

bool receipt_fit(const char *text, size_t size, struct data_keys **keys)
{
	struct scan scan = { text, text + size };
	uint32_t version, latest = (*keys)->latest_version;
	uint8_t named[SERVER_HASH_SIZE];
	if (!scan_number(&scan, &version) || !scan_literal(&scan, " ") ||
	    scan_hex(&scan, named, sizeof named) != sizeof named)
		return false;
	(*keys)->receipt_version = version < latest ? version : 0;
	if (version <= latest)
		return has_fingerprint(*keys, version, named);
	struct key_id master = { .size = 0 };
	if (scan_literal(&scan, " "))
		master.size = scan_hex(&scan, master.bytes, sizeof master.bytes);
	struct failure ignored;
	struct data_keys *extended =
		data_keys_add_derived(*keys, (version - latest) / DATA_KEY_VERSION_STEP,
	                              master.size ? &master : &(*keys)->master, &ignored);
	bool fits = has_fingerprint(extended, version, named);
	locked_free(fits ? *keys : extended);
	if (fits)
		*keys = extended;
	return fits;
}

bool receipt_check(const char *path, struct data_keys **keys, struct failure *failure)
{
	char *text = malloc(RECEIPT_SIZE_MAX);
	size_t size = 0;
	int error = text ? disk_read(path, text, RECEIPT_SIZE_MAX, &size) : ENOMEM;
	bool fits = error == ENOENT || (!error && receipt_fit(text, size, keys));
	free(text);
	if (fits)
		return true;
	if (error)
		return FAIL(failure, "cannot read %s: %s", path, strerror(error));
	return FAIL(failure,
	            "it is older than the data, or belongs to another server; restore the right "
	            "one. The last line of %s is a copy",
	            path);
}

static size_t format_receipt(char *text, const struct data_keys *keys, const char *line)
{
	struct key_id fingerprint = { .size = SERVER_HASH_SIZE };
	data_keys_get_fingerprint(keys, keys->latest_version, fingerprint.bytes);
	return (size_t)sprintf(text, "%u %s %s\n%s", keys->latest_version,
	                       key_id_format(&fingerprint).text, key_id_format(&keys->master).text,
	                       line);
}

bool receipt_update(const char *path, const struct data_keys *keys,
                    const struct wrapped_file *envelope, struct failure *failure)
{
	char *line = wrapped_file_format(envelope),
	     *text = line ? malloc(2 * (size_t)RECEIPT_SIZE_MAX) : NULL;
	size_t size = text ? format_receipt(text, keys, line) : 0, old_size = 0;
	free(line);
	if (!text)
		return FAIL(failure, "out of memory");
	char *old = text + RECEIPT_SIZE_MAX;
	bool is_current = disk_read(path, old, RECEIPT_SIZE_MAX, &old_size) == 0 &&
	                  old_size == size && memcmp(old, text, size) == 0;
	int error = is_current ? 0 : disk_replace(path, text, size);
	free(text);
	return !error || error == ENOENT ||
	       FAIL(failure, "cannot write %s: %s", path, strerror(error));
}
