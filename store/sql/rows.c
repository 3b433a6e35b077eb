#include "store/sql/rows.h"
#include "common/base/array.h"
#include <endian.h>
#include <string.h>

void row_key_derive(struct row_key *key, const struct secret *secret)
{
	uint8_t bytes[SHA256_SIZE];
	hkdf_sha256(secret->data, secret->size, NULL, 0, "craton directory rows", bytes,
	            sizeof bytes);
	key->hmac = hmac_create(bytes, sizeof bytes);
	secret_wipe(bytes, sizeof bytes);
}

void row_key_copy(struct row_key *copy, const struct row_key *key)
{
	copy->hmac = hmac_copy(key->hmac);
}

void row_key_finish(struct row_key *key)
{
	hmac_destroy(key->hmac);
	key->hmac = NULL;
}

void hash_add(struct hash *sum, const struct hash *row)
{
	unsigned carry = 0;
	for (size_t i = SHA256_SIZE; i-- > 0;) {
		carry += (unsigned)sum->bytes[i] + row->bytes[i];
		sum->bytes[i] = (uint8_t)carry;
		carry >>= 8;
	}
}

void hash_subtract(struct hash *sum, const struct hash *row)
{
	int borrow = 0;
	for (size_t i = SHA256_SIZE; i-- > 0;) {
		int difference = (int)sum->bytes[i] - row->bytes[i] - borrow;
		borrow = difference < 0;
		sum->bytes[i] = (uint8_t)difference;
	}
}

/* ---- The hashes of rows. Each hash covers a letter for the row's table, and then the row's
 * fields. Every field except the last has a fixed size, or its size is hashed before it. So two
 * different rows never give the same input to the HMAC. */

void object_row_hash(const struct row_key *key, const struct object_row *row, struct hash *out)
{
	uint32_t slot = htobe32(row->slot);
	uint8_t is_private = row->is_private;
	uint64_t version = htobe64(row->version);

	const struct bytes parts[] = {
		{ "o", 1 },         { &slot, sizeof slot },       { row->id.bytes, ID_SIZE },
		{ &is_private, 1 }, { &version, sizeof version }, row->body,
	};
	hmac_make(key->hmac, parts, COUNT(parts), out->bytes);
}

void slot_row_hash(const struct row_key *key, uint32_t slot, const struct bytes *body,
                   struct hash *out)
{
	uint32_t fixed = htobe32(slot);
	const struct bytes parts[] = { { "s", 1 }, { &fixed, sizeof fixed }, *body };
	hmac_make(key->hmac, parts, COUNT(parts), out->bytes);
}

void setting_row_hash(const struct row_key *key, const char *name, const struct bytes *value,
                      struct hash *out)
{
	uint32_t name_size = htobe32((uint32_t)strlen(name));
	const struct bytes parts[] = {
		{ "n", 1 }, { &name_size, sizeof name_size }, { name, strlen(name) }, *value
	};
	hmac_make(key->hmac, parts, COUNT(parts), out->bytes);
}

void numbered_row_hash(const struct row_key *key, char table, uint64_t number,
                       const struct bytes *body, struct hash *out)
{
	uint64_t fixed = htobe64(number);
	const struct bytes parts[] = { { &table, 1 }, { &fixed, sizeof fixed }, *body };
	hmac_make(key->hmac, parts, COUNT(parts), out->bytes);
}

void request_row_hash(const struct row_key *key, const struct request_row *row, struct hash *out)
{
	const struct request_record *record = &row->record;
	struct bytes objects = { record->objects, record->object_count * ID_SIZE };
	const uint64_t wide[] = { htobe64(record->index), htobe64((uint64_t)row->time_ms) };
	const uint32_t narrow[] = { htobe32(record->slot), htobe32((uint32_t)record->outcome),
		                    htobe32((uint32_t)objects.size) };

	const struct bytes parts[] = { { "r", 1 },
		                       { row->id.bytes, ID_SIZE },
		                       { wide, sizeof wide },
		                       { narrow, sizeof narrow },
		                       objects,
		                       row->carried };
	hmac_make(key->hmac, parts, COUNT(parts), out->bytes);
}

void state_row_seal(const struct row_key *key, const struct state_row *row, struct hash *out)
{
	const uint64_t fixed[] = { htobe64(row->applied), htobe64((uint64_t)row->time_ms),
		                   htobe64(row->objects), htobe64(row->requests) };
	const struct bytes parts[] = { { "t", 1 },
		                       { fixed, sizeof fixed },
		                       { row->digest.bytes, SHA256_SIZE } };
	hmac_make(key->hmac, parts, COUNT(parts), out->bytes);
}
