#include "node/resident/attachment.h"
#include "common/base/array.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/openssl_key.h"
#include "node/object/object.h"
#include "node/rules/rules_tables.h"
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <string.h>

/* The size in bytes of the modulus of RSA-16384. */
#define NUMBER_SIZE_MAX 2048

/* The objects for an attached key are checked by the PKCS#11 attribute rules as if the slot's
 * normal user created them. */
static const struct asker user = { .role = CRATON__ROLE__ROLE_USER };

CK_FLAGS attachment_limit_uses(const struct source_key *key)
{
	CK_FLAGS uses = CKF_SIGN | CKF_SIGN_RECOVER | CKF_VERIFY | CKF_ENCRYPT | CKF_DECRYPT;
	if (!source_key_is_in_second_token(key))
		uses |= CKF_DERIVE | CKF_WRAP | CKF_UNWRAP;
	return uses;
}

struct id attachment_derive_id(const struct slot_record *slot, struct bytes identity)
{
	static const char purpose[] = "resident object";
	const struct bytes parts[] = {
		{ purpose, sizeof purpose },
		{ slot->serial, strlen(slot->serial) },
		identity,
	};
	uint8_t digest[SHA256_SIZE];
	struct id id;

	sha256(parts, COUNT(parts), digest);
	id_from_bytes(&id, digest, ID_SIZE);
	return id;
}

/* Returns true if the value only stands for an attribute that the object lacks. Tokens report such
 * an attribute as empty, or as zeros if it is a length or a date. */
static bool is_placeholder(const Craton__Attribute *attribute)
{
	const ProtobufCBinaryData *value = &attribute->value;
	if (attribute->type == CKA_VALUE_LEN)
		return canonical_get(value->data) == 0;
	return !value->len ||
	       (attribute_shape(attribute->type) == SHAPE_DATE && value->data[0] < '1');
}

/* Copies those attributes of a token's object that PKCS#11 defines for its class and type.
 * CKA_UNIQUE_ID and placeholders for missing values are left out. */
static CK_RV copy_attributes(const struct attribute_list *from, struct attribute_list *to)
{
	const struct family *family = family_of_object(from);
	enum err err = ERR_OK;

	for (size_t i = 0; family && err == ERR_OK && i < from->count; i++) {
		const Craton__Attribute *attribute = from->items[i];
		if (family_rule(family, attribute->type) && attribute->type != CKA_UNIQUE_ID &&
		    !is_placeholder(attribute))
			err = attribute_list_set(to, attribute->type, attribute->value.data,
			                         attribute->value.len);
	}
	return attribute_list_rv(err);
}

static CK_RV copy_attribute(const struct attribute_list *from, CK_ATTRIBUTE_TYPE type,
                            struct attribute_list *to)
{
	struct bytes value = attribute_list_bytes(from, type);
	if (!value.size)
		return CKR_OK;
	return attribute_list_rv(attribute_list_set(to, type, value.data, value.size));
}

/* ---- Public keys and certificates */

/* Makes the attributes for the slot's copy of a public key or certificate, by the rules for
 * creating an object. Two attributes are then taken unchanged from the original. One is
 * CKA_TRUSTED: the rules let only the SO set it, but the SO of the original's token has done so.
 * The other is CKA_EC_PARAMS: the rules change its encoding, but an application may compare it with
 * the private key's. */
static CK_RV make_copy_attributes(const struct attribute_list *original, const struct id *id,
                                  struct attribute_list *out)
{
	struct attribute_list wanted = { NULL, 0 };
	CK_RV rv = attribute_list_rv(attribute_list_set(&wanted, CKA_SUBJECT, "", 0));
	if (rv == CKR_OK)
		rv = copy_attributes(original, &wanted);

	attribute_list_remove(&wanted, CKA_TRUSTED);
	if (rv == CKR_OK)
		rv = rules_create(&user, &wanted, id, out);
	attribute_list_finish(&wanted);
	if (rv != CKR_OK)
		return rv;

	if (attribute_list_ulong(out, CKA_CLASS, CKO_DATA) == CKO_CERTIFICATE)
		return copy_attribute(original, CKA_TRUSTED, out);
	rv = key_info_set_learned(out);
	return rv == CKR_OK ? copy_attribute(original, CKA_EC_PARAMS, out) : rv;
}

