#include "backend/key/trial.h"
#include "backend/key/physical.h"
#include "common/base/id.h"
#include "common/messages/bytes.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/key_types.h"
#include "common/cryptoki/key/openssl_key.h"
#include <assert.h>
#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

static struct trial_key keys[TRIAL_KEYS_MAX];
static size_t key_count;

static void add_examples(const struct key_type *type)
{
	for (size_t i = 0; i < KEY_EXAMPLES_MAX && type->examples[i].name; i++) {
		const struct key_example *example = &type->examples[i];
		assert(key_count < TRIAL_KEYS_MAX && example->curve.size <= sizeof keys->curve);
		struct trial_key *key = &keys[key_count++];
		*key = (struct trial_key){ example->name,       type->generation,
			                   type->type,          key_type_is_pair(type),
			                   example->size,       { 0 },
			                   example->curve.size, example->parameter_set };
		if (example->curve.size)
			memcpy(key->curve, example->curve.data, example->curve.size);
	}
}

static void list_examples(void)
{
	size_t count;
	const struct key_type *types = key_types_all(&count);
	for (size_t i = 0; i < count; i++)
		add_examples(&types[i]);
}

const struct trial_key *trial_keys(size_t *count)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	pthread_once(&once, list_examples);
	*count = key_count;
	return keys;
}

/* Creates an object with this class and key type, and a random id. The caller frees `*out`, even
 * after an error. */
static enum err create_object(CK_OBJECT_CLASS class, CK_KEY_TYPE type, Craton__Object **out)
{
	struct id id = id_random();
	Craton__Object *object = *out = calloc(1, sizeof *object);
	if (!object)
		return ERR_NO_MEMORY;

	craton__object__init(object);
	bool is_set = wire_set_bytes(&object->id, id.bytes, ID_SIZE) &&
	              object_set_number(object, CKA_CLASS, class) == CKR_OK &&
	              object_set_number(object, CKA_KEY_TYPE, type) == CKR_OK;
	return is_set ? ERR_OK : ERR_NO_MEMORY;
}

/* Copies the number `name` of the OpenSSL `group` to the attribute `type`. */
static enum err set_number(struct attribute_list *list, CK_ATTRIBUTE_TYPE type,
                           const EVP_PKEY *group, const char *name)
{
	uint8_t bytes[512];
	size_t size;
	return openssl_key_copy_number(group, name, bytes, sizeof bytes, &size)
	               ? attribute_list_set(list, type, bytes, size)
	               : ERR_IO;
}

/* Returns the parameters of a well-known group: one of RFC 5114 for DSA, and one of RFC 3526 for
 * Diffie-Hellman. */
static EVP_PKEY *group_create(OSSL_LIB_CTX *library, bool dsa, CK_ULONG size)
{
	const char *name = !dsa ? "modp_2048" : size >= 2048 ? "dh_2048_256" : "dh_1024_160";
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(library, dsa ? "DHX" : "DH", NULL);
	EVP_PKEY *group = NULL;
	if (context && EVP_PKEY_paramgen_init(context) == 1 &&
	    EVP_PKEY_CTX_set_group_name(context, name) == 1)
		EVP_PKEY_generate(context, &group);

	EVP_PKEY_CTX_free(context);
	return group;
}

/* Adds the domain parameters of a well-known DSA or Diffie-Hellman group to `list`. They are
 * constants of OpenSSL's default provider. They are read in a new library context, because that has
 * the default provider even if the host's policy is FIPS. No cryptography is done in that
 * context. */
static enum err fill_group(struct attribute_list *list, bool dsa, CK_ULONG size)
{
	OSSL_LIB_CTX *library = OSSL_LIB_CTX_new();
	EVP_PKEY *group = library ? group_create(library, dsa, size) : NULL;
	enum err err = group ? set_number(list, CKA_PRIME, group, OSSL_PKEY_PARAM_FFC_P) : ERR_IO;
	if (err == ERR_OK && dsa)
		err = set_number(list, CKA_SUBPRIME, group, OSSL_PKEY_PARAM_FFC_Q);
	if (err == ERR_OK)
		err = set_number(list, CKA_BASE, group, OSSL_PKEY_PARAM_FFC_G);

