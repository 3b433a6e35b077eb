#include "backend/key/resident/owner_objects.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include "common/cryptoki/key/openssl_key.h"
#include "common/messages/bytes.h"
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

/* For up to this many keys, each key's public key and certificates are searched by its id or label.
 * For more keys, all public keys and certificates are read at once, because many tokens scan every
 * object in each search. */
#define NAMED_SEARCHES_MAX 8

#define OBJECT_TYPES CKA_CLASS, CKA_TOKEN, CKA_PRIVATE, CKA_LABEL, CKA_ID
#define KEY_TYPES OBJECT_TYPES, CKA_KEY_TYPE, CKA_DERIVE
#define GUARDED_KEY_TYPES \
	KEY_TYPES, CKA_SIGN, CKA_DECRYPT, CKA_UNWRAP, CKA_LOCAL, CKA_ALWAYS_SENSITIVE, \
		CKA_NEVER_EXTRACTABLE, CKA_START_DATE, CKA_END_DATE, CKA_ALLOWED_MECHANISMS, \
		CKA_UNIQUE_ID
#define PAIR_TYPES CKA_SUBJECT, CKA_MODULUS, CKA_PUBLIC_EXPONENT, CKA_EC_PARAMS

static const CK_ATTRIBUTE_TYPE private_types[] = {
	GUARDED_KEY_TYPES,       PAIR_TYPES,          CKA_SIGN_RECOVER,
	CKA_ALWAYS_AUTHENTICATE, CKA_PUBLIC_KEY_INFO,
};
static const CK_ATTRIBUTE_TYPE secret_types[] = {
	GUARDED_KEY_TYPES, CKA_ENCRYPT, CKA_VERIFY, CKA_WRAP, CKA_VALUE_LEN, CKA_CHECK_VALUE,
};
static const CK_ATTRIBUTE_TYPE public_types[] = {
	KEY_TYPES,  PAIR_TYPES,         CKA_EC_POINT, CKA_ENCRYPT,
	CKA_VERIFY, CKA_VERIFY_RECOVER, CKA_WRAP,     OWNER_LOCK_TYPES,
};
static const CK_ATTRIBUTE_TYPE certificate_types[] = {
	OBJECT_TYPES, CKA_CERTIFICATE_TYPE,     CKA_SUBJECT,
	CKA_ISSUER,   CKA_SERIAL_NUMBER,        CKA_VALUE,
	CKA_TRUSTED,  CKA_CERTIFICATE_CATEGORY, OWNER_LOCK_TYPES,
};

/* The attributes that are read of an object, indexed by its class. */
static const struct class_types {
	const CK_ATTRIBUTE_TYPE *list;
	size_t count;
} class_types[] = {
	[CKO_CERTIFICATE] = { certificate_types, COUNT(certificate_types) },
	[CKO_PUBLIC_KEY] = { public_types, COUNT(public_types) },
	[CKO_PRIVATE_KEY] = { private_types, COUNT(private_types) },
	[CKO_SECRET_KEY] = { secret_types, COUNT(secret_types) },
};

static const CK_OBJECT_CLASS companion_classes[] = { CKO_PUBLIC_KEY, CKO_CERTIFICATE };

static CK_OBJECT_CLASS get_class(const struct attribute_list *attributes)
{
	return attribute_list_ulong(attributes, CKA_CLASS, CKO_DATA);
}

/* ---- Loading */

/* Reads the attributes of `handle`, and appends the object to `objects`. It is no error if the
 * token's owner has destroyed the object since the search; it is then left out. */
static CK_RV read_object(struct owner_objects *objects, CK_OBJECT_CLASS class,
                         CK_OBJECT_HANDLE handle)
{
	struct key_source *source = objects->source;
	const struct class_types *types = &class_types[class];
	struct owner_object object = { .handle = handle };

	CK_RV rv = source->ops->read(source, (struct source_object){ objects->generation, handle },
	                             types->list, types->count, &object.attributes);
	if (rv == CKR_OK && get_class(&object.attributes) == class) {
		if (ARRAY_APPEND(objects->list, objects->count, object))
			return CKR_OK;
		rv = CKR_HOST_MEMORY;
	}

	attribute_list_finish(&object.attributes);
	return answer_classify(rv) == ANSWER_KEY ? CKR_OK : rv;
}

static CK_RV read_new_objects(struct owner_objects *objects, CK_OBJECT_CLASS class,
                              const CK_OBJECT_HANDLE *handles, size_t count)
{
	size_t known_count = objects->count;
	uint64_t *known = calloc(known_count + 1, sizeof *known);
	if (!known)
		return CKR_HOST_MEMORY;

	for (size_t i = 0; i < known_count; i++)
		known[i] = objects->list[i].handle;
	qsort(known, known_count, sizeof *known, array_compare_keys);

	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < count; i++) {
		uint64_t handle = handles[i];
		if (!bsearch(&handle, known, known_count, sizeof *known, array_compare_keys))
			rv = read_object(objects, class, handles[i]);
	}

	free(known);
	return rv;
}

