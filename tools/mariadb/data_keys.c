/* SPDX-License-Identifier: GPL-2.0-only */
#include "tools/mariadb/data_keys.h"
#include "tools/mariadb/locked.h"
#include "tools/keys/master.h"
#include "tools/keys/scan.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>

#define LINE_SIZE_MIN (sizeof "key 1 " + 32)
#define LINE_SIZE_MAX \
	(sizeof "version 4294967294  \n" + 2 * (size_t)(DATA_KEY_SIZE_MAX + KEY_ID_SIZE_MAX))
#define KEY_LABEL "craton-mariadb-keys-1"
#define SECRET_LABEL "craton-mariadb-next-1"
_Static_assert(sizeof KEY_LABEL == sizeof SECRET_LABEL && SERVER_HASH_SIZE == DATA_KEY_SIZE_MAX,
               "one derivation serves keys and secrets");

static const struct data_key *find_import(const struct data_keys *keys, uint32_t id)
{
	for (uint32_t i = 0; i < keys->import_count; i++)
		if (keys->entries[i].id == id)
			return &keys->entries[i];
	return NULL;
}

static uint32_t get_index(const struct data_keys *keys, uint32_t version)
{
	return keys->import_count + version / DATA_KEY_VERSION_STEP;
}

static bool parse_import(struct scan *scan, struct data_keys *keys)
{
	struct data_key *key = &keys->entries[keys->import_count];
	if (!scan_number(scan, &key->id) || find_import(keys, key->id) || !scan_literal(scan, " "))
		return false;
	key->size = (uint32_t)scan_hex(scan, key->bytes, DATA_KEY_SIZE_MAX);
	keys->import_count++;
	return (key->size == 16 || key->size == 24 || key->size == 32) && scan_literal(scan, "\n");
}

static bool parse_version(struct scan *scan, struct data_keys *keys)
{
	uint32_t expected = keys->latest_version ? keys->latest_version + DATA_KEY_VERSION_STEP : 1;
	if (!scan_number(scan, &keys->latest_version) || keys->latest_version != expected ||
	    !scan_literal(scan, " "))
		return false;
	struct data_key *secret = &keys->entries[get_index(keys, expected)];
	secret->size = (uint32_t)scan_hex(scan, secret->bytes, DATA_KEY_SIZE_MAX);
	if (secret->size != DATA_KEY_SIZE_MAX || !scan_literal(scan, " "))
		return false;
	keys->master.size = scan_hex(scan, keys->master.bytes, KEY_ID_SIZE_MAX);
	return keys->master.size && scan_literal(scan, "\n");
}

static bool parse_lines(struct data_keys *keys)
{
	struct scan scan = { keys->text, keys->text + keys->text_size };
	if (!scan_literal(&scan, "craton-mariadb-keys-1 "))
		return false;
	keys->uses_cbc = scan_literal(&scan, "aes_cbc\n");
	if (!keys->uses_cbc && !scan_literal(&scan, "aes_ctr\n"))
		return false;
	while (scan_literal(&scan, "key "))
		if (!parse_import(&scan, keys))
			return false;
	while (scan_literal(&scan, "version "))
		if (!parse_version(&scan, keys))
			return false;
	return keys->latest_version && scan.next == scan.end;
}

struct data_keys *data_keys_parse(const char *text, size_t size, struct failure *failure)
{
	if (size > DATA_KEYS_SIZE_MAX) {
		failure_set(failure,
		            "it is full: it holds at most %d bytes; see FILES in "
		            "craton-mariadb-setup(8)",
		            DATA_KEYS_SIZE_MAX);
		return NULL;
	}
	size_t head_size = sizeof(struct data_keys) +
	                   (size / LINE_SIZE_MIN + 1) * sizeof(struct data_key);
	struct data_keys *keys = locked_allocate(head_size + size, failure);
	if (!keys)
		return NULL;
	keys->text = memcpy((char *)keys + head_size, text, size);
	keys->text_size = size;
	if (parse_lines(keys))
		return keys;
	locked_free(keys);
	failure_set(failure,
	            "it holds something other than the plugin's keys; see craton-mariadb-setup(8)");
	return NULL;
}

/* The one-step derivation of NIST SP 800-56C, section 4.1: SHA-256 of the counter 1, the secret, a
 * label and a number. Numbers are big endian. */
static void derive_value(const uint8_t *secret, const char *label, uint32_t number,
                         uint8_t out[SERVER_HASH_SIZE])
{
	uint8_t input[4 + DATA_KEY_SIZE_MAX + sizeof KEY_LABEL - 1 + 4] = { 0, 0, 0, 1 };
	uint8_t *end = mempcpy(mempcpy(input + 4, secret, DATA_KEY_SIZE_MAX), label,
	                       sizeof KEY_LABEL - 1);
	for (int shift = 24; shift >= 0; shift -= 8)
		*end++ = (uint8_t)(number >> shift);
	server_hash(input, sizeof input, out);
	explicit_bzero(input, sizeof input);
}

