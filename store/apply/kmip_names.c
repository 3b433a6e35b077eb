#include "store/apply/kmip_names.h"
#include "store/sql/search.h"
#include "common/messages/bytes.h"
#include "common/cryptoki/kmip_head.h"

struct bytes kmip_name_get(const struct directory *directory, const Craton__Object *object)
{
	struct attribute_list attributes = object_list(object);
	bool has_name = directory->level >= KMIP_LEVEL && kmip_head_of_object(&attributes, NULL);
	return has_name ? attribute_list_bytes(&attributes, CKA_LABEL) : (struct bytes){ NULL, 0 };
}

enum err kmip_name_check(struct directory *directory, const Craton__Object *object,
                         struct request_record *record)
{
	struct bytes name = kmip_name_get(directory, object);
	if (!name.size)
		return ERR_OK;

	sqlite3_stmt *statement = DATABASE_BIND(&directory->writer, SEARCH_FROM,
	                                        SQL_INT(object->slot), SQL_INT(CKA_LABEL),
	                                        SQL_INT(search_hash(name)), SQL_BLOB(NULL, 0));
	enum err err = ERR_OK;
	while (err == ERR_OK) {
		err = database_step(&directory->writer, statement);
		if (err != ERR_OK)
			break;

		Craton__Object *other = column_unpack(statement, 1, &craton__object__descriptor);
		if (!other)
			err = ERR_NO_MEMORY;
		else if (bytes_equal(kmip_name_get(directory, other), name) &&
		         !bytes_equal(bytes_of_field(other->id), bytes_of_field(object->id)))
			record->outcome = OUTCOME_NAME_TAKEN;
		craton__object__free_unpacked(other, NULL);
	}

	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}
