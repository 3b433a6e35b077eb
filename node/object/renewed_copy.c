#include "node/object/renewed_copy.h"
#include "backend/key/resident/owner_objects.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/openssl_key.h"
#include "node/object/object.h"
#include <openssl/err.h>
#include <openssl/evp.h>

/* The maximum number of objects that one search examines. */
#define CANDIDATES_MAX 256

/* A certificate with CKA_DESTROYABLE false, and the public key that it certifies. */
struct locked_certificate {
	const Craton__Object *object;
	EVP_PKEY *public_key;
};

typedef bool candidate_test(const struct locked_certificate *locked, const Craton__Object *other);

static bool lists_as_copy(const struct locked_certificate *locked, const Craton__Object *key)
{
	Craton__ResidentRecord *record = resident_record_unpack(key);
	bool is_listed = false;

	for (size_t i = 0; record && i < record->n_copies; i++)
		is_listed |= bytes_equal(bytes_of_field(record->copies[i]),
		                         bytes_of_field(locked->object->id));

	craton__resident_record__free_unpacked(record, NULL);
	return is_listed;
}

static bool is_successor(const struct locked_certificate *locked, const Craton__Object *other)
{
	struct attribute_list old = object_list(locked->object), new = object_list(other);
	if (bytes_equal(attribute_list_bytes(&old, CKA_VALUE),
	                attribute_list_bytes(&new, CKA_VALUE)))
		return false;

	EVP_PKEY *public_key = owner_object_make_public_key(&new);
	bool has_same_key = public_key && EVP_PKEY_eq(public_key, locked->public_key) == 1;
	EVP_PKEY_free(public_key);
	return has_same_key;
}

/* Searches the slot for an object of `class` whose attribute `type` has `value`, and that passes
 * `test`. Returns ERR_NOT_FOUND if there is none. */
static enum err find_candidate(struct directory *directory, const struct locked_certificate *locked,
                               CK_OBJECT_CLASS class, CK_ATTRIBUTE_TYPE type, struct bytes value,
                               candidate_test *test)
{
	uint32_t slot = locked->object->slot;
	struct attribute_list wanted = { NULL, 0 };
	Craton__FindReply found;

	enum err err = attribute_list_set_ulong(&wanted, CKA_CLASS, class);
	if (err == ERR_OK)
		err = attribute_list_set(&wanted, type, value.data, value.size);
	if (err == ERR_OK)
		err = directory_find(directory, slot, &wanted, true, CANDIDATES_MAX, &found);
	attribute_list_finish(&wanted);
	if (err != ERR_OK)
		return err;

	err = ERR_NOT_FOUND;
	for (size_t i = 0; err == ERR_NOT_FOUND && i < found.n_list; i++) {
		Craton__Object *other = NULL;
		uint64_t version;
		struct id id;
		id_from_bytes(&id, found.list[i]->id.data, found.list[i]->id.len);

		err = directory_object(directory, slot, &id, &other, &version);
		if (err == ERR_OK && !test(locked, other))
			err = ERR_NOT_FOUND;
		object_destroy(other);
	}

	directory_find_release(&found);
	return err;
}

static enum err find_key_and_successor(struct directory *directory,
                                       const struct locked_certificate *locked)
{
	struct attribute_list attributes = object_list(locked->object);
	const Craton__Attribute *name = key_find_link(&attributes);
	struct buf info;
	buf_init(&info, KEY_SOURCE_VALUE_SIZE_MAX);

	enum err err = ERR_NOT_FOUND;
	if (name && openssl_key_write_info(locked->public_key, &info) && !info.failed)
		err = find_candidate(directory, locked, CKO_PRIVATE_KEY, CKA_PUBLIC_KEY_INFO,
		                     bytes_of_buf(&info), lists_as_copy);
	if (err == ERR_OK)
		err = find_candidate(directory, locked, CKO_CERTIFICATE, name->type,
		                     attribute_bytes(name), is_successor);

	buf_finish(&info);
	return err;
}

CK_RV renewed_copy_check_destruction(struct context *context, const Craton__Object *object)
{
	struct attribute_list attributes = object_list(object);
	if (context->asker.role != CRATON__ROLE__ROLE_USER ||
	    attribute_list_ulong(&attributes, CKA_CLASS, CKO_DATA) != CKO_CERTIFICATE ||
	    attribute_list_bool(&attributes, CKA_TRUSTED, false))
		return CKR_ACTION_PROHIBITED;

	struct locked_certificate locked = { object, owner_object_make_public_key(&attributes) };
	enum err err = find_key_and_successor(context->node->directory, &locked);
	EVP_PKEY_free(locked.public_key);
	ERR_clear_error();

	if (err == ERR_NOT_FOUND)
		return CKR_ACTION_PROHIBITED;
	return context_fail_err(context, err, "looking for a renewed certificate");
}
