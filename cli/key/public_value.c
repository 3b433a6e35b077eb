#include "cli/key/public_value.h"
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/x509.h>
#include <string.h>

static bool fill_value(const struct parameter_set *set, const void *bytes, size_t size, struct public_value *out)
{
	if (!set || size != set->public_size)
		return false;
	out->set = set;
	memcpy(out->bytes, bytes, size);
	return true;
}

const struct parameter_set *public_value_find_set(const X509_ALGOR *algorithm)
{
	unsigned char *oid = NULL;
	int size = i2d_ASN1_OBJECT(algorithm->algorithm, &oid);
	const struct parameter_set *set = size > 0 ? parameter_set_find_oid(oid, (size_t)size) : NULL;
	OPENSSL_free(oid);
	return set;
}

static bool read_info(const X509_PUBKEY *info, struct public_value *out)
{
	const unsigned char *bytes = NULL;
	X509_ALGOR *algorithm = NULL;
	int size = 0;
	return info && X509_PUBKEY_get0_param(NULL, &bytes, &size, &algorithm, info) && fill_value(public_value_find_set(algorithm), bytes, (size_t)size, out);
}

bool public_value_read_certificate(const X509 *certificate, struct public_value *out)
{
	return certificate && read_info(X509_get_X509_PUBKEY(certificate), out);
}

static bool decode_certificate(const Craton__Attribute *der, struct public_value *out)
{
	X509 *certificate = der && der->value.len ? d2i_X509(NULL, &(const unsigned char *){ der->value.data }, (long)der->value.len) : NULL;
	bool is_read = public_value_read_certificate(certificate, out);
	X509_free(certificate);
	return is_read;
}

static bool decode_info(const Craton__Attribute *der, struct public_value *out)
{
	X509_PUBKEY *info = der && der->value.len ? d2i_X509_PUBKEY(NULL, &(const unsigned char *){ der->value.data }, (long)der->value.len) : NULL;
	bool is_read = read_info(info, out);
	X509_PUBKEY_free(info);
	return is_read;
}

bool public_value_read_object(const struct attribute_list *object, struct public_value *out)
{
	uint64_t class = attribute_list_ulong(object, CKA_CLASS, CKO_DATA);
	const Craton__Attribute *value = attribute_list_get(object, CKA_VALUE);
	if (class == CKO_PUBLIC_KEY && value && fill_value(parameter_set_of(object), value->value.data, value->value.len, out))
		return true;
	bool is_read = class == CKO_CERTIFICATE ? decode_certificate(value, out) : decode_info(attribute_list_get(object, CKA_PUBLIC_KEY_INFO), out);
	ERR_clear_error();
	return is_read;
}

bool public_value_read_key(const EVP_PKEY *key, struct public_value *out)
{
	const char *name = key ? EVP_PKEY_get0_type_name(key) : NULL;
	size_t size = 0;
	out->set = name ? parameter_set_find_name(name) : NULL;
	return out->set && EVP_PKEY_get_octet_string_param(key, OSSL_PKEY_PARAM_PUB_KEY, out->bytes, sizeof out->bytes, &size) && size == out->set->public_size;
}
