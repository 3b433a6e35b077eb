#include "node/object/secret_read.h"
#include "backend/key/check/opening.h"
#include "backend/key/physical.h"
#include "backend/key/use/operate.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include "common/cryptoki/der.h"
#include "common/cryptoki/key/kmip_head.h"
#include "node/object/object.h"
#include <string.h>

/* The size of a buffer that can hold the DER-encoded RSAPrivateKey of a 16384-bit key. */
#define RSA_DER_SIZE_MAX 10240

static bool is_of_other_group(const struct context *context, const struct attribute_list *object)
{
	const Craton__KmipClaim *claim = context->request->kmip_claim;
	if (!claim || !*claim->group)
		return false;

	struct bytes group = { claim->group, strlen(claim->group) };
	struct bytes owner = kmip_owner_of_object(object);
	return owner.size && !bytes_equal(owner, group);
}

/* Reads the value of a KMIP secret key through the key cache, because some KMIP clients fetch their
 * key for each use. Returns false for other objects, and after any error. The caller then unseals
 * the value without the cache. If the error lasts, it recurs there and is handled there. */
static bool read_cached_value(struct context *context, const Craton__Object *object,
                              struct buf *out)
{
	struct key_cache *cache = context->node->key_cache;
	struct attribute_list view = object_list(object);
	struct id id;
	if (object_class(object) != CKO_SECRET_KEY || !kmip_head_of_object(&view, NULL) ||
	    !id_from_bytes(&id, object->id.data, object->id.len))
		return false;

	struct loaded_key *key = key_cache_borrow(cache, &id);
	if (!key) {
		uint64_t version, epoch = key_cache_epoch(cache);
		Craton__Object *stored = NULL;
		if (directory_object(context->node->directory, object->slot, &id, &stored,
		                     &version) != ERR_OK ||
		    key_cache_load(cache, epoch, stored, &key) != CKR_OK)
			return false;
	}

	bool is_read = key->object->slot == object->slot &&
	               operate_read_value(context->node->token, key, out) == CKR_OK;
	key_cache_return(cache, key);
	return is_read;
}

/* Finds out whether a stored object that could not be read is damaged, and records that. */
static void examine_unread(struct node *node, const Craton__Object *object)
{
	struct damaged_key key = { .slot = object->slot };
	uint64_t version, epoch = key_cache_epoch(node->key_cache);
	Craton__Object *stored = NULL;
	if (!id_from_bytes(&key.id, object->id.data, object->id.len) ||
	    directory_object(node->directory, key.slot, &key.id, &stored, &version) != ERR_OK)
		return;

	CK_RV rv;
	if (opening_verify(node->domain, stored, &rv) == SEAL_DAMAGED)
		key_cache_note_opening(node->key_cache, epoch, key, true);
	object_destroy(stored);
}

static CK_RV read_sealed_value(struct context *context, const Craton__Object *object,
                               CK_ATTRIBUTE_TYPE type, struct buf *out)
{
	struct attribute_list view = object_list(object);
	if (is_of_other_group(context, &view))
		return CKR_ATTRIBUTE_SENSITIVE;

	if (type == CKA_VALUE && read_cached_value(context, object, out))
		return CKR_OK;

	CK_RV rv = unseal_value(context->node->domain, object, type, out);
	bool is_about_attribute = rv == CKR_ATTRIBUTE_SENSITIVE || rv == CKR_ATTRIBUTE_TYPE_INVALID;
	if (answer_is_refusal(rv) && !is_about_attribute && object_is_stored(object))
		examine_unread(context->node, object);
	return rv;
}

CK_RV secret_read_value(struct context *context, const Craton__Object *object,
                        CK_ATTRIBUTE_TYPE type, struct buf *out)
{
	CK_RV rv = read_sealed_value(context, object, type, out);

	/* Note the read for the audit trail, unless the attribute is sensitive or does not exist.
	 * Any other error fails the whole request, which the trail then shows as a failed read. */
	if (rv != CKR_ATTRIBUTE_SENSITIVE && rv != CKR_ATTRIBUTE_TYPE_INVALID)
		context->client->usage.has_read_secret = true;
	return rv;
}