static const uint8_t *get_secret(const struct data_keys *keys, uint32_t version)
{
	return keys->entries[get_index(keys, version)].bytes;
}

/* The first new version has `secret`, and each further one is derived. Wipes `secret`. */
static struct data_keys *append_versions(const struct data_keys *keys,
                                         uint8_t secret[DATA_KEY_SIZE_MAX], uint32_t count,
                                         const struct key_id *master, struct failure *failure)
{
	/* one line more makes the text too long */
	size_t size_max = MIN(keys->text_size + (uint64_t)count * LINE_SIZE_MAX,
	                      DATA_KEYS_SIZE_MAX);
	char *text = locked_allocate(size_max + LINE_SIZE_MAX, failure),
	     *end = text ? mempcpy(text, keys->text, keys->text_size) : NULL;
	for (uint32_t version = keys->latest_version + DATA_KEY_VERSION_STEP;
	     text && count > 0 && end <= text + size_max; count--) {
		end = scan_format_hex(end + sprintf(end, "version %u ", version), secret,
		                      DATA_KEY_SIZE_MAX);
		end += sprintf(end, " %s\n", key_id_format(master).text);
		version += DATA_KEY_VERSION_STEP;
		derive_value(secret, SECRET_LABEL, version, secret);
	}
	explicit_bzero(secret, DATA_KEY_SIZE_MAX);
	struct data_keys *extended = text ? data_keys_parse(text, (size_t)(end - text), failure)
	                                  : NULL;
	locked_free(text);
	return extended;
}

struct data_keys *data_keys_add_random(const struct data_keys *keys, const struct key_id *master,
                                       struct failure *failure)
{
	uint8_t secret[DATA_KEY_SIZE_MAX];
	if (getrandom(secret, sizeof secret, 0) == sizeof secret)
		return append_versions(keys, secret, 1, master, failure);
	failure_set(failure, "cannot get random bytes: %s", strerror(errno));
	return NULL;
}

struct data_keys *data_keys_add_derived(const struct data_keys *keys, uint32_t count,
                                        const struct key_id *master, struct failure *failure)
{
	uint8_t secret[DATA_KEY_SIZE_MAX];
	derive_value(get_secret(keys, keys->latest_version), SECRET_LABEL,
	             keys->latest_version + DATA_KEY_VERSION_STEP, secret);
	return append_versions(keys, secret, count, master, failure);
}

bool data_keys_are_derived(const struct data_keys *keys)
{
	if (keys->latest_version == 1)
		return false;
	uint8_t secret[DATA_KEY_SIZE_MAX];
	derive_value(get_secret(keys, keys->latest_version - DATA_KEY_VERSION_STEP), SECRET_LABEL,
	             keys->latest_version, secret);
	bool is_derived = master_secrets_equal(secret, get_secret(keys, keys->latest_version),
	                                       sizeof secret);
	explicit_bzero(secret, sizeof secret);
	return is_derived;
}

bool data_keys_have_master(const struct data_keys *keys, const struct key_id *master)
{
	char ending[sizeof(struct key_id_text) + 2];
	size_t size = (size_t)snprintf(ending, sizeof ending, " %s\n", key_id_format(master).text);
	return key_id_equal(&keys->master, master) ||
	       memmem(keys->text, keys->text_size, ending, size);
}

bool data_keys_include(const struct data_keys *keys, const struct data_keys *other)
{
	return keys->uses_cbc == other->uses_cbc && keys->import_count == other->import_count &&
	       keys->latest_version >= other->latest_version &&
	       master_secrets_equal(keys->entries, other->entries,
	                            (get_index(other, other->latest_version) + 1) *
	                                    sizeof *other->entries);
}

static bool derive_key(const struct data_keys *keys, uint32_t id, uint32_t version,
                       uint8_t key[SERVER_HASH_SIZE])
{
	if (version % DATA_KEY_VERSION_STEP != 1 || version > keys->latest_version)
		return false;
	derive_value(get_secret(keys, version), KEY_LABEL, id, key);
	return true;
}

size_t data_keys_get(const struct data_keys *keys, uint32_t id, uint32_t version,
                     uint8_t key[DATA_KEY_SIZE_MAX])
{
	const struct data_key *imported = version == 1 ? find_import(keys, id) : NULL;
	if (imported) {
		memcpy(key, imported->bytes, imported->size);
		return imported->size;
	}
	return id != 0 && derive_key(keys, id, version, key) ? SERVER_HASH_SIZE : 0;
}

/* MariaDB has no key id 0, and data_keys_get never returns this value. */
bool data_keys_get_fingerprint(const struct data_keys *keys, uint32_t version,
                               uint8_t fingerprint[SERVER_HASH_SIZE])
{
	return derive_key(keys, 0, version, fingerprint);
}