CK_RV owner_objects_load(struct owner_objects *objects, CK_OBJECT_CLASS class,
                         const struct attribute_list *match)
{
	struct key_source *source = objects->source;
	struct attribute_list wanted = { NULL, 0 };
	CK_OBJECT_HANDLE *handles = NULL;
	size_t count = 0;

	CK_RV rv = CKR_HOST_MEMORY;
	if (attribute_list_set_all(&wanted, match) == ERR_OK &&
	    attribute_list_set_ulong(&wanted, CKA_CLASS, class) == ERR_OK &&
	    attribute_list_set_bool(&wanted, CKA_TOKEN, true) == ERR_OK)
		rv = source->ops->find(source, objects->generation, &wanted, &handles, &count);
	if (rv == CKR_OK)
		rv = read_new_objects(objects, class, handles, count);

	attribute_list_finish(&wanted);
	free(handles);
	return rv;
}

static CK_RV load_named(struct owner_objects *objects, CK_OBJECT_CLASS class,
                        CK_ATTRIBUTE_TYPE type, struct bytes value)
{
	struct attribute_list match = { NULL, 0 };
	CK_RV rv = CKR_OK;

	/* Not every token can search for an empty value. In that case the template stays empty, and
	 * all objects of the class are loaded. */
	if (value.size)
		rv = attribute_list_rv(attribute_list_set(&match, type, value.data, value.size));
	if (rv == CKR_OK)
		rv = owner_objects_load(objects, class, &match);

	attribute_list_finish(&match);
	return rv;
}

/* Loads the objects of this `class` that have the CKA_ID of `key`. If that adds none, it loads
 * those with the key's label. */
static CK_RV load_class_for_key(struct owner_objects *objects, CK_OBJECT_CLASS class,
                                const struct attribute_list *key)
{
	struct bytes id = attribute_list_bytes(key, CKA_ID);
	struct bytes label = attribute_list_bytes(key, CKA_LABEL);
	size_t before = objects->count;

	CK_RV rv = id.size ? load_named(objects, class, CKA_ID, id) : CKR_OK;
	if (rv == CKR_OK && objects->count == before && (label.size || !id.size))
		rv = load_named(objects, class, CKA_LABEL, label);
	return rv;
}

static CK_RV load_class(struct owner_objects *objects, CK_OBJECT_CLASS class,
                        const struct owner_objects *keys)
{
	if (keys->count > NAMED_SEARCHES_MAX)
		return owner_objects_load(objects, class, &(struct attribute_list){ NULL, 0 });

	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < keys->count; i++)
		if (get_class(&keys->list[i].attributes) == CKO_PRIVATE_KEY)
			rv = load_class_for_key(objects, class, &keys->list[i].attributes);
	return rv;
}

/* Returns the name of a certificate's issuer. It is empty if the certificate is self-signed. */
static struct bytes get_issuer(const struct attribute_list *object)
{
	struct bytes issuer = attribute_list_bytes(object, CKA_ISSUER);
	if (bytes_equal(issuer, attribute_list_bytes(object, CKA_SUBJECT)))
		issuer.size = 0;
	return issuer;
}

/* Loads the certificates of the issuers of all listed certificates. They are appended to the list
 * that the loop goes through, so each chain is followed to its root. */
static CK_RV load_issuers(struct owner_objects *objects)
{
	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < objects->count; i++) {
		struct bytes issuer = get_issuer(&objects->list[i].attributes);
		if (issuer.size)
			rv = load_named(objects, CKO_CERTIFICATE, CKA_SUBJECT, issuer);
	}
	return rv;
}

/* ---- The index that finds objects by id, label or subject */

struct owner_link {
	/* A hash of the object's class and of one of its CKA_ID, CKA_LABEL and CKA_SUBJECT. */
	uint64_t name;

	/* A hash of all attributes of the object. It is the second sort key, so that objects with
	 * the same `name` get the same order however the token lists them. */
	uint8_t contents[SHA256_SIZE];

	const struct attribute_list *attributes;
};

static uint64_t hash_name(CK_OBJECT_CLASS class, CK_ATTRIBUTE_TYPE type, struct bytes value)
{
	const struct bytes parts[] = { { &class, sizeof class }, { &type, sizeof type }, value };
	uint8_t digest[SHA256_SIZE];
	sha256(parts, COUNT(parts), digest);
	return canonical_get(digest);
}

static int compare_links(const void *first, const void *second)
{
	const struct owner_link *left = first, *right = second;
	if (left->name != right->name)
		return array_compare_keys(left, right);
	return memcmp(left->contents, right->contents, SHA256_SIZE);
}

