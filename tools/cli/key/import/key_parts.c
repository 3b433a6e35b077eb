#include "tools/cli/key/import/key_parts.h"
#include "common/base/array.h"
#include "tools/cli/key/public.h"
#include "common/cryptoki/key/curve.h"
#include "common/cryptoki/der.h"
#include "common/cryptoki/key/key_types.h"
#include "common/cryptoki/key/openssl_key.h"
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/objects.h>
#include <openssl/x509.h>
#include <string.h>

#define NUMBER_SIZE_MAX 2048 /* bytes; a slot's limit of 16384 bits */
#define POINT_SIZE_MAX 256

static bool is_rsa(const EVP_PKEY *key)
{
	return EVP_PKEY_is_a(key, "RSA") || EVP_PKEY_is_a(key, "RSA-PSS");
}

static bool is_edwards(const EVP_PKEY *key)
{
	return EVP_PKEY_is_a(key, "ED25519") || EVP_PKEY_is_a(key, "ED448");
}

static bool is_montgomery(const EVP_PKEY *key)
{
	return EVP_PKEY_is_a(key, "X25519") || EVP_PKEY_is_a(key, "X448");
}

/* NULL if no slot has the key's type. */
static const struct key_type *find_type(const EVP_PKEY *key)
{
	size_t count;
	const struct key_type *types = key_types_all(&count);
	for (size_t i = 0; i < count; i++)
		if (types[i].algorithm && EVP_PKEY_is_a(key, types[i].algorithm))
			return &types[i];
	if (is_rsa(key) || EVP_PKEY_is_a(key, "EC"))
		return key_type_find(is_rsa(key) ? CKK_RSA : CKK_EC);
	return is_edwards(key)      ? key_type_find(CKK_EC_EDWARDS)
	       : is_montgomery(key) ? key_type_find(CKK_EC_MONTGOMERY)
	                            : NULL;
}

/* ---- parts that are no secret */

static bool set_numbers(const EVP_PKEY *key, const struct key_type *type, CK_OBJECT_CLASS class,
                        struct attribute_list *out)
{
	for (const struct key_part *part = type->parts; part < type->parts + KEY_PARTS_MAX;
	     part++) {
		uint8_t digits[NUMBER_SIZE_MAX];
		if (!part->number || key_part_need(part, class) == PART_ABSENT)
			continue;
		size_t size;
		openssl_key_copy_number(key, part->number, digits, sizeof digits, &size);
		if (!size || attribute_list_set(out, part->type, digits, size) != ERR_OK)
			return false;
	}
	return true;
}

/* OpenSSL also names a curve that a file gives by its parameters. */
static int find_curve(const EVP_PKEY *key)
{
	char name[64];
	if (!EVP_PKEY_is_a(key, "EC"))
		return EVP_PKEY_get_base_id(key);
	return EVP_PKEY_get_group_name(key, name, sizeof name, NULL) ? OBJ_txt2nid(name)
	                                                             : NID_undef;
}

static bool set_point(const EVP_PKEY *key, struct bytes params, struct attribute_list *out)
{
	uint8_t raw[POINT_SIZE_MAX];
	size_t size = 0;
	struct buf point;
	buf_init(&point, POINT_SIZE_MAX);
	bool is_set = EVP_PKEY_get_octet_string_param(key, OSSL_PKEY_PARAM_PUB_KEY, raw, sizeof raw,
	                                              &size) &&
	              curve_point_der(params, (struct bytes){ raw, size }, &point) == CKR_OK &&
	              attribute_list_set(out, CKA_EC_POINT, point.data, point.size) == ERR_OK;
	buf_finish(&point);
	return is_set;
}

static bool set_curve(const EVP_PKEY *key, CK_OBJECT_CLASS class, struct attribute_list *out)
{
	unsigned char *oid = NULL;
	int size = i2d_ASN1_OBJECT(OBJ_nid2obj(find_curve(key)), &oid);
	bool is_set = size > 0 &&
	              attribute_list_set(out, CKA_EC_PARAMS, oid, (size_t)size) == ERR_OK &&
	              (class != CKO_PUBLIC_KEY ||
	               set_point(key, (struct bytes){ oid, (size_t)size }, out));
	OPENSSL_free(oid);
	return is_set;
}

