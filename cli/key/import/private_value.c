#include "cli/key/import/private_value.h"
#include <openssl/asn1.h>
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <string.h>

#define SEED_PARAMETER "seed" /* the headers of OpenSSL 3.0 lack its name */

/* Takes the header of a value of this size from the start of `rest`, if the value fits behind it. */
static bool take_header(struct bytes *rest, int tag, int class, size_t size)
{
	unsigned char header[8], *end = header;
	ASN1_put_object(&end, tag == V_ASN1_SEQUENCE, (int)size, tag, class);
	size_t header_size = (size_t)(end - header);
	if (rest->size < header_size + size || memcmp(rest->data, header, header_size) != 0)
		return false;
	*rest = (struct bytes){ (const uint8_t *)rest->data + header_size, rest->size - header_size };
	return true;
}

static bool take_secret(struct bytes *rest, int tag, int class, size_t size, struct secret **out)
{
	if (!take_header(rest, tag, class, size))
		return false;
	*out = secret_create(rest->data, size);
	*rest = (struct bytes){ (const uint8_t *)rest->data + size, rest->size - size };
	return *out != NULL;
}

static bool take_choice(struct bytes *rest, struct private_value *out)
{
	size_t seed_size = out->set->seed_size, expanded_size = out->set->private_size;
	int both_size = ASN1_object_size(0, (int)seed_size, V_ASN1_OCTET_STRING) + ASN1_object_size(0, (int)expanded_size, V_ASN1_OCTET_STRING);
	if (take_header(rest, V_ASN1_SEQUENCE, V_ASN1_UNIVERSAL, (size_t)both_size))
		return take_secret(rest, V_ASN1_OCTET_STRING, V_ASN1_UNIVERSAL, seed_size, &out->seed) &&
		       take_secret(rest, V_ASN1_OCTET_STRING, V_ASN1_UNIVERSAL, expanded_size, &out->expanded);
	return take_secret(rest, 0, V_ASN1_CONTEXT_SPECIFIC, seed_size, &out->seed) ||
	       take_secret(rest, V_ASN1_OCTET_STRING, V_ASN1_UNIVERSAL, expanded_size, &out->expanded);
}

bool private_value_parse(const struct parameter_set *set, struct bytes content, struct private_value *out)
{
	*out = (struct private_value){ .set = set };
	if (set->seed_size)
		return take_choice(&content, out) && content.size == 0;
	out->expanded = content.size == set->private_size ? secret_create(content.data, content.size) : NULL;
	return out->expanded != NULL;
}

/* NULL if the key has no such parameter. */
static struct secret *read_secret(const EVP_PKEY *key, const char *name, size_t size)
{
	struct secret *secret = size ? secret_create(NULL, size) : NULL;
	size_t written = 0;
	if (secret && EVP_PKEY_get_octet_string_param(key, name, secret->data, size, &written) && written == size)
		return secret;
	secret_destroy(secret);
	return NULL;
}

bool private_value_read_key(const EVP_PKEY *key, struct private_value *out)
{
	const char *name = EVP_PKEY_get0_type_name(key);
	const struct parameter_set *set = name ? parameter_set_find_name(name) : NULL;
	if (!set)
		return false;
	*out = (struct private_value){ set, read_secret(key, SEED_PARAMETER, set->seed_size), read_secret(key, OSSL_PKEY_PARAM_PRIV_KEY, set->private_size) };
	return out->expanded != NULL;
}

static bool is_same_secret(const struct secret *a, const struct secret *b)
{
	return a && b ? a->size == b->size && CRYPTO_memcmp(a->data, b->data, a->size) == 0 : a == b;
}

bool private_value_is_equal(const struct private_value *a, const struct private_value *b)
{
	return a->set == b->set && is_same_secret(a->seed, b->seed) && is_same_secret(a->expanded, b->expanded);
}

void private_value_finish(struct private_value *value)
{
	secret_destroy(value->seed);
	secret_destroy(value->expanded);
	*value = (struct private_value){ .set = NULL };
}