/* Derives the object id for the copy of a public key or certificate from the original's attributes.
 * CKA_MODIFIABLE, CKA_COPYABLE and CKA_DESTROYABLE are left out, because releases up to 0.5.0 did
 * not read them. Several keys can share one copy, so the id must equal the one that such a release
 * has derived. */
static CK_RV derive_copy_id(const struct slot_record *slot, const struct attribute_list *original,
                            struct id *out)
{
	static const CK_ATTRIBUTE_TYPE locks[] = { OWNER_LOCK_TYPES };
	struct attribute_list unlocked = { NULL, 0 };
	uint8_t contents[SHA256_SIZE] = { 0 };

	enum err err = attribute_list_set_all(&unlocked, original);
	for (size_t i = 0; i < COUNT(locks); i++)
		attribute_list_remove(&unlocked, locks[i]);

	owner_object_hash(&unlocked, contents);
	*out = attachment_derive_id(slot, (struct bytes){ contents, sizeof contents });
	attribute_list_finish(&unlocked);
	return attribute_list_rv(err);
}

static CK_RV add_copy(const struct slot_record *slot, const struct attribute_list *original,
                      Craton__ResidentRecord *record, Craton__AttachedKey *out)
{
	struct id id;
	CK_RV rv = derive_copy_id(slot, original, &id);
	if (rv != CKR_OK)
		return rv;

	if (!ARRAY_RESERVE(out->copies, out->n_copies + 1) ||
	    !ARRAY_RESERVE(record->copies, record->n_copies + 1) ||
	    !wire_set_bytes(&record->copies[record->n_copies], id.bytes, ID_SIZE))
		return CKR_HOST_MEMORY;
	record->n_copies++;

	struct attribute_list attributes = { NULL, 0 };
	rv = make_copy_attributes(original, &id, &attributes);
	if (rv != CKR_OK) {
		attribute_list_finish(&attributes);
		return rv;
	}

	Craton__Object *copy = object_create(slot->slot, &id, &attributes);
	if (!copy)
		return CKR_HOST_MEMORY;
	out->copies[out->n_copies++] = copy;
	return CKR_OK;
}

static bool has_public_key(const struct attribute_list *object, const EVP_PKEY *public_key)
{
	EVP_PKEY *stated = owner_object_make_public_key(object);
	bool is_same = stated && EVP_PKEY_eq(stated, public_key) == 1;

	EVP_PKEY_free(stated);
	ERR_clear_error();
	return is_same;
}

static bool is_issuer_of_copy(const struct attribute_list *object, const Craton__AttachedKey *out)
{
	struct bytes subject = attribute_list_bytes(object, CKA_SUBJECT);
	if (attribute_list_ulong(object, CKA_CLASS, CKO_DATA) != CKO_CERTIFICATE || !subject.size)
		return false;

	for (size_t i = 0; i < out->n_copies; i++) {
		struct attribute_list copy = object_list(out->copies[i]);
		if (bytes_equal(subject, attribute_list_bytes(&copy, CKA_ISSUER)) &&
		    !bytes_equal(subject, attribute_list_bytes(&copy, CKA_SUBJECT)))
			return true;
	}
	return false;
}

/* Copies into `out` the token's public keys and certificates that belong to `key`, with their
 * certificate chains. The first round copies the objects that contain the public key which a test
 * of `key` has confirmed. Each further round adds the issuers of the certificates that are copied
 * so far. */
static CK_RV add_copies(const struct slot_record *slot, const struct source_key *key,
                        Craton__ResidentRecord *record, Craton__AttachedKey *out)
{
	const struct companions *companions = &source_key_get_found(key)->companions;
	const EVP_PKEY *public_key = source_key_get_public_key(key);
	bool is_copied[ATTACH_COPIES_MAX] = { false };
	CK_RV rv = CKR_OK;

	for (size_t round = 0; round < companions->count; round++) {
		for (size_t i = 0; rv == CKR_OK && i < companions->count; i++) {
			const struct attribute_list *object = &companions->list[i];
			if (is_copied[i])
				continue;

			if (round == 0)
				is_copied[i] = has_public_key(object, public_key);
			else
				is_copied[i] = is_issuer_of_copy(object, out);
			if (is_copied[i])
				rv = add_copy(slot, object, record, out);
		}
	}
	return rv;
}

static enum err copy_locks(const struct attribute_list *from, struct attribute_list *to)
{
	static const CK_ATTRIBUTE_TYPE locks[] = { OWNER_LOCK_TYPES };
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < COUNT(locks); i++)
		if (!attribute_list_bool(from, locks[i], true))
			err = attribute_list_set_bool(to, locks[i], false);
	return err;
}

