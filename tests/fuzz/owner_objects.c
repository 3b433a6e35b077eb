/* The attributes and results that an owner's token gives, from the search to the objects for the
 * directory. The input is the sequence of the token's replies. */
#include "tests/fuzz/fuzz.h"
#include "node/message.h"
#include "node/resident/attachment.h"
#include "store/object/resident.h"
#include <assert.h>
#include <stdlib.h>

static struct cursor input;
static CK_OBJECT_HANDLE last_handle;

static uint64_t get_generation(struct key_source *source)
{
	(void)source;
	return 1;
}

static CK_RV describe_token(struct key_source *source, uint64_t generation,
                            struct source_description *out)
{
	(void)source, (void)generation, (void)out;
	return CKR_OK;
}

static CK_RV find_objects(struct key_source *source, uint64_t generation,
                          const struct attribute_list *match, CK_OBJECT_HANDLE **out, size_t *count)
{
	(void)source, (void)generation, (void)match;
	*count = cursor_u8(&input) % 20;
	*out = calloc(*count + 1, sizeof **out);
	for (size_t i = 0; i < *count; i++)
		(*out)[i] = ++last_handle;
	return CKR_OK;
}

/* A reply is a packed Attributes. As in a real source, each value has the size of its type. */
static CK_RV read_attributes(struct key_source *source, struct source_object object,
                             const CK_ATTRIBUTE_TYPE *types, size_t count,
                             struct attribute_list *out)
{
	(void)source, (void)object;
	size_t size;
	const uint8_t *packed = cursor_block(&input, &size);
	Craton__Attributes *reply = size ? canonical_template(packed, size) : NULL;
	struct attribute_list all = { NULL, 0 };
	if (reply)
		(void)attribute_list_copy(&all, reply->list, reply->n_list);

	for (size_t i = 0; i < count; i++) {
		const Craton__Attribute *attribute = attribute_list_get(&all, types[i]);
		if (attribute)
			(void)attribute_list_set(out, types[i], attribute->value.data,
			                         attribute->value.len);
	}

	attribute_list_finish(&all);
	craton__attributes__free_unpacked(reply, NULL);
	return CKR_OK;
}

static CK_RV use_key(struct key_source *source, struct source_object key,
                     const struct source_operation *operation, struct buf *out)
{
	(void)source, (void)key, (void)operation;
	size_t size;
	const uint8_t *result = cursor_block(&input, &size);
	if (size)
		buf_add(out, result, size);
	return CKR_OK;
}

static void attach_key(struct source_key *key)
{
	static const uint8_t test_input[PROOF_SEED_SIZE];
	static const struct slot_record slot = { .slot = 1, .serial = "0123456789abcdef" };
	Craton__ResidentRecord *record = message_create(&craton__resident_record__descriptor);
	Craton__AttachedKey *attached = message_create(&craton__attached_key__descriptor);

	if (source_key_identify(key, test_input, record) == CKR_OK &&
	    attachment_build(&slot, key, record, attached) == CKR_OK) {
		struct attribute_list attributes = object_list(attached->key);
		assert(resident_attributes_fit(record, &attributes));
	}

	craton__attached_key__free_unpacked(attached, NULL);
	craton__resident_record__free_unpacked(record, NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct key_source_ops ops = { .get_generation = get_generation,
		                                   .describe = describe_token,
		                                   .find = find_objects,
		                                   .read = read_attributes,
		                                   .operate = use_key };
	struct key_source source = { .ops = &ops };
	struct node_offer section = { .slot = "0123456789abcdef" };
	struct key_offer offer = { .section = &section };
	const struct catalog_search search = {
		.source = &source,
		.generation = 1,
		.offers = &(struct key_offers){ .list = &offer, .count = 1 },
		.previous = &(struct key_catalog){ .count = 0 },
	};

	struct key_catalog *catalog = NULL;
	input = cursor_over(data, size);
	if (key_catalog_search(&search, &catalog) == CKR_OK)
		for (size_t i = 0; i < catalog->count; i++)
			attach_key(catalog->entries[i].key);

	key_catalog_release(catalog);
	return 0;
}
