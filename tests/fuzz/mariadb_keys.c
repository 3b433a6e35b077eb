/* The text inside the MariaDB plugin's key file, and the receipt. */
#include "tools/mariadb/locked.h"
#include "tools/mariadb/receipt.h"
#include "tests/fuzz/fuzz.h"
#include "tools/mariadb/pin_text.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

void server_hash(const void *data, size_t size, uint8_t hash[SERVER_HASH_SIZE])
{
	assert(size >= SERVER_HASH_SIZE);
	memcpy(hash, data, SERVER_HASH_SIZE);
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
	struct data_keys *extended = data_keys_add_derived(keys, 1, &keys->master, &failure);
	assert(extended ? data_keys_include(extended, keys) && !data_keys_include(keys, extended)
	                : size > DATA_KEYS_SIZE_MAX - 512);
	locked_free(extended);
	locked_free(keys);
}

static void try_receipt(const char *text, size_t size)
{
	static const char known[] =
		"craton-mariadb-keys-1 aes_ctr\nversion 1 "
		"0000000000000000000000000000000000000000000000000000000000000000 01\n";
	struct data_keys *keys = data_keys_parse(known, sizeof known - 1, &(struct failure){ 0 });
	assert(keys);
	bool fits = receipt_fit(text, size, &keys);
	assert(fits ? size > 2 * SERVER_HASH_SIZE : keys->latest_version == 1);
	locked_free(keys);
}

static void find_pin(const uint8_t *data, size_t size)
{
	struct scan pin;
	char *buffer = malloc(PIN_TEXT_CAPACITY(size));
	if (buffer && size && pin_text_find(memcpy(buffer, data, size), size, &pin))
		assert(pin.next >= buffer && pin.end <= buffer + PIN_TEXT_CAPACITY(size));
	free(buffer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	find_pin(data, size);

	try_keys((const char *)data, size);
	try_receipt((const char *)data, size);
	return 0;
}
