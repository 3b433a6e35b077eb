/* Curves, points and numbers of a key, as an application gives them. What is accepted has one form
 * from then on, also where it is searched for. */
#include "tests/fuzz/fuzz.h"
#include "common/base/buf.h"
#include "common/cryptoki/attribute/attribute_form.h"
#include "common/cryptoki/attribute/attribute_match.h"
#include <assert.h>
#include <string.h>

static void set(struct attribute_list *key, CK_ATTRIBUTE_TYPE type, struct cursor *input)
{
	size_t size = cursor_u8(input);
	size = size < input->size ? size : input->size;
	const uint8_t *value = cursor_bytes(input, size);
	if (size)
		(void)attribute_list_set(key, type, value, size);
}

static void read_form(void *context, struct bytes form)
{
	sha256(&form, 1, context);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const CK_KEY_TYPE types[] = { CKK_EC,  CKK_EC_EDWARDS, CKK_EC_MONTGOMERY,
		                             CKK_DSA, CKK_RSA,        CKK_AES };
	struct cursor input = cursor_over(data, size);
	struct attribute_list key = { NULL, 0 }, again;
	(void)attribute_list_set_ulong(&key, CKA_KEY_TYPE, types[cursor_u8(&input) % 6]);
	set(&key, CKA_EC_PARAMS, &input);
	set(&key, CKA_EC_POINT, &input);
	set(&key, CKA_VALUE, &input);
	set(&key, CKA_MODULUS, &input);
	struct attribute_list given = { NULL, 0 };
	struct match_cache cache = { .next = 0 };
	uint8_t digest[SHA256_SIZE];
	(void)attribute_list_copy(&given, key.items, key.count);
	for (size_t i = 0; i < key.count; i++)
		attribute_visit_forms(&key, key.items[i]->type, read_form, digest);
	curve_explicit_order_size((struct bytes){ data, size });
	if (attributes_set_forms(&key, &key) == CKR_OK &&
	    attribute_list_copy(&again, key.items, key.count) == ERR_OK) {
		attributes_match(&key, &given, &cache);
		assert(attributes_set_forms(&again, &again) == CKR_OK && again.count == key.count);
		for (size_t i = 0; i < key.count; i++)
			assert(again.items[i]->value.len == key.items[i]->value.len &&
			       (!key.items[i]->value.len ||
			        memcmp(again.items[i]->value.data, key.items[i]->value.data,
			               key.items[i]->value.len) == 0));
		attribute_list_finish(&again);
	}
	attribute_list_finish(&key);
	attribute_list_finish(&given);
	return 0;
}