/* ---- Digests */

static CK_RV read_permitted_value(struct context *context, const Craton__Object *object,
                                  CK_ATTRIBUTE_TYPE type, struct buf *out)
{
	struct attribute_list view = object_list(object);
	const Craton__Attribute *stored = NULL;
	CK_RV rv = rights_read(context->client->rights, &view, type, &stored);
	if (rv != CKR_OK)
		return rv;

	if (stored)
		buf_add(out, stored->value.data, stored->value.len);
	else
		rv = read_sealed_value(context, object, type, out);
	return out->failed ? CKR_HOST_MEMORY : rv;
}

static CK_RV hash_value(struct context *context, const Craton__Object *object,
                        uint8_t digest[SHA256_SIZE])
{
	struct buf value;
	buf_init(&value, ATTRIBUTE_SIZE_MAX);

	CK_RV rv = read_permitted_value(context, object, CKA_VALUE, &value);
	if (rv == CKR_OK)
		sha256(&(struct bytes){ value.data, value.size }, 1, digest);

	buf_finish(&value);
	return rv;
}

/* Writes an RSAPrivateKey (RFC 8017, A.1.2), from its last field to its first. */
static CK_RV prepend_rsa_key(struct context *context, const Craton__Object *key,
                             struct der_writer *writer)
{
	static const CK_ATTRIBUTE_TYPE parts[] = {
		CKA_COEFFICIENT, CKA_EXPONENT_2,       CKA_EXPONENT_1,      CKA_PRIME_2,
		CKA_PRIME_1,     CKA_PRIVATE_EXPONENT, CKA_PUBLIC_EXPONENT, CKA_MODULUS,
	};
	size_t end = writer->at;

	for (size_t i = 0; i < COUNT(parts); i++) {
		struct buf part;
		buf_init(&part, ATTRIBUTE_SIZE_MAX);
		CK_RV rv = read_permitted_value(context, key, parts[i], &part);
		if (rv == CKR_OK)
			der_prepend_integer(writer, part.data, part.size);
		buf_finish(&part);
		if (rv != CKR_OK)
			return rv;
	}

	uint8_t version = 0;
	der_prepend_value(writer, DER_INTEGER, (struct bytes){ &version, 1 });
	der_prepend_header(writer, DER_SEQUENCE, end);
	return writer->has_failed ? CKR_ATTRIBUTE_TYPE_INVALID : CKR_OK;
}

static CK_RV hash_rsa_key(struct context *context, const Craton__Object *key,
                          uint8_t digest[SHA256_SIZE])
{
	struct secret *space = secret_create(NULL, RSA_DER_SIZE_MAX);
	if (!space)
		return CKR_HOST_MEMORY;

	struct der_writer writer = { .data = space->data, .at = space->size };
	CK_RV rv = prepend_rsa_key(context, key, &writer);
	if (rv == CKR_OK) {
		struct bytes encoded = der_get_written(&writer, space->size);
		sha256(&encoded, 1, digest);
	}

	secret_destroy(space);
	return rv;
}

CK_RV secret_read_digest(struct context *context, const Craton__Object *object, struct buf *out)
{
	uint8_t digest[SHA256_SIZE];
	CK_RV rv;
	if (object_class(object) == CKO_PRIVATE_KEY)
		rv = hash_rsa_key(context, object, digest);
	else
		rv = hash_value(context, object, digest);

	if (rv == CKR_ATTRIBUTE_SENSITIVE || rv == CKR_ATTRIBUTE_TYPE_INVALID)
		return CKR_OK;
	if (rv != CKR_OK)
		return rv;

	context->client->usage.has_read_digest = true;
	buf_add(out, digest, sizeof digest);
	return CKR_OK;
}
