#include "backend/key/held.h"
#include "backend/domain/domain_private.h"
#include "backend/key/format/expansion.h"
#include "backend/key/format/key_info.h"
#include "backend/key/make/learn.h"
#include "backend/key/seal_private.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include "common/messages/bytes.h"
#include "common/cryptoki/key/curve.h"
#include "common/cryptoki/key/parameter_set.h"
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <string.h>
#include <strings.h>

#define POINT_SIZE_MAX 57

static const struct held_row {
	enum held kind;

	/* The algorithm's name in the configuration. For a curve it is also OpenSSL's name. */
	const char *name;

	/* For a curve: its object identifier (RFC 8410), and the size in bytes of both the private
	 * and the public value. The size is 0 for a post-quantum algorithm. */
	uint8_t oid[5];
	size_t size;

	/* For a post-quantum algorithm: its key type. One row covers all parameter sets of that
	 * type. */
	CK_KEY_TYPE set_type;
} rows[] = {
	{ HELD_ED25519, "Ed25519", .oid = { 0x06, 0x03, 0x2b, 0x65, 0x70 }, .size = 32 },
	{ HELD_ED448, "Ed448", .oid = { 0x06, 0x03, 0x2b, 0x65, 0x71 }, .size = 57 },
	{ HELD_X25519, "X25519", .oid = { 0x06, 0x03, 0x2b, 0x65, 0x6e }, .size = 32 },
	{ HELD_X448, "X448", .oid = { 0x06, 0x03, 0x2b, 0x65, 0x6f }, .size = 56 },
	{ HELD_ML_DSA, "ML-DSA", .set_type = CKK_ML_DSA },
	{ HELD_ML_KEM, "ML-KEM", .set_type = CKK_ML_KEM },
	{ HELD_SLH_DSA, "SLH-DSA", .set_type = CKK_SLH_DSA },
};

unsigned held_named(const char *name)
{
	const struct parameter_set *set = parameter_set_find_name(name);
	for (size_t i = 0; i < COUNT(rows); i++) {
		if (set && set->key_type == rows[i].set_type)
			return rows[i].kind;
		if (!set && strcasecmp(rows[i].name, name) == 0)
			return rows[i].kind;
	}
	return 0;
}

const char *held_name(unsigned kind)
{
	for (size_t i = 0; i < COUNT(rows); i++)
		if (rows[i].kind == kind)
			return rows[i].name;
	return NULL;
}

unsigned held_find_lacking(unsigned kinds)
{
	unsigned lacking = 0;
	ERR_set_mark();
	for (size_t i = 0; i < COUNT(rows); i++) {
		if (!(kinds & rows[i].kind) || rows[i].size)
			continue;

		EVP_KEYMGMT *algorithm = EVP_KEYMGMT_fetch(
			digest_context(), parameter_set_find(rows[i].set_type, 1)->name, NULL);
		if (!algorithm)
			lacking |= rows[i].kind;
		EVP_KEYMGMT_free(algorithm);
	}
	ERR_pop_to_mark();
	return lacking;
}

static const struct held_row *curve_of(const Craton__Object *object)
{
	CK_OBJECT_CLASS class = object_class(object);
	CK_KEY_TYPE type = object_key_type(object);
	const Craton__Attribute *parameters = object_get(object, CKA_EC_PARAMS);
	if (class != CKO_PRIVATE_KEY && class != CKO_PUBLIC_KEY)
		return NULL;
	if ((type != CKK_EC_EDWARDS && type != CKK_EC_MONTGOMERY) || !parameters)
		return NULL;

	for (size_t i = 0; i < COUNT(rows); i++)
		if (rows[i].size && bytes_equal(curve_named(attribute_bytes(parameters)),
		                                (struct bytes){ rows[i].oid, sizeof rows[i].oid }))
			return &rows[i];
	return NULL;
}

static const struct parameter_set *find_set(const Craton__Object *object)
{
	struct attribute_list list = object_list(object);
	CK_OBJECT_CLASS class = object_class(object);
	if (class != CKO_PRIVATE_KEY && class != CKO_PUBLIC_KEY)
		return NULL;
	return parameter_set_of(&list);
}

unsigned held_kind(const Craton__Object *object)
{
	const struct held_row *curve = curve_of(object);
	const struct parameter_set *set = find_set(object);
	if (curve)
		return curve->kind;
	return set ? held_named(set->name) : 0;
}

/* ---- Post-quantum keys. The node seals the seed if the key has one, and otherwise CKA_VALUE. The
 * size of the sealed value later shows which of the two it is. */

/* generate_seed and generate_value fill in the value to seal and the public key's CKA_VALUE. They
 * return CKR_FUNCTION_NOT_SUPPORTED if OpenSSL lacks the algorithm. */