static enum err report_damage(const char *source, struct complaint *complaint)
{
	ERR_clear_error();
	return complain(complaint, ERR_CONFIG, "%s: the key is damaged, or has more than %d bits",
	                source, 8 * NUMBER_SIZE_MAX);
}

static enum err describe_key(const EVP_PKEY *key, CK_OBJECT_CLASS class, const char *source,
                             struct attribute_list *out, struct complaint *complaint)
{
	const struct key_type *type = key ? find_type(key) : NULL;
	const char *name = key ? EVP_PKEY_get0_type_name(key) : NULL;
	if (!type)
		return complain(complaint, ERR_CONFIG, "%s: a slot has no keys of this type (%s)",
		                source, name ? name : "unknown");
	if (type->layout == KEY_LAYOUT_CURVE && find_curve(key) == NID_undef)
		return complain(
			complaint, ERR_CONFIG,
			"%s: the key is on a curve without a name, which cannot be imported",
			source);
	bool is_set = attribute_list_set_ulong(out, CKA_CLASS, class) == ERR_OK &&
	              attribute_list_set_ulong(out, CKA_KEY_TYPE, type->type) == ERR_OK &&
	              (type->layout == KEY_LAYOUT_CURVE ? set_curve(key, class, out)
	                                                : set_numbers(key, type, class, out));
	return is_set ? ERR_OK : report_damage(source, complaint);
}

static bool set_parameter_set(const struct parameter_set *set, CK_OBJECT_CLASS class,
                              struct attribute_list *out)
{
	return attribute_list_set_ulong(out, CKA_CLASS, class) == ERR_OK &&
	       attribute_list_set_ulong(out, CKA_KEY_TYPE, set->key_type) == ERR_OK &&
	       attribute_list_set_ulong(out, CKA_PARAMETER_SET, set->value) == ERR_OK;
}

static enum err describe_public_value(const struct public_value *value, struct attribute_list *out,
                                      struct complaint *complaint)
{
	bool is_set = set_parameter_set(value->set, CKO_PUBLIC_KEY, out) &&
	              attribute_list_set(out, CKA_VALUE, value->bytes, value->set->public_size) ==
	                      ERR_OK;
	return is_set ? ERR_OK : complain(complaint, ERR_NO_MEMORY, "out of memory");
}

enum err key_parts_describe_public(const EVP_PKEY *key, const char *source,
                                   struct attribute_list *out, struct complaint *complaint)
{
	struct public_value value;
	return public_value_read_key(key, &value)
	               ? describe_public_value(&value, out, complaint)
	               : describe_key(key, CKO_PUBLIC_KEY, source, out, complaint);
}

enum err key_parts_describe_certificate(const X509 *certificate, const char *source,
                                        struct attribute_list *out, struct complaint *complaint)
{
	struct public_value value;
	if (public_value_read_certificate(certificate, &value))
		return describe_public_value(&value, out, complaint);
	return describe_key(X509_get0_pubkey(certificate), CKO_PUBLIC_KEY, source, out, complaint);
}

enum err key_parts_describe_object(const struct attribute_list *object, const char *source,
                                   struct attribute_list *out, struct complaint *complaint)
{
	struct public_value value;
	if (public_value_read_object(object, &value))
		return describe_public_value(&value, out, complaint);
	EVP_PKEY *key = public_key_decode(object);
	enum err err = describe_key(key, CKO_PUBLIC_KEY, source, out, complaint);
	EVP_PKEY_free(key);
	return err;
}

/* ---- the private key */

static bool add_secret(struct key_secrets *secrets, const EVP_PKEY *key, CK_ATTRIBUTE_TYPE type,
                       const char *name)
{
	uint8_t *value = secrets->memory->data + secrets->count * NUMBER_SIZE_MAX;
	size_t size = 0;
	if (is_edwards(key) || is_montgomery(key))
		EVP_PKEY_get_octet_string_param(key, name, value, NUMBER_SIZE_MAX, &size);
	else
		openssl_key_copy_number(key, name, value, NUMBER_SIZE_MAX, &size);
	secrets->list[secrets->count++] = (CK_ATTRIBUTE){ type, value, size };
	return size > 0;
}

