#include "common/pki/reader/private_value.h"
#include "common/cryptoki/der.h"
#include <openssl/core_names.h>
#include <openssl/evp.h>

#define SEED_PARAMETER "seed" /* the headers of OpenSSL 3.0 lack its name */

bool private_value_parse(const struct parameter_set *set, struct bytes content,
                         struct private_value *out)
{
	struct der_set_key key = der_read_set_key(set, cursor_over(content.data, content.size));
	*out = (struct private_value){ .set = set };
	return key.is_exact &&
	       (!key.seed.size || (out->seed = secret_create(key.seed.data, key.seed.size))) &&
	       (!key.value.size || (out->expanded = secret_create(key.value.data, key.value.size)));
}

/* NULL if the key has no such parameter. */
static struct secret *read_secret(const EVP_PKEY *key, const char *name, size_t size)
{
	struct secret *secret = size ? secret_create(NULL, size) : NULL;
	size_t written = 0;
	if (secret && EVP_PKEY_get_octet_string_param(key, name, secret->data, size, &written) &&
	    written == size)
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
	*out = (struct private_value){ set, read_secret(key, SEED_PARAMETER, set->seed_size),
		                       read_secret(key, OSSL_PKEY_PARAM_PRIV_KEY,
		                                   set->private_size) };
	return out->expanded != NULL;
}

static bool is_same_secret(const struct secret *a, const struct secret *b)
{
	return a && b ? secret_equal(a->data, a->size, b->data, b->size) : a == b;
}

bool private_value_is_equal(const struct private_value *a, const struct private_value *b)
{
	return a->set == b->set && is_same_secret(a->seed, b->seed) &&
	       is_same_secret(a->expanded, b->expanded);
}

void private_value_finish(struct private_value *value)
{
	secret_destroy(value->seed);
	secret_destroy(value->expanded);
	*value = (struct private_value){ .set = NULL };
}
