/* Reads particular settings of the directory, and decodes their values (store/setting_types.h). Any
 * thread may call these functions. */
#include "store/level.h"
#include "store/parts.h"
#include <string.h>

enum err directory_guesses(struct directory *directory, uint32_t slot, Craton__Role role,
                           struct guesses *out)
{
	struct buf packed;
	buf_init(&packed, SETTING_SIZE_MAX);
	enum err err = directory_setting(directory, guesses_name(slot, role).text, &packed);
	if (err == ERR_OK || err == ERR_NOT_FOUND)
		err = guesses_unpack(&(struct bytes){ packed.data, packed.size }, out);
	buf_finish(&packed);
	return err;
}

enum err directory_find_setting(struct directory *directory, const char *name)
{
	struct buf value;
	buf_init(&value, SETTING_SIZE_MAX);
	enum err err = directory_setting(directory, name, &value);
	buf_finish(&value);
	return err;
}

enum err directory_read_founding_level(struct directory *directory, uint32_t *level)
{
	struct buf value;
	buf_init(&value, SETTING_SIZE_MAX);
	*level = LEVEL_FIRST;

	enum err err = directory_setting(directory, SETTING_FOUNDED, &value);
	if (err == ERR_OK)
		level_parse(&(struct bytes){ value.data, value.size }, level);

	buf_finish(&value);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

bool directory_cluster_id(struct directory *directory, struct id *out)
{
	struct buf value;
	buf_init(&value, ID_SIZE);
	bool is_known = directory_setting(directory, SETTING_CLUSTER, &value) == ERR_OK &&
	                id_from_bytes(out, value.data, value.size);
	buf_finish(&value);
	return is_known;
}

struct record_visit {
	const struct setting_type *type;
	record_visitor *visitor;
	void *context;
};

/* Unpacks a setting's value, and passes the message to the visitor. A node has packed the value, so
 * unpacking can fail only for lack of memory. */
static enum err visit_record(void *context, const char *name, const struct bytes *value)
{
	const struct record_visit *visit = context;
	if (!value->size || !setting_is_of_type(name, visit->type->name))
		return ERR_OK;

	void *message = protobuf_c_message_unpack(visit->type->message, NULL, value->size,
	                                          value->data);
	return message ? visit->visitor(visit->context, name + strlen(visit->type->name), message)
	               : ERR_NO_MEMORY;
}

enum err directory_records(struct directory *directory, const char *type_name,
                           record_visitor *visit, void *context)
{
	return directory_settings(
		directory, type_name, visit_record,
		&(struct record_visit){ setting_type_find(type_name), visit, context });
}

static enum err add_to_digest(void *context, const char *name, const struct bytes *value)
{
	uint8_t *digest = context;
	sha256((struct bytes[]){ { digest, SHA256_SIZE }, { name, strlen(name) }, *value }, 3,
	       digest);
	return ERR_OK;
}

enum err directory_settings_digest(struct directory *directory, const char *const *prefixes,
                                   size_t count, uint8_t out[SHA256_SIZE])
{
	uint64_t versions[] = { atomic_load(&directory->open_members), directory_level(directory) };
	enum err err = ERR_OK;
	sha256(&(struct bytes){ versions, sizeof versions }, 1, out);
	for (size_t i = 0; err == ERR_OK && i < count; i++)
		err = directory_settings(directory, prefixes[i], add_to_digest, out);
	return err;
}