static bool add_secrets(struct key_secrets *secrets, const EVP_PKEY *key)
{
	if (!is_rsa(key))
		return add_secret(secrets, key, CKA_VALUE, OSSL_PKEY_PARAM_PRIV_KEY);
	return add_secret(secrets, key, CKA_PRIVATE_EXPONENT, OSSL_PKEY_PARAM_RSA_D) &&
	       add_secret(secrets, key, CKA_PRIME_1, OSSL_PKEY_PARAM_RSA_FACTOR1) &&
	       add_secret(secrets, key, CKA_PRIME_2, OSSL_PKEY_PARAM_RSA_FACTOR2) &&
	       add_secret(secrets, key, CKA_EXPONENT_1, OSSL_PKEY_PARAM_RSA_EXPONENT1) &&
	       add_secret(secrets, key, CKA_EXPONENT_2, OSSL_PKEY_PARAM_RSA_EXPONENT2) &&
	       add_secret(secrets, key, CKA_COEFFICIENT, OSSL_PKEY_PARAM_RSA_COEFFICIENT1);
}

static bool has_third_prime(const EVP_PKEY *key)
{
	BIGNUM *prime = NULL;
	bool has_prime = is_rsa(key) &&
	                 EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_RSA_FACTOR3, &prime);
	BN_clear_free(prime);
	return has_prime;
}

/* The node checks the numbers of an RSA key, without OpenSSL's slow test for primes. */
static bool has_fitting_parts(EVP_PKEY *key)
{
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(digest_context(), key, NULL);
	bool fits = is_rsa(key) || (context && EVP_PKEY_pairwise_check(context) == 1);
	EVP_PKEY_CTX_free(context);
	return fits;
}

/* An RSA-PSS key is for nothing else (RFC 4055, 1.2). */
static bool restrict_to_pss(struct attribute_list *out)
{
	CK_MECHANISM_TYPE mechanisms[] = {
		CKM_RSA_PKCS_PSS,          CKM_SHA1_RSA_PKCS_PSS,     CKM_SHA224_RSA_PKCS_PSS,
		CKM_SHA256_RSA_PKCS_PSS,   CKM_SHA384_RSA_PKCS_PSS,   CKM_SHA512_RSA_PKCS_PSS,
		CKM_SHA3_224_RSA_PKCS_PSS, CKM_SHA3_256_RSA_PKCS_PSS, CKM_SHA3_384_RSA_PKCS_PSS,
		CKM_SHA3_512_RSA_PKCS_PSS,
	};
	struct attribute_list allowed = { 0 };
	bool is_set = attributes_from_template(&(CK_ATTRIBUTE){ CKA_ALLOWED_MECHANISMS, mechanisms,
	                                                        sizeof mechanisms },
	                                       1, &allowed) == CKR_OK &&
	              attribute_list_set_all(out, &allowed) == ERR_OK;
	attribute_list_finish(&allowed);
	return is_set;
}

static bool set_flags(CK_FLAGS uses, struct attribute_list *out)
{
	return attribute_list_set_bool(out, CKA_SIGN, uses & CKF_SIGN) == ERR_OK &&
	       attribute_list_set_bool(out, CKA_DECRYPT, uses & CKF_DECRYPT) == ERR_OK &&
	       attribute_list_set_bool(out, CKA_SIGN_RECOVER, uses & CKF_SIGN_RECOVER) == ERR_OK &&
	       attribute_list_set_bool(out, CKA_UNWRAP, uses & CKF_UNWRAP) == ERR_OK &&
	       attribute_list_set_bool(out, CKA_DERIVE, uses & CKF_DERIVE) == ERR_OK &&
	       (!(uses & CKF_DECAPSULATE) ||
	        attribute_list_set_bool(out, CKA_DECAPSULATE, true) == ERR_OK);
}

static bool set_uses(const EVP_PKEY *key, struct attribute_list *out)
{
	CK_FLAGS uses = EVP_PKEY_is_a(key, "RSA-PSS") || is_edwards(key) ? CKF_SIGN
	                                                                 : key_type_of(out)->uses;
	return set_flags(uses, out) && (!EVP_PKEY_is_a(key, "RSA-PSS") || restrict_to_pss(out));
}

