#include "store/apply/kmip_names.h"
#include "store/sql/search.h"
#include "common/messages/bytes.h"
#include "common/cryptoki/cryptoki3.h"
#include "common/cryptoki/key/kmip_head.h"

/* The check of one object against the others of its slot. */
struct name_check {
	struct directory *directory;
	const Craton__Object *object;
	struct kmip_names names;
	struct request_record *record;

	/* True if the object has the same name as the key that it replaces, or as the key that
	 * replaces it (KMIP ReKey). */
	bool shares_name;

	/* True if the stored version of the object has the name already. */
	bool keeps_name;
};

static uint64_t hash_value(struct bytes value)
{
	return value.size ? search_hash(value) : 0;
}

static struct kmip_names read_names(const struct directory *directory, const Craton__Object *object)
{
	struct attribute_list attributes = object_list(object);
	struct kmip_names names = { .class = CKO_DATA };
	struct kmip_head head;

	if (kmip_head_of_object(&attributes, &head) &&
	    directory->level >= (head.is_extended ? KMIP_EXTENDED_LEVEL : KMIP_LEVEL)) {
		names.name = hash_value(attribute_list_bytes(&attributes, CKA_LABEL));
		names.class = attribute_list_ulong(&attributes, CKA_CLASS, CKO_DATA);
	}

	if (directory->level >= KMIP_EXTENDED_LEVEL) {
		names.owner = hash_value(kmip_owner_of_object(&attributes));
		names.predecessor = hash_value(kmip_predecessor_of_object(&attributes));
		names.imported_id = hash_value(kmip_id_of_object(&attributes));
		names.unique_id = hash_value(attribute_list_bytes(&attributes, CKA_UNIQUE_ID));
	}
	return names;
}

static bool has_identifier(const struct kmip_names *names, uint64_t id)
{
	return id && (id == names->imported_id || id == names->unique_id);
}

/* Returns true if `key` has replaced `old` by a KMIP ReKey, that is, if `key` names the
 * CKA_UNIQUE_ID of `old` as its predecessor. An identifier that `old` got from a KMIP Import is not
 * compared. An import can reuse the identifier of the real predecessor, once that key is
 * destroyed. */
static bool is_successor(const struct kmip_names *key, const struct kmip_names *old)
{
	return key->predecessor && key->predecessor == old->unique_id;
}

/* Returns true if two objects have the same KMIP name and may not share it. A private and a public
 * key may share a name, and so may objects that two different groups of KMIP clients own. An object
 * without an owner is visible to every group, so its name conflicts with the names of all
 * groups. */
static bool has_name_conflict(const struct kmip_names *a, const struct kmip_names *b)
{
	bool has_other_owner = a->owner && b->owner && a->owner != b->owner;
	bool is_pair = (a->class == CKO_PRIVATE_KEY && b->class == CKO_PUBLIC_KEY) ||
	               (a->class == CKO_PUBLIC_KEY && b->class == CKO_PRIVATE_KEY);

	return a->name && a->name == b->name && !has_other_owner && !is_pair;
}

static void compare_names(struct name_check *check, const struct kmip_names *other)
{
	const struct kmip_names *own = &check->names;

	if (has_identifier(other, own->imported_id) || has_identifier(own, other->imported_id))
		check->record->outcome = OUTCOME_ID_TAKEN;
	else if (is_successor(own, other) || is_successor(other, own))
		check->shares_name |= has_name_conflict(own, other);
	else if (has_name_conflict(own, other) && check->record->outcome != OUTCOME_ID_TAKEN)
		check->record->outcome = OUTCOME_NAME_TAKEN;
}

static struct bytes get_label(const Craton__Object *object)
{
	struct attribute_list attributes = object_list(object);
	return attribute_list_bytes(&attributes, CKA_LABEL);
}

static void compare_stored(struct name_check *check, const Craton__Object *other)
{
	if (bytes_equal(bytes_of_field(other->id), bytes_of_field(check->object->id))) {
		check->keeps_name = true;
		return;
	}

	/* Names are compared by their hashes. Two different labels can have the same hash, so clear
	 * the other object's hash unless the labels are really equal. */
	struct kmip_names names = read_names(check->directory, other);
	if (!bytes_equal(get_label(other), get_label(check->object)))
		names.name = 0;

	compare_names(check, &names);
}

/* Compares the checked object with each object of its slot whose attribute `type` has a value with
 * this `hash`. The search index finds those objects. */
static enum err compare_indexed(struct name_check *check, CK_ATTRIBUTE_TYPE type, uint64_t hash)
{
	if (!hash)
		return ERR_OK;

	struct database *writer = &check->directory->writer;
	sqlite3_stmt *statement = DATABASE_BIND(writer, SEARCH_FROM, SQL_INT(check->object->slot),
	                                        SQL_INT(type), SQL_INT(hash), SQL_BLOB(NULL, 0));
	enum err err = ERR_OK;
	while (err == ERR_OK) {
		err = database_step(writer, statement);
		if (err != ERR_OK)
			break;

		Craton__Object *other = column_unpack(statement, 1, &craton__object__descriptor);
		if (other)
			compare_stored(check, other);
		else
			err = ERR_NO_MEMORY;
		craton__object__free_unpacked(other, NULL);
	}

	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err kmip_names_check_new(struct directory *directory, const Craton__Object *object,
                              bool is_undelete, struct kmip_names *names, size_t count,
                              struct request_record *record)
{
	struct name_check check = { .directory = directory,
		                    .object = object,
		                    .names = read_names(directory, object),
		                    .record = record };

	names[count] = check.names;
	for (size_t i = 0; i < count; i++)
		compare_names(&check, &names[i]);

	enum err err = compare_indexed(&check, CKA_LABEL, check.names.name);
	if (err == ERR_OK)
		err = compare_indexed(&check, CKA_CRATON_KMIP_ID, check.names.imported_id);
	if (err == ERR_OK)
		err = compare_indexed(&check, CKA_UNIQUE_ID, check.names.imported_id);
	if (err == ERR_OK)
		err = compare_indexed(&check, CKA_CRATON_KMIP_ID, check.names.unique_id);

	if (is_undelete && check.shares_name && record->outcome != OUTCOME_ID_TAKEN)
		record->outcome = OUTCOME_NAME_TAKEN;
	return err;
}

enum err kmip_names_check_changed(struct directory *directory, const Craton__Object *object,
                                  struct request_record *record)
{
	struct name_check check = { .directory = directory,
		                    .object = object,
		                    .names = read_names(directory, object),
		                    .record = record };

	enum err err = compare_indexed(&check, CKA_LABEL, check.names.name);
	if (check.shares_name && !check.keeps_name)
		record->outcome = OUTCOME_NAME_TAKEN;
	return err;
}