static CK_RV build_index(struct owner_objects *objects)
{
	static const CK_ATTRIBUTE_TYPE names[] = { CKA_ID, CKA_LABEL, CKA_SUBJECT };

	objects->links = calloc(objects->count * COUNT(names) + 1, sizeof *objects->links);
	if (!objects->links)
		return CKR_HOST_MEMORY;

	for (size_t i = 0; i < objects->count; i++) {
		struct owner_link link = { .attributes = &objects->list[i].attributes };
		owner_object_hash(link.attributes, link.contents);

		for (size_t n = 0; n < COUNT(names); n++) {
			struct bytes value = attribute_list_bytes(link.attributes, names[n]);
			link.name = hash_name(get_class(link.attributes), names[n], value);
			objects->links[objects->link_count++] = link;
		}
	}

	qsort(objects->links, objects->link_count, sizeof *objects->links, compare_links);
	return CKR_OK;
}

CK_RV owner_objects_load_companions(struct owner_objects *objects, const struct owner_objects *keys)
{
	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < COUNT(companion_classes); i++)
		rv = load_class(objects, companion_classes[i], keys);

	if (rv == CKR_OK && keys->count <= NAMED_SEARCHES_MAX)
		rv = load_issuers(objects);
	return rv == CKR_OK ? build_index(objects) : rv;
}

void owner_objects_finish(struct owner_objects *objects)
{
	for (size_t i = 0; i < objects->count; i++)
		attribute_list_finish(&objects->list[i].attributes);
	free(objects->list);
	free(objects->links);
}

static bool has_companion(const struct companions *companions, const struct attribute_list *object)
{
	for (size_t i = 0; i < companions->count; i++)
		if (companions->list[i].items == object->items)
			return true;
	return false;
}

static void add_named(const struct owner_objects *objects, uint64_t name, struct companions *out)
{
	const struct owner_link *links = objects->links;
	size_t at = array_find_key(links, objects->link_count, sizeof *links, name);

	for (; at < objects->link_count && links[at].name == name; at++) {
		if (out->count == ATTACH_COPIES_MAX)
			return;
		if (!has_companion(out, links[at].attributes))
			out->list[out->count++] = *links[at].attributes;
	}
}

void owner_objects_find_companions(const struct owner_objects *objects,
                                   const struct attribute_list *key, struct companions *out)
{
	struct bytes id = attribute_list_bytes(key, CKA_ID);
	struct bytes label = attribute_list_bytes(key, CKA_LABEL);

	out->count = out->named_count = 0;
	if (get_class(key) != CKO_PRIVATE_KEY)
		return;

	for (size_t i = 0; i < COUNT(companion_classes); i++) {
		size_t before = out->count;
		if (id.size)
			add_named(objects, hash_name(companion_classes[i], CKA_ID, id), out);
		if (out->count == before && (label.size || !id.size))
			add_named(objects, hash_name(companion_classes[i], CKA_LABEL, label), out);
	}
	out->named_count = out->count;

	for (size_t i = 0; i < out->count; i++) {
		struct bytes issuer = get_issuer(&out->list[i]);
		if (issuer.size)
			add_named(objects, hash_name(CKO_CERTIFICATE, CKA_SUBJECT, issuer), out);
	}
}

/* ---- One object */

EVP_PKEY *owner_object_make_public_key(const struct attribute_list *attributes)
{
	struct bytes info = attribute_list_bytes(attributes, CKA_PUBLIC_KEY_INFO);
	EVP_PKEY *key;
	if (get_class(attributes) == CKO_CERTIFICATE)
		key = openssl_key_from_certificate(attribute_list_bytes(attributes, CKA_VALUE));
	else
		key = openssl_key_from_parts(attributes);
	if (!key && info.size)
		key = openssl_key_from_info(info, true);

	/* Members recognise a key by the hash of its SubjectPublicKeyInfo, so each key must have
	 * only one encoding. An EC key therefore always gets a named curve and an uncompressed
	 * point, whichever object it was read from. */
	if (key && EVP_PKEY_is_a(key, "EC")) {
		EVP_PKEY_set_utf8_string_param(key, OSSL_PKEY_PARAM_EC_ENCODING, "named_curve");
		EVP_PKEY_set_utf8_string_param(key, OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT,
		                               "uncompressed");
	}

	ERR_clear_error();
	return key;
}

void owner_object_hash(const struct attribute_list *attributes, uint8_t digest[SHA256_SIZE])
{
	for (size_t i = 0; i < attributes->count; i++) {
		uint8_t type[CANONICAL_ULONG_SIZE];
		canonical_put(type, attributes->items[i]->type);

		const struct bytes parts[] = {
			{ digest, SHA256_SIZE },
			{ type, sizeof type },
			attribute_bytes(attributes->items[i]),
		};
		sha256(parts, COUNT(parts), digest);
	}
}