static void add_copy(struct key_secrets *secrets, CK_ATTRIBUTE_TYPE type,
                     const struct secret *value, size_t offset)
{
	if (value)
		secrets->list[secrets->count++] = (CK_ATTRIBUTE){
			type, memcpy(secrets->memory->data + offset, value->data, value->size),
			value->size
		};
}

enum err key_parts_describe_value(const struct private_value *value, struct attribute_list *out,
                                  struct key_secrets *secrets, struct complaint *complaint)
{
	const struct parameter_set *set = value->set;
	*secrets = (struct key_secrets){ .memory = secret_create(NULL, set->seed_size +
		                                                               set->private_size) };
	if (!secrets->memory || !set_parameter_set(set, CKO_PRIVATE_KEY, out) ||
	    !set_flags(key_type_of(out)->uses, out))
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	add_copy(secrets, CKA_SEED, value->seed, 0);
	add_copy(secrets, CKA_VALUE, value->expanded, set->seed_size);
	return ERR_OK;
}

static enum err describe_classical_key(EVP_PKEY *key, const char *source,
                                       struct attribute_list *out, struct key_secrets *secrets,
                                       struct complaint *complaint)
{
	enum err err = describe_key(key, CKO_PRIVATE_KEY, source, out, complaint);
	if (err != ERR_OK)
		return err;
	if (has_third_prime(key))
		return complain(
			complaint, ERR_CONFIG,
			"%s: the RSA key has more than two primes, which PKCS#11 cannot store",
			source);
	*secrets = (struct key_secrets){ .memory = secret_create(NULL, KEY_SECRETS_MAX *
		                                                               NUMBER_SIZE_MAX) };
	if (!secrets->memory || !set_uses(key, out))
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	return add_secrets(secrets, key) && has_fitting_parts(key)
	               ? ERR_OK
	               : report_damage(source, complaint);
}

enum err key_parts_describe_private(EVP_PKEY *key, const char *source, struct attribute_list *out,
                                    struct key_secrets *secrets, struct complaint *complaint)
{
	struct private_value value = { .set = NULL };
	bool is_value = private_value_read_key(key, &value);
	enum err err = is_value ? key_parts_describe_value(&value, out, secrets, complaint)
	                        : describe_classical_key(key, source, out, secrets, complaint);
	private_value_finish(&value);
	return err;
}

/* ---- telling keys apart */

struct key_mark key_parts_mark(const struct attribute_list *public_key)
{
	struct bytes parts[2 + KEY_PARTS_MAX];
	struct key_mark mark = { .is_known = public_key->count > 0 &&
		                             public_key->count <= COUNT(parts) };
	for (size_t i = 0; mark.is_known && i < public_key->count; i++)
		parts[i] = attribute_bytes(public_key->items[i]);
	if (mark.is_known)
		sha256(parts, public_key->count, mark.hash);
	return mark;
}

bool key_mark_equal(struct key_mark a, struct key_mark b)
{
	return a.is_known && b.is_known && memcmp(a.hash, b.hash, sizeof a.hash) == 0;
}

const Craton__Attribute *key_parts_find_distinct(const struct attribute_list *public_key)
{
	enum key_layout layout = key_type_of(public_key)->layout;
	return attribute_list_get(public_key, layout == KEY_LAYOUT_RSA     ? CKA_MODULUS
	                                      : layout == KEY_LAYOUT_CURVE ? CKA_EC_POINT
	                                                                   : CKA_VALUE);
}

void key_parts_choose_id(const struct attribute_list *public_key, uint8_t out[KEY_DEFAULT_ID_SIZE])
{
	const Craton__Attribute *part = key_parts_find_distinct(public_key);
	size_t header = part->type != CKA_EC_POINT ? 0 : part->value.data[1] & 0x80 ? 3 : 2;
	uint8_t hash[EVP_MAX_MD_SIZE];
	/* the host may forbid it */
	if (!EVP_Q_digest(digest_context(), "SHA1", NULL, part->value.data + header,
	                  part->value.len - header, hash, NULL))
		sha256(&(struct bytes){ part->value.data, part->value.len }, 1, hash);
	memcpy(out, hash, KEY_DEFAULT_ID_SIZE);
}
