#include "tools/cli/key/public.h"
#include "common/base/escape.h"
#include "common/pki/key.h"
#include "common/cryptoki/der.h"
#include "common/cryptoki/key/openssl_key.h"
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <stdio.h>
#include <string.h>

#define POINT_SIZE_MAX 133   /* bytes, on P-521 */
#define COMMENT_SIZE_MAX 256 /* bytes */

/* ---- keys with a parameter set */

static bool fill_value(const struct parameter_set *set, const void *bytes, size_t size,
                       struct public_value *out)
{
	if (!set || size != set->public_size)
		return false;
	out->set = set;
	memcpy(out->bytes, bytes, size);
	return true;
}

static bool read_info(const X509_PUBKEY *info, struct public_value *out)
{
	const unsigned char *bytes = NULL;
	X509_ALGOR *algorithm = NULL;
	int size = 0;
	return info && X509_PUBKEY_get0_param(NULL, &bytes, &size, &algorithm, info) &&
	       fill_value(pki_key_find_set(algorithm), bytes, (size_t)size, out);
}

bool public_value_read_certificate(const X509 *certificate, struct public_value *out)
{
	return certificate && read_info(X509_get_X509_PUBKEY(certificate), out);
}

static bool decode_certificate(const Craton__Attribute *der, struct public_value *out)
{
	X509 *certificate = der && der->value.len
	                            ? d2i_X509(NULL, &(const unsigned char *){ der->value.data },
	                                       (long)der->value.len)
	                            : NULL;
	bool is_read = public_value_read_certificate(certificate, out);
	X509_free(certificate);
	return is_read;
}

static bool decode_info(const Craton__Attribute *der, struct public_value *out)
{
	X509_PUBKEY *info = der && der->value.len
	                            ? d2i_X509_PUBKEY(NULL,
	                                              &(const unsigned char *){ der->value.data },
	                                              (long)der->value.len)
	                            : NULL;
	bool is_read = read_info(info, out);
	X509_PUBKEY_free(info);
	return is_read;
}

bool public_value_read_object(const struct attribute_list *object, struct public_value *out)
{
	uint64_t class = attribute_list_ulong(object, CKA_CLASS, CKO_DATA);
	const Craton__Attribute *value = attribute_list_get(object, CKA_VALUE);
	if (class == CKO_PUBLIC_KEY && value &&
	    fill_value(parameter_set_of(object), value->value.data, value->value.len, out))
		return true;
	bool is_read = class == CKO_CERTIFICATE
	                       ? decode_certificate(value, out)
	                       : decode_info(attribute_list_get(object, CKA_PUBLIC_KEY_INFO), out);
	ERR_clear_error();
	return is_read;
}

bool public_value_read_key(const EVP_PKEY *key, struct public_value *out)
{
	const char *name = key ? EVP_PKEY_get0_type_name(key) : NULL;
	size_t size = 0;
	out->set = name ? parameter_set_find_name(name) : NULL;
	return out->set &&
	       EVP_PKEY_get_octet_string_param(key, OSSL_PKEY_PARAM_PUB_KEY, out->bytes,
	                                       sizeof out->bytes, &size) &&
	       size == out->set->public_size;
}

/* ---- any key */

EVP_PKEY *public_key_decode(const struct attribute_list *object)
{
	bool is_certificate = attribute_list_ulong(object, CKA_CLASS, CKO_DATA) == CKO_CERTIFICATE;
	EVP_PKEY *key = is_certificate ? openssl_key_from_certificate(
						 attribute_list_bytes(object, CKA_VALUE))
	                               : openssl_key_from_parts(object);
	if (!key)
		key = openssl_key_from_info(attribute_list_bytes(object, CKA_PUBLIC_KEY_INFO),
		                            false);
	ERR_clear_error();
	return key;
}

static enum err report_missing_key(struct complaint *complaint)
{
	return complain(complaint, ERR_NOT_FOUND,
	                "the slot has no public part of this key in a form that OpenSSL knows");
}

static enum err check_memory(const struct buf *out, struct complaint *complaint)
{
	return out->failed ? complain(complaint, ERR_NO_MEMORY, "out of memory") : ERR_OK;
}

static bool encode_key_info(const struct attribute_list *object, struct buf *out)
{
	struct public_value value;
	if (public_value_read_object(object, &value)) {
		uint8_t space[DER_KEY_INFO_SIZE_MAX];
		struct bytes info = der_write_set_info(space, value.set, value.bytes);
		buf_add(out, info.data, info.size);
		return true;
	}
	EVP_PKEY *key = public_key_decode(object);
	bool is_written = openssl_key_write_info(key, out);
	EVP_PKEY_free(key);
	return is_written;
}

enum err public_key_write_pem(const struct attribute_list *object, struct buf *out,
                              struct complaint *complaint)
{
	struct buf info;
	buf_init(&info, PUBLIC_KEY_TEXT_SIZE_MAX);
	if (!encode_key_info(object, &info))
		return report_missing_key(complaint);
	BIO *bio = BIO_new(BIO_s_mem());
	char *text = NULL;
	long size = bio && !info.failed &&
	                            PEM_write_bio(bio, PEM_STRING_PUBLIC, "", info.data,
	                                          (long)info.size)
	                    ? BIO_get_mem_data(bio, &text)
	                    : 0;
	if (size > 0)
		buf_add(out, text, (size_t)size);
	out->failed |= size <= 0;
	BIO_free(bio);
	buf_finish(&info);
	return check_memory(out, complaint);
}

