#include "tools/cli/key/export/rsa_wrap.h"
#include "common/cryptoki/arithmetic/rsa_padding.h"
#include "common/cryptoki/key/openssl_key.h"
#include "common/base/id.h"
#include "tools/cli/key/transfer/other_token.h"
#include <openssl/asn1.h>
#include <openssl/evp.h>
#include <string.h>

/* Members whose tokens are of different makers may each encode a private key in their own way. */
#define WRAPPINGS_MAX 6

struct rsa_aes_wrap {
	const struct rsa_wrap_request *request;
	CK_OBJECT_HANDLE aes_key;

	/* The AES key's value if this process has created it, and otherwise NULL. */
	struct secret *aes_value;

	/* The two halves of the result. */
	struct buf wrapped_aes, wrapped_key;
};

/* ---- RSA-OAEP */

static enum err encrypt_in_slot(const struct rsa_wrap_request *request, CK_OBJECT_HANDLE key,
                                struct buf *out, struct complaint *complaint)
{
	CK_RV rv = recipient_wrap_key(request->recipient, request->session, request->hash, key,
	                              out);

	/* A recipient's key whose seal a token has damaged is no reason to expose the key. */
	if (rv == CKR_OK || rv == CKR_WRAPPING_KEY_HANDLE_INVALID || other_token_is_failure(rv))
		return key_explain(rv, complaint, "the slot cannot wrap with RSA-OAEP");

	return complain(
		complaint, ERR_REFUSED,
		"the cluster's tokens refuse RSA-OAEP with %s for a key of %zu bits (PKCS#11 code "
		"0x%lx), and SoftHSM has only sha1; choose another --oaep-hash that the recipient "
		"takes, or add --oaep-on-host, which exposes the key to this host's memory",
		request->hash->name, 8 * request->recipient->modulus_size, rv);
}

static enum err encrypt_on_host(const struct rsa_wrap_request *request, struct bytes value,
                                struct buf *result, struct complaint *complaint)
{
	const struct key_recipient *recipient = request->recipient;
	struct attribute_list key = { 0 };

	buf_init(result, recipient->modulus_size);
	uint8_t *out = buf_extend(result, recipient->modulus_size);
	bool is_done = out && attribute_list_set_ulong(&key, CKA_CLASS, CKO_PUBLIC_KEY) == ERR_OK &&
	               attribute_list_set_ulong(&key, CKA_KEY_TYPE, CKK_RSA) == ERR_OK &&
	               attribute_list_set(&key, CKA_MODULUS, recipient->modulus,
	                                  recipient->modulus_size) == ERR_OK &&
	               attribute_list_set(&key, CKA_PUBLIC_EXPONENT, recipient->exponent,
	                                  recipient->exponent_size) == ERR_OK;

	EVP_PKEY *public_key = is_done ? openssl_key_from_parts(&key) : NULL;
	CK_RSA_PKCS_OAEP_PARAMS oaep = request->hash->parameter;
	const CK_MECHANISM padding = { CKM_RSA_PKCS_OAEP, &oaep, sizeof oaep };
	is_done = rsa_padding_encrypt(public_key, &padding, value, out, &result->size);

	EVP_PKEY_free(public_key);
	attribute_list_finish(&key);
	if (is_done)
		return ERR_OK;
	return complain(complaint, ERR_REFUSED,
	                "this host's OpenSSL refuses RSA-OAEP with %s for this key; choose another "
	                "--oaep-hash",
	                request->hash->name);
}

/* ---- The AES key */

static enum err make_aes_in_slot(struct rsa_aes_wrap *wrap, struct complaint *complaint)
{
	CK_RV rv = wrapping_generate_aes(wrap->request->session, &wrap->aes_key);
	if (rv != CKR_OK)
		return key_explain(rv, complaint,
		                   "the slot cannot generate an AES key for the export");

	return encrypt_in_slot(wrap->request, wrap->aes_key, &wrap->wrapped_aes, complaint);
}

