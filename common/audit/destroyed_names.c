#include "common/audit/destroyed_names.h"
#include "common/audit/claim.h"
#include "common/base/array.h"
#include "common/base/crypto/digest.h"
#include "common/cryptoki/key/kmip_head.h"
#include "common/naming/naming.h"
#include <stdlib.h>
#include <string.h>

/* ---- Hashes */

/* `text` is escaped, so its NUL separates it from `id`. */
static struct destroyed_name hash_parts(const char *kind, const char *text, struct bytes id)
{
	const struct bytes parts[] = { { kind, strlen(kind) + 1 }, { text, strlen(text) + 1 }, id };
	uint8_t digest[SHA256_SIZE];
	struct destroyed_name name;

	sha256(parts, COUNT(parts), digest);
	memcpy(name.hash, digest, sizeof name.hash);
	return name;
}

/* Escaping and shortening change nothing in a label and an id that come from a record. */
static struct destroyed_name hash_label(struct bytes label, struct bytes id, bool counts_id)
{
	char text[AUDIT_NAME_SIZE] = "";
	struct key_id bounded = { .size = 0 };
	_Static_assert(sizeof bounded.bytes == AUDIT_KEY_ID_SIZE_MAX, "an id of a record must fit");

	if (label.size)
		audit_escape_text(text, sizeof text, label.data, label.size);
	if (id.size)
		bounded.size = audit_bound_key_id(bounded.bytes, id.data, id.size);

	text[version_label_measure_name(text, strlen(text), &bounded)] = '\0';
	if (!counts_id)
		return hash_parts("kept key", text, (struct bytes){ "", 0 });
	return hash_parts("object", text, (struct bytes){ bounded.bytes, bounded.size });
}

static struct destroyed_name hash_label_and_id(struct bytes label, struct bytes id)
{
	return hash_label(label, id, true);
}

/* `word` is the identifier as audit_detail_add_kmip_id writes it. */
static struct destroyed_name hash_kmip_word(const char *word)
{
	return hash_parts("kmip", word, (struct bytes){ "", 0 });
}

static struct destroyed_name hash_kmip_id(struct bytes id)
{
	struct audit_detail word;
	audit_detail_begin(&word);
	audit_detail_add_kmip_id(&word, "object.destroy", id);
	return hash_kmip_word(word.text);
}

static void write_name(struct buf *out, struct destroyed_name name)
{
	buf_add(out, name.hash, sizeof name.hash);
}

/* A public object does not count, because any client may have given it the label. */
static bool is_users_key(const struct attribute_list *object)
{
	uint64_t class = attribute_list_ulong(object, CKA_CLASS, CKO_DATA);
	return (class == CKO_SECRET_KEY || class == CKO_PRIVATE_KEY) &&
	       attribute_list_bool(object, CKA_PRIVATE, false) &&
	       !kmip_head_of_object(object, nullptr);
}

void destroyed_names_write_object(const struct attribute_list *object, struct buf *out)
{
	struct bytes label = attribute_list_bytes(object, CKA_LABEL);
	struct bytes id = attribute_list_bytes(object, CKA_ID);
	write_name(out, hash_label_and_id(label, id));

	struct bytes kmip_id = kmip_id_of_object(object);
	if (kmip_id.size)
		write_name(out, hash_kmip_id(kmip_id));
	else if (is_users_key(object))
		write_name(out, hash_label(label, id, false));
}

void destroyed_names_write_record(const Craton__AuditRecord *record, struct buf *out)
{
	if (strcmp(record->outcome, AUDIT_OUTCOME_OK) != 0)
		return;

	write_name(out,
	           hash_label_and_id((struct bytes){ record->label, strlen(record->label) },
	                             (struct bytes){ record->key_id.data, record->key_id.len }));

	const char *word = audit_record_find_kmip_id(record);
	if (word)
		write_name(out, hash_kmip_word(word));
}

/* ---- The set */

void destroyed_names_add(void *context, const unsigned char *hash)
{
	struct destroyed_names *names = context;
	struct destroyed_name name;
	memcpy(name.hash, hash, sizeof name.hash);

	names->is_sorted = false;
	if (!ARRAY_APPEND(names->list, names->count, name))
		names->is_incomplete = true;
}

static int compare_names(const void *first, const void *second)
{
	return memcmp(first, second, sizeof(struct destroyed_name));
}

static bool search_name(struct destroyed_names *names, struct destroyed_name name)
{
	if (!names->count)
		return false;

	if (!names->is_sorted)
		qsort(names->list, names->count, sizeof *names->list, compare_names);
	names->is_sorted = true;
	return bsearch(&name, names->list, names->count, sizeof *names->list, compare_names);
}

bool destroyed_names_have_object(struct destroyed_names *names, const struct attribute_list *object)
{
	struct bytes label = attribute_list_bytes(object, CKA_LABEL);
	struct bytes id = attribute_list_bytes(object, CKA_ID);
	return (label.size || id.size) && search_name(names, hash_label_and_id(label, id));
}

bool destroyed_names_have_kmip_id(struct destroyed_names *names, const char *id)
{
	return search_name(names, hash_kmip_id((struct bytes){ id, strlen(id) }));
}

bool destroyed_names_have_kept_key(struct destroyed_names *names, const char *label)
{
	struct bytes text = { label, strlen(label) };
	return search_name(names, hash_label(text, (struct bytes){ "", 0 }, false));
}