/* ---- OpenSSH */

static void add_string(struct buf *blob, const char *text)
{
	buf_add_block(blob, text, strlen(text));
}

/* An mpint (RFC 4251, 5) has a sign bit. */
static void add_number(struct buf *blob, const EVP_PKEY *key, const char *name)
{
	BIGNUM *number = NULL;
	int size = EVP_PKEY_get_bn_param(key, name, &number) ? BN_num_bits(number) / 8 + 1 : 0;
	buf_add_u32(blob, (uint32_t)size);
	uint8_t *digits = size ? buf_extend(blob, (size_t)size) : NULL;
	blob->failed |= !digits || BN_bn2binpad(number, digits, size) != size;
	BN_free(number);
}

static void add_point(struct buf *blob, const EVP_PKEY *key, const char *name)
{
	uint8_t point[POINT_SIZE_MAX];
	size_t size = 0;
	blob->failed |= !EVP_PKEY_get_octet_string_param(key, name, point, sizeof point, &size);
	buf_add_block(blob, point, size);
}

/* NULL if OpenSSH does not have the key's type. */
static const char *name_ssh_type(const EVP_PKEY *key)
{
	char curve[32];
	if (EVP_PKEY_is_a(key, "RSA") || EVP_PKEY_is_a(key, "RSA-PSS"))
		return "ssh-rsa";
	if (EVP_PKEY_is_a(key, "ED25519"))
		return "ssh-ed25519";
	if (!EVP_PKEY_is_a(key, "EC") || !EVP_PKEY_get_group_name(key, curve, sizeof curve, NULL))
		return NULL;
	if (strcmp(curve, SN_X9_62_prime256v1) == 0)
		return "ecdsa-sha2-nistp256";
	if (strcmp(curve, SN_secp384r1) == 0)
		return "ecdsa-sha2-nistp384";
	return strcmp(curve, SN_secp521r1) == 0 ? "ecdsa-sha2-nistp521" : NULL;
}

static void encode_blob(struct buf *blob, EVP_PKEY *key, const char *type)
{
	add_string(blob, type);
	if (EVP_PKEY_is_a(key, "EC")) {
		add_string(blob, strrchr(type, '-') + 1);
		blob->failed |= !EVP_PKEY_set_utf8_string_param(
			key, OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT,
			OSSL_PKEY_EC_POINT_CONVERSION_FORMAT_UNCOMPRESSED);
		add_point(blob, key, OSSL_PKEY_PARAM_ENCODED_PUBLIC_KEY);
	} else if (EVP_PKEY_is_a(key, "ED25519")) {
		add_point(blob, key, OSSL_PKEY_PARAM_PUB_KEY);
	} else {
		add_number(blob, key, OSSL_PKEY_PARAM_RSA_E);
		add_number(blob, key, OSSL_PKEY_PARAM_RSA_N);
	}
}

static void add_base64(struct buf *out, const struct buf *blob)
{
	for (size_t at = 0; at < blob->size; at += 3) {
		unsigned char digits[5];
		EVP_EncodeBlock(digits, blob->data + at,
		                blob->size - at < 3 ? (int)(blob->size - at) : 3);
		buf_add(out, digits, 4);
	}
	out->failed |= blob->failed;
}

/* A line end in the label would add a key to authorized_keys. */
static void add_comment(struct buf *out, const Craton__Attribute *label)
{
	char text[COMMENT_SIZE_MAX], escaped[COMMENT_SIZE_MAX];
	if (!label || !label->value.len)
		return;
	snprintf(text, sizeof text, " %.*s", (int)label->value.len,
	         (const char *)label->value.data);
	escape_controls(escaped, sizeof escaped, text);
	buf_add(out, escaped, strlen(escaped));
}

static void add_ssh_line(struct buf *out, EVP_PKEY *key, const char *type,
                         const Craton__Attribute *label)
{
	struct buf blob;
	buf_init(&blob, PUBLIC_KEY_TEXT_SIZE_MAX);
	encode_blob(&blob, key, type);
	buf_add(out, type, strlen(type));
	buf_add_u8(out, ' ');
	add_base64(out, &blob);
	add_comment(out, label);
	buf_add_u8(out, '\n');
	buf_finish(&blob);
}

enum err public_key_write_ssh(const struct attribute_list *object, struct buf *out,
                              struct complaint *complaint)
{
	EVP_PKEY *key = public_key_decode(object);
	if (!key && !public_value_read_object(object, &(struct public_value){ .set = NULL }))
		return report_missing_key(complaint);
	const char *type = key ? name_ssh_type(key) : NULL;
	if (type)
		add_ssh_line(out, key, type, attribute_list_get(object, CKA_LABEL));
	EVP_PKEY_free(key);
	if (!type)
		return complain(complaint, ERR_CONFIG,
		                "OpenSSH takes only RSA, Ed25519, P-256, P-384 and P-521 keys; "
		                "--public prints this one as PEM");
	return check_memory(out, complaint);
}
