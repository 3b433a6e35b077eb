/* The MariaDB plugin's key file, the text inside it, and the receipt. */
#include "integrations/mariadb/locked.h"
#include "integrations/mariadb/receipt.h"
#include "tests/fuzz/fuzz.h"
#include <assert.h>
#include <string.h>

void server_hash(const void *data, size_t size, uint8_t hash[SERVER_HASH_SIZE])
{
	assert(size >= SERVER_HASH_SIZE);
	memcpy(hash, data, SERVER_HASH_SIZE);
}

static void try_envelope(const char *text, size_t size)
{
	static struct envelope first, second;
	static char line[ENVELOPE_LINE_SIZE_MAX];
	if (!envelope_parse(text, size, &first))
		return;
	bool is_parsed = envelope_parse(line, envelope_format(&first, line), &second);
	assert(is_parsed && master_id_equal(&first.master, &second.master) && memcmp(first.iv, second.iv, sizeof first.iv) == 0);
	assert(first.size == second.size && memcmp(first.ciphertext, second.ciphertext, first.size) == 0);
}

static void try_keys(const char *text, size_t size)
{
	struct failure failure;
	uint8_t key[DATA_KEY_SIZE_MAX];
	struct data_keys *keys = data_keys_parse(text, size, &failure);
	if (!keys)
		return;
	size_t key_size = data_keys_get(keys, 1, keys->latest_version, key);
	assert(key_size >= 16 && key_size <= sizeof key);
	struct data_keys *extended = data_keys_add_version(keys, &keys->master, &failure);
	assert(extended ? data_keys_include(extended, keys) && !data_keys_include(keys, extended) : size > ENVELOPE_CLEAR_SIZE_MAX - 256);
	locked_free(extended);
	locked_free(keys);
}

static void try_receipt(const char *text, size_t size)
{
	static const char known[] = "craton-mariadb-keys-1 aes_ctr\nversion 1 0000000000000000000000000000000000000000000000000000000000000000 01\n";
	static struct data_keys *keys;
	if (!keys)
		keys = data_keys_parse(known, sizeof known - 1, &(struct failure){ 0 });
	assert(keys && (!receipt_fits(text, size, keys) || size > 2 * SERVER_HASH_SIZE));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	try_envelope((const char *)data, size);
	try_keys((const char *)data, size);
	try_receipt((const char *)data, size);
	return 0;
}