static enum err make_aes_on_host(struct rsa_aes_wrap *wrap, struct complaint *complaint)
{
	wrap->aes_value = secret_create(NULL, WRAPPING_KEY_SIZE);
	if (!wrap->aes_value)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	random_bytes(wrap->aes_value->data, WRAPPING_KEY_SIZE);
	struct bytes value = { wrap->aes_value->data, wrap->aes_value->size };
	enum err err = encrypt_on_host(wrap->request, value, &wrap->wrapped_aes, complaint);
	if (err != ERR_OK)
		return err;

	CK_RV rv = wrapping_import_aes(wrap->request->session, wrap->aes_value->data,
	                               &wrap->aes_key);
	return key_explain(rv, complaint, "the slot takes no AES key from this host");
}

/* ---- The exported key */

/* Computes RFC 5649 in either direction. Returns the size of the result, or 0 on failure. */
static size_t run_cipher(const struct secret *key, bool wraps, struct bytes input, uint8_t *out)
{
	EVP_CIPHER *cipher = EVP_CIPHER_fetch(digest_context(), "AES-256-WRAP-PAD", NULL);
	EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
	int size = 0;
	if (!cipher || !context ||
	    EVP_CipherInit_ex2(context, cipher, key->data, NULL, wraps, NULL) != 1 ||
	    EVP_CipherUpdate(context, out, &size, input.data, (int)input.size) != 1)
		size = 0;

	EVP_CIPHER_CTX_free(context);
	EVP_CIPHER_free(cipher);
	return (size_t)size;
}

/* Wraps the PKCS #8 structure again, without any bytes that follow it. */
static CK_RV remove_padding(const struct secret *aes_value, struct buf *wrapped)
{
	struct secret *encoded = secret_create(NULL, wrapped->size);
	if (!encoded)
		return CKR_HOST_MEMORY;

	size_t padded_size = run_cipher(
		aes_value, false, (struct bytes){ wrapped->data, wrapped->size }, encoded->data);
	const unsigned char *content = encoded->data;
	long size = 0;
	int tag = 0, class = 0;

	wrapped->size = 0;
	if (ASN1_get_object(&content, &size, &tag, &class, (long)padded_size) ==
	    V_ASN1_CONSTRUCTED) {
		struct bytes exact = { encoded->data, (size_t)(content + size - encoded->data) };
		wrapped->size = run_cipher(aes_value, true, exact, wrapped->data);
	}

	secret_destroy(encoded);
	return wrapped->size ? CKR_OK : CKR_WRAPPED_KEY_INVALID;
}

/* RFC 5649 is deterministic, so a result that comes twice is free of a passing fault. */
static CK_RV wrap_until_repeated(struct rsa_aes_wrap *wrap, CK_MECHANISM mechanism)
{
	uint8_t hashes[WRAPPINGS_MAX][SHA256_SIZE];
	struct buf *wrapped = &wrap->wrapped_key;

	for (size_t i = 0; i < WRAPPINGS_MAX; i++) {
		CK_RV rv = wrapping_wrap_key(wrap->request->session, mechanism, wrap->aes_key,
		                             wrap->request->key, wrapped);
		if (rv != CKR_OK)
			return rv;

		sha256(&(struct bytes){ wrapped->data, wrapped->size }, 1, hashes[i]);
		for (size_t earlier = 0; earlier < i; earlier++)
			if (memcmp(hashes[earlier], hashes[i], SHA256_SIZE) == 0)
				return CKR_OK;
	}
	return CKR_DEVICE_ERROR;
}

/* The slot's AES key must be the one that this host has encrypted. Only a sample is opened. */
static CK_RV check_sample(const struct secret *aes_value, const struct buf *sample)
{
	uint8_t value[2 * WRAPPING_KEY_SIZE];
	size_t size = run_cipher(aes_value, false, (struct bytes){ sample->data, sample->size },
	                         value);

	secret_wipe(value, sizeof value);
	return size ? CKR_OK : CKR_WRAPPED_KEY_INVALID;
}

static enum err wrap_under_aes(struct rsa_aes_wrap *wrap, struct complaint *complaint)
{
	const struct rsa_wrap_request *request = wrap->request;
	CK_MECHANISM mechanism = { 0, NULL, 0 };
	CK_RV rv = wrapping_find_mechanism(request->session, wrap->aes_key, WRAP_RFC5649,
	                                   &mechanism.mechanism, &wrap->wrapped_key);
	if (rv == CKR_OK && wrap->aes_value)
		rv = check_sample(wrap->aes_value, &wrap->wrapped_key);
	if (rv != CKR_OK)
		return key_explain(rv, complaint, "the slot cannot wrap by RFC 5649");