/* Sets *is_found if the slot already has another object that equals `copy`, the copy of a public
 * key or certificate. An object with the same object id does not count: it is this very copy,
 * shared with another resident key. If `copy` has CKA_MODIFIABLE, CKA_COPYABLE or CKA_DESTROYABLE
 * false, the object must have that too. An object without this protection may have been created by
 * any client. */
static enum err find_duplicate(struct directory *directory, const Craton__Object *copy,
                               bool *is_found)
{
	static const CK_ATTRIBUTE_TYPE compared[] = {
		CKA_CLASS,     CKA_PRIVATE,       CKA_LABEL,  CKA_ID,      CKA_SUBJECT,
		CKA_ISSUER,    CKA_SERIAL_NUMBER, CKA_VALUE,  CKA_MODULUS, CKA_PUBLIC_EXPONENT,
		CKA_EC_PARAMS, CKA_EC_POINT,      CKA_VERIFY, CKA_ENCRYPT, CKA_WRAP,
	};
	struct attribute_list attributes = object_list(copy);
	struct attribute_list wanted = { NULL, 0 };
	enum err err = copy_locks(&attributes, &wanted);

	for (size_t i = 0; err == ERR_OK && i < COUNT(compared); i++) {
		const Craton__Attribute *attribute = attribute_list_get(&attributes, compared[i]);
		if (attribute)
			err = attribute_list_set(&wanted, compared[i], attribute->value.data,
			                         attribute->value.len);
	}

	Craton__FindReply found;
	if (err == ERR_OK)
		err = directory_find_in_order(directory, copy->slot, &wanted, true, 0, 1, &found);
	attribute_list_finish(&wanted);
	if (err != ERR_OK)
		return err;

	*is_found = found.n_list &&
	            !bytes_equal(bytes_of_field(found.list[0]->id), bytes_of_field(copy->id));
	directory_find_release(&found);
	return ERR_OK;
}

enum err attachment_drop_duplicates(struct directory *directory, Craton__AttachedKey *attached)
{
	enum err err = ERR_OK;
	size_t kept = 0;

	for (size_t i = 0; i < attached->n_copies; i++) {
		bool is_duplicate = false;
		if (err == ERR_OK)
			err = find_duplicate(directory, attached->copies[i], &is_duplicate);

		if (is_duplicate)
			object_destroy(attached->copies[i]);
		else
			attached->copies[kept++] = attached->copies[i];
	}

	attached->n_copies = kept;
	return err;
}

/* ---- The key */

/* Gives every attribute of the key its default. It uses the rules for an unwrapped key, because
 * they do that without requiring the key's secret parts. */
static CK_RV make_defaults(const struct attribute_list *original, const struct id *id,
                           struct attribute_list *out)
{
	const struct attribute_list no_key = { NULL, 0 };
	struct attribute_list wanted = { NULL, 0 };

	CK_RV rv = copy_attribute(original, CKA_CLASS, &wanted);
	if (rv == CKR_OK)
		rv = copy_attribute(original, CKA_KEY_TYPE, &wanted);
	if (rv == CKR_OK)
		rv = rules_unwrap(&user, &no_key, &wanted, id, out);

	attribute_list_finish(&wanted);
	return rv;
}

static CK_RV set_guards(struct attribute_list *out)
{
	static const struct {
		CK_ATTRIBUTE_TYPE type;
		bool value;
	} guards[] = {
		{ CKA_TOKEN, true },        { CKA_PRIVATE, true },   { CKA_SENSITIVE, true },
		{ CKA_EXTRACTABLE, false }, { CKA_COPYABLE, false }, { CKA_DESTROYABLE, false },
	};

	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < COUNT(guards); i++)
		err = attribute_list_set_bool(out, guards[i].type, guards[i].value);
	return attribute_list_rv(err);
}

static CK_RV set_uses(const struct source_key *key, Craton__ResidentRecord *record,
                      struct attribute_list *out)
{
	const struct attribute_list *original = &source_key_get_found(key)->attributes;
	enum err err = ERR_OK;

	for (size_t i = 0; err == ERR_OK && i < KEY_USE_FLAG_COUNT; i++) {
		const struct key_use_flag *flag = &key_use_flags[i];
		bool is_allowed = (attachment_limit_uses(key) & flag->use) &&
		                  attribute_list_bool(original, flag->type, false);

		if (is_allowed)
			record->uses |= flag->use;
		if (attribute_list_get(out, flag->type))
			err = attribute_list_set_bool(out, flag->type, is_allowed);
	}
	return attribute_list_rv(err);
}

