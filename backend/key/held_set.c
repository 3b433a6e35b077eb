#include "backend/key/held_set.h"
#include "backend/domain/domain_private.h"
#include "backend/key/format/expansion.h"
#include "backend/key/seal_private.h"
#include "backend/key/transfer.h"
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

static struct bytes view_secret(const struct secret *secret)
{
	return (struct bytes){ secret->data, secret->size };
}

static CK_RV generate_seed(const struct parameter_set *set, struct secret *seed, uint8_t *public_value)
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

static CK_RV generate_value(const struct parameter_set *set, struct secret *value, uint8_t *public_value)
{
	size_t size = value->size, public_size = set->public_size;
	ERR_set_mark();
	EVP_PKEY *key = EVP_PKEY_Q_keygen(digest_context(), NULL, set->name);
	bool is_made = key && EVP_PKEY_get_raw_private_key(key, value->data, &size) == 1 && EVP_PKEY_get_raw_public_key(key, public_value, &public_size) == 1;
	EVP_PKEY_free(key);
	ERR_pop_to_mark();
	return is_made && size == value->size && public_size == set->public_size ? CKR_OK : CKR_FUNCTION_NOT_SUPPORTED;
}

CK_RV held_set_generate(const struct parameter_set *set, struct secret **out, uint8_t public_value[PARAMETER_SET_PUBLIC_SIZE_MAX])
{
	struct secret *secret = secret_create(NULL, set->seed_size ? set->seed_size : set->private_size);
	if (!secret)
		return CKR_HOST_MEMORY;
	CK_RV rv = set->seed_size ? generate_seed(set, secret, public_value) : generate_value(set, secret, public_value);
	if (rv == CKR_OK)
		*out = secret;
	else
		secret_destroy(secret);
	return rv;
}

/* An expanded key is longer than the secrets that some tokens unwrap, so it is sealed like a data object. */
CK_RV held_set_seal(struct domain *domain, struct bytes value, Craton__Object *object)
{
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key = 0;
	CK_RV rv = token_borrow(domain_token(domain), &session);
	if (rv != CKR_OK)
		return rv;
	rv = seal_data(domain, session, &value, object);
	if (rv == CKR_OK)
		rv = unseal_checked(domain, session, object, &key);
	seal_session_return(domain, session, rv, &key, 1);
	return rv;
}

/* PKCS#11 3.2 lets a token refuse a key that has only its seed or only its value, so it gets both where possible. */
CK_RV held_set_load(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object, const struct secret *value, struct physical *physical,
                    CK_OBJECT_HANDLE *out)
{
	struct attribute_list list = object_list(object);
	const struct parameter_set *set = parameter_set_of(&list);
	struct secret *expanded = NULL;
	bool is_seed = value->size == set->seed_size;
	if (is_seed && expansion_compute_private(set, view_secret(value), &expanded) == CKR_HOST_MEMORY)
		return CKR_HOST_MEMORY;
	plan_parameter_set(physical, object);
	physical_bytes(physical, is_seed ? CKA_SEED : CKA_VALUE, value->data, value->size);
	if (expanded)
		physical_bytes(physical, CKA_VALUE, expanded->data, expanded->size);
	CK_RV rv = transfer_create_key(token_module(domain_token(domain)), session, physical->list, physical->count, out);
	secret_destroy(expanded);
	return rv;
}