static CK_RV generate_seed(const struct parameter_set *set, struct secret *seed,
                           uint8_t *public_value)
{
	struct secret *value = NULL;
	if (RAND_priv_bytes_ex(digest_context(), seed->data, seed->size, 0) != 1)
		return CKR_DEVICE_ERROR;

	CK_RV rv = expansion_compute_private(set, view_secret(seed), &value);
	if (rv == CKR_OK)
		rv = expansion_compute_public(set, view_secret(value), public_value);
	secret_destroy(value);
	return rv;
}

static CK_RV generate_value(const struct parameter_set *set, struct secret *value,
                            uint8_t *public_value)
{
	size_t size = value->size, public_size = set->public_size;

	ERR_set_mark();
	EVP_PKEY *key = EVP_PKEY_Q_keygen(digest_context(), NULL, set->name);
	bool is_made = key && EVP_PKEY_get_raw_private_key(key, value->data, &size) == 1 &&
	               EVP_PKEY_get_raw_public_key(key, public_value, &public_size) == 1;
	EVP_PKEY_free(key);
	ERR_pop_to_mark();

	if (!is_made || size != value->size || public_size != set->public_size)
		return CKR_FUNCTION_NOT_SUPPORTED;
	return CKR_OK;
}

/* ---- Generating and importing */

/* Generates a private value on an Edwards or Montgomery curve, and computes its public value. On
 * these curves any random string of the right length is a private value. OpenSSL makes a copy of
 * the private value, which it wipes but does not lock in memory. OpenSSL's secure heap would lock
 * the copy, but the node does not enable it. The token's PKCS#11 module would share that heap, and
 * allocations fail when it is full. */
static CK_RV make_values(const struct held_row *curve, struct secret *private,
                         uint8_t public[POINT_SIZE_MAX])
{
	size_t size = curve->size;
	if (RAND_priv_bytes_ex(digest_context(), private->data, private->size, 0) != 1)
		return CKR_DEVICE_ERROR;

	EVP_PKEY *key = EVP_PKEY_new_raw_private_key_ex(digest_context(), curve->name, NULL,
	                                                private->data, private->size);
	bool done = key && EVP_PKEY_get_raw_public_key(key, public, &size) == 1 &&
	            size == curve->size;
	EVP_PKEY_free(key);

	/* OpenSSL fails here if the host's cryptographic policy forbids the curve. */
	return done ? CKR_OK : CKR_CURVE_NOT_SUPPORTED;
}

/* Sets the attributes which tell applications that this key was not generated in a token. */
static CK_RV mark(Craton__Object *object, bool private)
{
	CK_RV rv = object_set_flag(object, CKA_LOCAL, false);
	if (rv == CKR_OK)
		rv = object_set_number(object, CKA_KEY_GEN_MECHANISM, CK_UNAVAILABLE_INFORMATION);
	if (rv == CKR_OK && private)
		rv = object_set_flag(object, CKA_ALWAYS_SENSITIVE, false);
	if (rv == CKR_OK && private)
		rv = object_set_flag(object, CKA_NEVER_EXTRACTABLE, false);
	return rv;
}

static CK_RV describe(CK_ATTRIBUTE_TYPE type, struct bytes public, Craton__Object *public_object,
                      Craton__Object *private_object)
{
	if (object_set_value(public_object, type, public) != CKR_OK)
		return CKR_HOST_MEMORY;
	if (mark(public_object, false) != CKR_OK)
		return CKR_HOST_MEMORY;
	if (mark(private_object, true) != CKR_OK)
		return CKR_HOST_MEMORY;

	struct attribute_list public_list = object_list(public_object);
	CK_RV rv = key_info_set(&public_list);
	object_take_list(public_object, &public_list);
	if (rv != CKR_OK)
		return rv;

	return learn_from_public(public_object, private_object);
}

/* Seals a key on a curve. A stored key is then loaded into the token, because the survey has not
 * tried its type and attributes. usable_check does that for an imported session key. */
static CK_RV seal_on_curve(struct domain *domain, CK_SESSION_HANDLE session, struct bytes value,
                           Craton__Object *object, CK_OBJECT_HANDLE *key)
{
	CK_RV rv = seal_value(domain, session, SEAL_VALUE, &value, object);
	if (rv != CKR_OK || !object_is_stored(object))
		return rv;

	rv = unseal_checked(domain, session, object, key);
	if (rv == CKR_OK || answer_classify(rv) != ANSWER_CALL)
		return rv;
	return CKR_ATTRIBUTE_VALUE_INVALID;
}