static CK_RV set_number(const EVP_PKEY *key, const char *name, CK_ATTRIBUTE_TYPE type,
                        struct attribute_list *out)
{
	uint8_t number[NUMBER_SIZE_MAX];
	size_t size;
	if (!openssl_key_copy_number(key, name, number, sizeof number, &size))
		return CKR_KEY_SIZE_RANGE;
	return attribute_list_rv(attribute_list_set(out, type, number, size));
}

/* Sets CKA_PUBLIC_KEY_INFO, and for RSA also the modulus and the public exponent. The values come
 * from the public key that a test of the private key has confirmed, and replace any that the
 * token's attributes state. */
static CK_RV set_public_values(const EVP_PKEY *public_key, const Craton__ResidentRecord *record,
                               struct attribute_list *out)
{
	const ProtobufCBinaryData *info = &record->public_key;
	enum err err = attribute_list_set(out, CKA_PUBLIC_KEY_INFO, info->data, info->len);
	if (err != ERR_OK || attribute_list_ulong(out, CKA_KEY_TYPE, KEY_TYPE_NONE) != CKK_RSA)
		return attribute_list_rv(err);

	CK_RV rv = set_number(public_key, OSSL_PKEY_PARAM_RSA_N, CKA_MODULUS, out);
	if (rv == CKR_OK)
		rv = set_number(public_key, OSSL_PKEY_PARAM_RSA_E, CKA_PUBLIC_EXPONENT, out);
	return rv;
}

/* Takes over the key's attributes from its token. A key that has passed its test with an AES
 * mechanism gets the type CKK_AES, even if its token calls it a generic secret. Libraries and nodes
 * of all releases then let it encrypt. */
static CK_RV take_attributes(const struct source_key *key, const struct id *id,
                             const Craton__ResidentRecord *record, struct attribute_list *out)
{
	struct attribute_list original = { NULL, 0 };
	enum err err = attribute_list_set_all(&original, &source_key_get_found(key)->attributes);
	if (err == ERR_OK && proof_test_is_aes((enum key_test)record->test))
		err = attribute_list_set_ulong(&original, CKA_KEY_TYPE, CKK_AES);

	CK_RV rv = attribute_list_rv(err);
	if (rv == CKR_OK)
		rv = make_defaults(&original, id, out);
	if (rv == CKR_OK)
		rv = copy_attributes(&original, out);

	attribute_list_finish(&original);
	return rv;
}

static CK_RV make_key_attributes(const struct source_key *key, const struct id *id,
                                 Craton__ResidentRecord *record, struct attribute_list *out)
{
	const EVP_PKEY *public_key = source_key_get_public_key(key);

	CK_RV rv = take_attributes(key, id, record, out);
	if (rv == CKR_OK)
		rv = set_guards(out);
	if (rv == CKR_OK)
		rv = set_uses(key, record, out);
	if (rv == CKR_OK && public_key)
		rv = set_public_values(public_key, record, out);
	return rv;
}

static bool set_names(const struct slot_record *slot, const struct attribute_list *original,
                      Craton__ResidentRecord *record)
{
	struct bytes label = attribute_list_bytes(original, CKA_LABEL);
	struct bytes id = attribute_list_bytes(original, CKA_ID);

	record->slot_serial = strdup(slot->serial);
	return record->slot_serial && wire_set_bytes(&record->label, label.data, label.size) &&
	       wire_set_bytes(&record->key_id, id.data, id.size);
}

CK_RV attachment_build(const struct slot_record *slot, const struct source_key *key,
                       Craton__ResidentRecord *record, Craton__AttachedKey *out)
{
	if (!set_names(slot, &source_key_get_found(key)->attributes, record))
		return CKR_HOST_MEMORY;

	struct id id = attachment_derive_id(slot, bytes_of_field(record->identity));
	struct attribute_list attributes = { NULL, 0 };
	CK_RV rv = make_key_attributes(key, &id, record, &attributes);
	if (rv != CKR_OK) {
		attribute_list_finish(&attributes);
		return rv;
	}

	out->key = object_create(slot->slot, &id, &attributes);
	return out->key ? add_copies(slot, key, record, out) : CKR_HOST_MEMORY;
}
