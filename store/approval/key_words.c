/* Describes the resident keys in a request for approval to attach them. The text identifies each
 * key by a hash (ResidentRecord.identity), and its label only helps the reader. So a long label can
 * be shortened, as in the audit trail. */
#include "common/base/text/format.h"
#include "store/approval/approval_private.h"
#include "store/object/resident_private.h"
#include <stdlib.h>
#include <string.h>

/* The greatest size of one key's description. Quoting can double the size of its label. */
#define KEY_WORDS_MAX (2 * AUDIT_WORD_SIZE + 2 * RESIDENT_IDENTITY_SIZE + 32)

_Static_assert(KEY_WORDS_MAX < 2 * ACT_WORDS_MAX / ATTACH_KEYS_MAX,
               "act_describe has room for all keys");

struct key_words {
	char label[AUDIT_WORD_SIZE];
	uint8_t identity[RESIDENT_IDENTITY_SIZE];
};

static enum err read_key_words(const Craton__Object *key, struct key_words *out)
{
	Craton__ResidentRecord *record;
	enum err err = resident_read_record(key, &record);
	if (err != ERR_OK)
		return err;

	memcpy(out->identity, record->identity.data, sizeof out->identity);
	craton__resident_record__free_unpacked(record, NULL);

	struct attribute_list attributes = object_list(key);
	struct bytes label = attribute_list_bytes(&attributes, CKA_LABEL);
	audit_escape_text(out->label, sizeof out->label, label.data, label.size);
	return ERR_OK;
}

static int compare_key_words(const void *first, const void *second)
{
	const struct key_words *left = first, *right = second;
	int order = strcmp(left->label, right->label);
	return order ? order : memcmp(left->identity, right->identity, sizeof left->identity);
}

enum err act_describe_keys(const Craton__KeysAttached *change, struct buf *text)
{
	struct key_words keys[ATTACH_KEYS_MAX];
	for (size_t i = 0; i < change->n_keys; i++) {
		enum err err = read_key_words(change->keys[i]->key, &keys[i]);
		if (err != ERR_OK)
			return err;
	}

	qsort(keys, change->n_keys, sizeof *keys, compare_key_words);
	for (size_t i = 0; i < change->n_keys; i++) {
		buf_add_format(text, "%s", i ? ", " : ": ");
		act_add_quoted(text, keys[i].label);
		buf_add_format(text, " with the identity %s",
		               hex_format(keys[i].identity, RESIDENT_IDENTITY_SIZE).text);
	}
	return ERR_OK;
}