/* Seals `value`, a private key that the node has in its memory, into object->sealed. A post-quantum
 * key is sealed like a data object, because its expanded value is longer than the secrets that some
 * tokens unwrap. Such a key is also loaded into the token once, as a test, because the node has not
 * tried every parameter set and key form on this token in advance. If the token refuses the key,
 * the token's return code is returned. */
static CK_RV seal_held(struct domain *domain, struct bytes value, Craton__Object *object)
{
	bool has_set = find_set(object) != NULL;
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key = 0;
	CK_RV rv = token_borrow(domain_token(domain), &session);
	if (rv != CKR_OK)
		return rv;

	if (has_set)
		rv = seal_data(domain, session, &value, object);
	else
		rv = seal_on_curve(domain, session, value, object, &key);
	if (rv == CKR_OK && has_set)
		rv = unseal_checked(domain, session, object, &key);

	seal_session_return(domain, session, rv, &key, 1);
	return rv;
}

static CK_RV generate_on_curve(struct domain *domain, const struct held_row *curve,
                               Craton__Object *public_object, Craton__Object *private_object)
{
	/* CKA_EC_POINT holds the public value as a DER OCTET STRING, so a tag and a length come
	 * first. */
	uint8_t point[2 + POINT_SIZE_MAX] = { 0x04, (uint8_t)curve->size };
	struct secret *private = secret_create(NULL, curve->size);

	CK_RV rv = CKR_HOST_MEMORY;
	if (private)
		rv = make_values(curve, private, point + 2);
	if (rv == CKR_OK)
		rv = describe(CKA_EC_POINT, (struct bytes){ point, 2 + curve->size }, public_object,
		              private_object);
	if (rv == CKR_OK)
		rv = seal_held(domain, view_secret(private), private_object);

	secret_destroy(private);
	return rv;
}

static CK_RV generate_of_set(struct domain *domain, const struct parameter_set *set,
                             Craton__Object *public_object, Craton__Object *private_object)
{
	uint8_t public[PARAMETER_SET_PUBLIC_SIZE_MAX];
	struct secret *private = secret_create(NULL,
	                                       set->seed_size ? set->seed_size : set->private_size);

	CK_RV rv;
	if (!private)
		rv = CKR_HOST_MEMORY;
	else if (set->seed_size)
		rv = generate_seed(set, private, public);
	else
		rv = generate_value(set, private, public);

	if (rv == CKR_OK)
		rv = describe(CKA_VALUE, (struct bytes){ public, set->public_size }, public_object,
		              private_object);
	if (rv == CKR_OK)
		rv = seal_held(domain, view_secret(private), private_object);

	secret_destroy(private);
	return rv;
}

CK_RV held_generate(struct domain *domain, Craton__Object *public_object,
                    Craton__Object *private_object)
{
	const struct held_row *curve = curve_of(public_object);
	const struct parameter_set *set = find_set(public_object);
	if ((!curve && !set) || object_key_type(private_object) != object_key_type(public_object))
		return CKR_TEMPLATE_INCONSISTENT;

	if (curve)
		return generate_on_curve(domain, curve, public_object, private_object);
	return generate_of_set(domain, set, public_object, private_object);
}

static CK_RV import_of_set(struct domain *domain, const struct parameter_set *set,
                           const struct attribute_list *secret, Craton__Object *object)
{
	const Craton__Attribute *seed = NULL;
	if (set->seed_size)
		seed = attribute_list_get(secret, CKA_SEED);
	const Craton__Attribute *part = seed ? seed : attribute_list_get(secret, CKA_VALUE);
	if (!part)
		return CKR_TEMPLATE_INCOMPLETE;
	if (part->value.len != (seed ? set->seed_size : set->private_size))
		return CKR_ATTRIBUTE_VALUE_INVALID;

	CK_RV rv = mark(object, true);
	if (rv != CKR_OK)
		return rv;
	return seal_held(domain, attribute_bytes(part), object);
}

CK_RV held_import(struct domain *domain, const struct attribute_list *secret,
                  Craton__Object *object)
{
	const struct parameter_set *set = find_set(object);
	if (set)
		return import_of_set(domain, set, secret, object);

	const struct held_row *curve = curve_of(object);
	const Craton__Attribute *value = attribute_list_get(secret, CKA_VALUE);
	if (!value)
		return CKR_TEMPLATE_INCOMPLETE;
	if (secret->count != 1)
		return CKR_TEMPLATE_INCONSISTENT;
	if (!curve || value->value.len != curve->size)
		return CKR_ATTRIBUTE_VALUE_INVALID;

	CK_RV rv = mark(object, true);
	if (rv != CKR_OK)
		return rv;
	return seal_held(domain, attribute_bytes(value), object);
}