	EVP_PKEY_free(group);
	OSSL_LIB_CTX_free(library);
	return err;
}

static enum err fill_public(struct attribute_list *list, const struct trial_key *key, CK_ULONG size)
{
	static const CK_BYTE f4[] = { 1, 0, 1 };

	switch (key_type_find(key->key_type)->layout) {
	case KEY_LAYOUT_CURVE:
		return attribute_list_set(list, CKA_EC_PARAMS, key->curve, key->curve_size);
	case KEY_LAYOUT_PARAMETER_SET:
		return attribute_list_set_ulong(list, CKA_PARAMETER_SET, key->parameter_set);
	case KEY_LAYOUT_DSA:
		return fill_group(list, true, size);
	case KEY_LAYOUT_DH:
		return fill_group(list, false, size);
	case KEY_LAYOUT_RSA: {
		enum err err = attribute_list_set_ulong(list, CKA_MODULUS_BITS, size);
		return err == ERR_OK ? attribute_list_set(list, CKA_PUBLIC_EXPONENT, f4, sizeof f4)
		                     : err;
	}
	default:
		return ERR_NOT_FOUND;
	}
}

static enum err fill_guarded(struct attribute_list *list, CK_OBJECT_CLASS class, CK_ULONG size)
{
	enum err err = attribute_list_set_bool(list, CKA_SENSITIVE, true);
	if (err == ERR_OK)
		err = attribute_list_set_bool(list, CKA_EXTRACTABLE, false);
	if (err == ERR_OK && class == CKO_SECRET_KEY && size)
		err = attribute_list_set_ulong(list, CKA_VALUE_LEN, size);
	return err;
}

static enum err create_filled(const struct trial_key *key, CK_OBJECT_CLASS class, CK_ULONG size,
                              CK_FLAGS uses, Craton__Object **out)
{
	enum err err = create_object(class, key->key_type, out);
	if (err != ERR_OK)
		return err;

	struct attribute_list list = object_list(*out);
	for (size_t i = 0; err == ERR_OK && i < KEY_USE_FLAG_COUNT; i++)
		if (uses & key_use_flags[i].use)
			err = attribute_list_set_bool(&list, key_use_flags[i].type, true);

	if (err == ERR_OK)
		err = class == CKO_PUBLIC_KEY ? fill_public(&list, key, size)
		                              : fill_guarded(&list, class, size);

	object_take_list(*out, &list);
	return err;
}

enum err trial_objects(const struct trial_key *key, CK_ULONG size, CK_FLAGS uses,
                       Craton__Object **object, Craton__Object **public_object)
{
	*public_object = NULL;
	enum err err = create_filled(key, key->is_pair ? CKO_PRIVATE_KEY : CKO_SECRET_KEY, size,
	                             uses, object);
	if (err == ERR_OK && key->is_pair)
		err = create_filled(key, CKO_PUBLIC_KEY, size, uses, public_object);
	return err;
}

enum err trial_parameters(CK_KEY_TYPE key_type, CK_ULONG bits, Craton__Object **out)
{
	enum err err = create_object(CKO_DOMAIN_PARAMETERS, key_type, out);
	return err == ERR_OK && object_set_number(*out, CKA_PRIME_BITS, bits) != CKR_OK
	               ? ERR_NO_MEMORY
	               : err;
}

bool trial_make_extractable(Craton__Object *object, bool is_sensitive)
{
	return object_set_flag(object, CKA_EXTRACTABLE, true) == CKR_OK &&
	       object_set_flag(object, CKA_SENSITIVE, is_sensitive) == CKR_OK;
}
