#include "common/cryptoki/key/key_forms.h"
#include "common/base/array.h"
#include "common/cryptoki/der.h"
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/x509.h>
#include <string.h>

#define LITERAL(text) { text, sizeof(text) - 1 }
#define PKCS1_OID(last) "\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01" last
#define SHA2_ALGORITHM(last) "\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02" last "\x05\x00"
#define PSS_PARAMETERS(hash, salt_size) \
	"\x30\x34\xa0\x0f" SHA2_ALGORITHM(hash) "\xa1\x1c\x30\x1a" PKCS1_OID("\x08") \
		SHA2_ALGORITHM(hash) "\xa2\x03\x02\x01" salt_size

/* ---- the list */

bool key_forms_has(const struct key_forms *forms, const uint8_t hash[SHA256_SIZE])
{
	for (size_t i = 0; i < forms->count; i++)
		if (memcmp(forms->hashes[i], hash, SHA256_SIZE) == 0)
			return true;
	return false;
}

bool key_forms_match(const struct key_forms *a, const struct key_forms *b)
{
	for (size_t i = 0; i < b->count; i++)
		if (key_forms_has(a, b->hashes[i]))
			return true;
	return false;
}

void key_forms_add(struct key_forms *forms, const uint8_t hash[SHA256_SIZE])
{
	if (forms->count < KEY_FORMS_MAX && !key_forms_has(forms, hash))
		memcpy(forms->hashes[forms->count++], hash, SHA256_SIZE);
}

/* ---- writing the forms. A key that is of another type adds none. */

static void add_form(struct key_forms *forms, struct bytes algorithm, struct bytes parameters,
                     struct bytes key)
{
	uint8_t space[DER_KEY_INFO_SIZE_MAX];
	struct bytes info = der_write_key_info(space, algorithm, parameters, key);
	if (info.size)
		sha256(&info, 1, forms->hashes[forms->count++]);
}

static void prepend_number(struct der_writer *writer, const EVP_PKEY *key, const char *name)
{
	uint8_t digits[DER_KEY_INFO_SIZE_MAX];
	BIGNUM *number = NULL;
	/* with room for the sign */
	int size = EVP_PKEY_get_bn_param(key, name, &number) ? BN_num_bits(number) / 8 + 1 : 0;
	if (size && size <= (int)sizeof digits && BN_bn2binpad(number, digits, size) == size)
		der_prepend_value(writer, DER_INTEGER, (struct bytes){ digits, (size_t)size });
	else
		writer->has_failed = true;
	BN_free(number);
}

static void add_rsa_forms(struct key_forms *forms, const EVP_PKEY *key)
{
	static const struct bytes algorithms[KEY_FORMS_MAX - 1] = {
		LITERAL(PKCS1_OID("\x01") "\x05\x00"),
		LITERAL(PKCS1_OID("\x01")),
		LITERAL(PKCS1_OID("\x0a")),
		LITERAL(PKCS1_OID("\x0a") PSS_PARAMETERS("\x01", "\x20")),
		LITERAL(PKCS1_OID("\x0a") PSS_PARAMETERS("\x02", "\x30")),
		LITERAL(PKCS1_OID("\x0a") PSS_PARAMETERS("\x03", "\x40")),
	};
	uint8_t space[DER_KEY_INFO_SIZE_MAX];
	struct der_writer writer = { space, sizeof space, false };
	prepend_number(&writer, key, OSSL_PKEY_PARAM_RSA_E);
	prepend_number(&writer, key, OSSL_PKEY_PARAM_RSA_N);
	der_prepend_header(&writer, DER_SEQUENCE, sizeof space);
	for (size_t i = 0; !writer.has_failed && i < COUNT(algorithms); i++)
		add_form(forms, algorithms[i], (struct bytes){ NULL, 0 },
		         der_get_written(&writer, sizeof space));
}

/* OpenSSL names the curve of explicit parameters only if all of them fit, the generator too. The
 * point's first byte is that of SEC 1, 2.3.3, and X9.62. */
static void add_ec_forms(struct key_forms *forms, EVP_PKEY *key)
{
	char name[64];
	unsigned char *oid = NULL, *point = NULL;
	int nid = EVP_PKEY_is_a(key, "EC") && EVP_PKEY_get_group_name(key, name, sizeof name, NULL)
	                  ? OBJ_sn2nid(name)
	                  : NID_undef;
	int oid_size = nid == NID_undef ? 0 : i2d_ASN1_OBJECT(OBJ_nid2obj(nid), &oid);
	size_t size = oid_size > 0 ? EVP_PKEY_get1_encoded_public_key(key, &point) : 0;
	if (size && point[0] == POINT_CONVERSION_UNCOMPRESSED) {
		const struct bytes curve = { oid, (size_t)oid_size };
		add_form(forms, DER_EC_ALGORITHM, curve, (struct bytes){ point, size });
		point[0] = POINT_CONVERSION_COMPRESSED | (point[size - 1] & 1);
		add_form(forms, DER_EC_ALGORITHM, curve, (struct bytes){ point, size / 2 + 1 });
		point[0] = POINT_CONVERSION_HYBRID | (point[size - 1] & 1);
		add_form(forms, DER_EC_ALGORITHM, curve, (struct bytes){ point, size });
	}
	OPENSSL_free(point);
	OPENSSL_free(oid);
}

/* Frees *der, which an i2d function has set when it returned `size`. */
static bool hash_encoding(int size, unsigned char **der, uint8_t out[SHA256_SIZE])
{
	if (size > 0)
		sha256(&(struct bytes){ *der, (size_t)size }, 1, out);
	OPENSSL_free(*der);
	*der = NULL;
	return size > 0;
}

bool key_forms_hash(const X509_PUBKEY *info, uint8_t written[SHA256_SIZE], struct key_forms *out)
{
	unsigned char *der = NULL;
	*out = (struct key_forms){ .count = 0 };
	ERR_set_mark(); /* the queue may be an application's */
	EVP_PKEY *key = X509_PUBKEY_get0(info);
	if (key)
		add_ec_forms(out, key);
	if (key && !out->count)
		add_rsa_forms(out, key);
	if (key && !out->count)
		out->count = hash_encoding(i2d_PUBKEY(key, &der), &der, out->hashes[0]);
	bool is_done = hash_encoding(i2d_X509_PUBKEY(info, &der), &der, written);
	ERR_pop_to_mark();
	if (is_done)
		key_forms_add(out, written);
	return is_done;
}

bool key_forms_parse(struct bytes der, uint8_t written[SHA256_SIZE], struct key_forms *out)
{
	const unsigned char *at = der.data;
	X509_PUBKEY *info = X509_PUBKEY_new_ex(digest_context(), NULL);
	bool is_done = info && d2i_X509_PUBKEY(&info, &at, (long)der.size) &&
	               key_forms_hash(info, written, out);
	X509_PUBKEY_free(info);
	ERR_clear_error();
	return is_done;
}