	rv = wrap_until_repeated(wrap, mechanism);
	if (rv == CKR_KEY_NOT_WRAPPABLE)
		return complain(
			complaint, ERR_REFUSED,
			"the cluster's tokens cannot wrap a key of this type; `cratond extract` "
			"puts a slot's keys into a token of the domain (migrating.md)");

	if (rv == CKR_OK && wrap->aes_value && request->is_private_key)
		rv = remove_padding(wrap->aes_value, &wrap->wrapped_key);
	return key_explain(rv, complaint, "the key cannot be wrapped");
}

/* ---- The two forms */

static enum err join_halves(const struct rsa_aes_wrap *wrap, struct buf *out,
                            struct complaint *complaint)
{
	buf_init(out, wrap->wrapped_aes.size + wrap->wrapped_key.size);
	buf_add(out, wrap->wrapped_aes.data, wrap->wrapped_aes.size);
	buf_add(out, wrap->wrapped_key.data, wrap->wrapped_key.size);
	return out->failed ? complain(complaint, ERR_NO_MEMORY, "out of memory") : ERR_OK;
}

/* Opens the wrapped key with this host's AES key, and encrypts its value with RSA-OAEP. */
static enum err reencrypt_on_host(const struct rsa_aes_wrap *wrap, struct buf *out,
                                  struct complaint *complaint)
{
	const struct buf *wrapped = &wrap->wrapped_key;
	struct secret *value = secret_create(NULL, wrapped->size);
	if (!value)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	size_t size = run_cipher(wrap->aes_value, false,
	                         (struct bytes){ wrapped->data, wrapped->size }, value->data);
	size_t expected = wrap->request->secret_size;

	enum err err;
	if (size && (size == expected || !expected))
		err = encrypt_on_host(wrap->request, (struct bytes){ value->data, size }, out,
		                      complaint);
	else
		err = key_explain(CKR_WRAPPED_KEY_INVALID, complaint, "the key cannot be wrapped");

	secret_destroy(value);
	return err;
}

/* RFC 8017, section 7.1.1, limits the length. */
static enum err check_plain_form(const struct rsa_wrap_request *request,
                                 struct complaint *complaint)
{
	if (request->is_private_key)
		return complain(complaint, ERR_REFUSED,
		                "--format rsa-oaep is for AES and HMAC keys; export a private key "
		                "without it");

	size_t hash_size = (size_t)EVP_MD_get_size(EVP_get_digestbyname(request->hash->name));
	size_t size_max = request->recipient->modulus_size - (2 * hash_size) - 2;
	if (request->secret_size > size_max)
		return complain(
			complaint, ERR_REFUSED,
			"the key has %zu bytes, and RSA-OAEP with %s takes at most %zu for this "
			"recipient; use a longer RSA key, or leave out --format rsa-oaep",
			request->secret_size, request->hash->name, size_max);
	return ERR_OK;
}

/* The key is wrapped last, so that the audit trail has no export that another step prevented. */
enum err rsa_wrap_key(const struct rsa_wrap_request *request, struct buf *out,
                      struct complaint *complaint)
{
	enum err err = request->is_plain ? check_plain_form(request, complaint) : ERR_OK;
	if (err != ERR_OK)
		return err;
	if (request->is_plain && !request->is_on_host)
		return encrypt_in_slot(request, request->key, out, complaint);

	struct rsa_aes_wrap wrap = { .request = request };
	if (request->is_on_host)
		err = make_aes_on_host(&wrap, complaint);
	else
		err = make_aes_in_slot(&wrap, complaint);
	if (err == ERR_OK)
		err = wrap_under_aes(&wrap, complaint);

	if (err == ERR_OK && request->is_plain)
		err = reencrypt_on_host(&wrap, out, complaint);
	else if (err == ERR_OK)
		err = join_halves(&wrap, out, complaint);

	secret_destroy(wrap.aes_value);
	buf_finish(&wrap.wrapped_aes);
	buf_finish(&wrap.wrapped_key);
	return err;
}
