#include "backend/key/transfer.h"
#include "backend/key/format/key_info.h"
#include "backend/key/physical.h"
#include "backend/key/format/pkcs8.h"
#include "backend/key/format/rfc5649.h"
#include "backend/token/adapt.h"
#include "backend/token/answer.h"
#include "backend/token/unwrap.h"
#include "common/base/array.h"
#include "common/cryptoki/key/openssl_key.h"
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <stdatomic.h>
#include <string.h>

#define MODULUS_SIZE 256
#define WRAPPING_SIZE_MAX 16u /* a bound for the bytes that RFC 5649 adds */
#define VALUE_SIZE_MAX (ATTRIBUTE_SIZE_MAX + 4 * WRAPPING_SIZE_MAX)

static _Thread_local bool has_exposed_key;

void transfer_note_exposure(void)
{
	has_exposed_key = true;
}

bool transfer_take_exposure(void)
{
	bool result = has_exposed_key;
	has_exposed_key = false;
	return result;
}

/* ---- The node's RSA pair in software, under which the token wraps short secrets for the node */

/* Returns the node's RSA pair, which is generated at the first call and kept until the process
 * ends. Returns NULL on failure. */
static EVP_PKEY *get_node_pair(void)
{
	static _Atomic(EVP_PKEY *) kept;
	EVP_PKEY *first = atomic_load(&kept);
	if (first)
		return first;

	EVP_PKEY *pair = EVP_PKEY_Q_keygen(digest_context(), NULL, "RSA",
	                                   (size_t)(8 * MODULUS_SIZE));
	if (atomic_compare_exchange_strong(&kept, &first, pair))
		return pair;
	EVP_PKEY_free(pair);
	return first;
}

static bool get_modulus(uint8_t out[MODULUS_SIZE])
{
	EVP_PKEY *pair = get_node_pair();
	size_t size;
	return pair &&
	       openssl_key_copy_number(pair, OSSL_PKEY_PARAM_RSA_N, out, MODULUS_SIZE, &size) &&
	       size == MODULUS_SIZE;
}

static CK_RV decrypt_by_oaep(const char *hash, struct bytes wrapped, struct secret **out)
{
	struct secret *value = secret_create(NULL, MODULUS_SIZE);
	if (!value)
		return CKR_HOST_MEMORY;

	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(digest_context(), get_node_pair(), NULL);
	bool is_done = context && EVP_PKEY_decrypt_init(context) == 1 &&
	               EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_OAEP_PADDING) == 1 &&
	               EVP_PKEY_CTX_set_rsa_oaep_md_name(context, hash, NULL) == 1 &&
	               EVP_PKEY_decrypt(context, value->data, &value->size, wrapped.data,
	                                wrapped.size) == 1;
	EVP_PKEY_CTX_free(context);
	if (!is_done) {
		secret_destroy(value);
		return CKR_ENCRYPTED_DATA_INVALID;
	}
	*out = value;
	return CKR_OK;
}

/* ---- The helper keys of one transfer */

struct key_transfer {
	const struct module *module;
	CK_SESSION_HANDLE session;

	/* The node's RSA public key and the AES key that wraps the value, as session objects in the
	 * token. Each is 0 until it has been created. */
	CK_OBJECT_HANDLE public_key, transfer_key;

	/* The value of `transfer_key`, which the node has read from the token. */
	struct secret *transfer_value;
};

static CK_RV create_public_key(struct key_transfer *transfer)
{
	static const uint8_t exponent[] = { 1, 0, 1 };
	uint8_t modulus[MODULUS_SIZE];
	struct physical physical = { .count = 0 };
	if (!get_modulus(modulus))
		return CKR_HOST_MEMORY;

	physical_number(&physical, CKA_CLASS, CKO_PUBLIC_KEY);
	physical_number(&physical, CKA_KEY_TYPE, CKK_RSA);
	physical_flag(&physical, CKA_TOKEN, false);
	physical_flag(&physical, CKA_PRIVATE, false);
	physical_flag(&physical, CKA_WRAP, true);
	physical_flag(&physical, CKA_ENCRYPT, false);
	physical_flag(&physical, CKA_VERIFY, false);
	physical_bytes(&physical, CKA_MODULUS, modulus, sizeof modulus);
	physical_bytes(&physical, CKA_PUBLIC_EXPONENT, exponent, sizeof exponent);

	return module_create_object(transfer->module, transfer->session, physical.list,
	                            physical.count, &transfer->public_key);
}

/* Reads a short secret key by having the token wrap it under the node's RSA key. SHA-1 is tried
 * first and then SHA-256, because some tokens support OAEP only with SHA-1, and others refuse
 * SHA-1. */
static CK_RV read_by_oaep(const struct key_transfer *transfer, CK_OBJECT_HANDLE key,
                          struct secret **out)
{
	static const struct {
		const char *name;
		CK_RSA_PKCS_OAEP_PARAMS parameter;
	} hashes[] = {
		{ "SHA1", { CKM_SHA_1, CKG_MGF1_SHA1, CKZ_DATA_SPECIFIED, NULL, 0 } },
		{ "SHA256", { CKM_SHA256, CKG_MGF1_SHA256, CKZ_DATA_SPECIFIED, NULL, 0 } },
	};

	CK_RV rv = CKR_MECHANISM_INVALID;
	for (size_t i = 0; i < COUNT(hashes) && answer_is_refusal(rv); i++) {
		CK_RSA_PKCS_OAEP_PARAMS parameter = hashes[i].parameter;
		CK_MECHANISM oaep = { CKM_RSA_PKCS_OAEP, &parameter, sizeof parameter };
		CK_BYTE wrapped[MODULUS_SIZE];
		CK_ULONG size = sizeof wrapped;
		rv = transfer->module->p11->C_WrapKey(transfer->session, &oaep,
		                                      transfer->public_key, key, wrapped, &size);
		if (rv == CKR_OK)
			rv = size <= sizeof wrapped
			             ? decrypt_by_oaep(hashes[i].name,
			                               (struct bytes){ wrapped, size }, out)
			             : CKR_DEVICE_ERROR;
	}
	return rv;
}

/* Generates the AES transfer key in the token, and reads its value. `use` is CKA_WRAP or
 * CKA_UNWRAP. The key gets no other use, because strict tokens refuse a key that can also encrypt
 * or decrypt. */
static CK_RV make_transfer_key(struct key_transfer *transfer, CK_ATTRIBUTE_TYPE use)
{
	CK_MECHANISM generation = { CKM_AES_KEY_GEN, NULL, 0 };
	struct physical physical = { .count = 0 };
	physical_number(&physical, CKA_CLASS, CKO_SECRET_KEY);
	physical_number(&physical, CKA_KEY_TYPE, CKK_AES);
	physical_number(&physical, CKA_VALUE_LEN, RFC5649_KEY_SIZE);
	physical_flag(&physical, CKA_TOKEN, false);
	physical_guard(&physical, true, true);
	physical_flag(&physical, CKA_ENCRYPT, false);
	physical_flag(&physical, CKA_DECRYPT, false);
	physical_flag(&physical, CKA_WRAP, use == CKA_WRAP);
	physical_flag(&physical, CKA_UNWRAP, use == CKA_UNWRAP);

	CK_RV rv = module_generate_key(transfer->module, transfer->session, &generation,
	                               physical.list, physical.count, &transfer->transfer_key);
	return rv == CKR_OK
	               ? read_by_oaep(transfer, transfer->transfer_key, &transfer->transfer_value)
	               : rv;
}

/* Destroys the helper keys, and returns the final result of a transfer that has ended with `rv`. A
 * failure that is not transient becomes CKR_FUNCTION_NOT_SUPPORTED. If a helper key cannot be
 * destroyed, the transfer fails. The caller then closes the session, which destroys that key. */
static CK_RV finish_transfer(struct key_transfer *transfer, CK_RV rv)
{
	const CK_OBJECT_HANDLE made[] = { transfer->transfer_key, transfer->public_key };
	secret_destroy(transfer->transfer_value);
	for (size_t i = 0; i < COUNT(made); i++) {
		CK_RV destroyed =
			made[i] ? transfer->module->p11->C_DestroyObject(transfer->session, made[i])
				: CKR_OK;
		rv = rv == CKR_OK ? destroyed : rv;
	}
	return answer_is_refusal(rv) ? CKR_FUNCTION_NOT_SUPPORTED : rv;
}

/* ---- Moving a value into the token */

static CK_RV unwrap_encoded(const struct key_transfer *transfer, struct bytes encoded,
                            CK_ULONG length, const struct physical *physical, CK_OBJECT_HANDLE *out)
{
	CK_MECHANISM key_wrap = { transfer->module->traits.key_wrap, NULL, 0 };
	struct buf wrapped;
	buf_init(&wrapped, VALUE_SIZE_MAX);

	CK_RV rv = encoded.size ? rfc5649_wrap(transfer->transfer_value, encoded, &wrapped)
	                        : CKR_KEY_SIZE_RANGE;
	const struct unwrap_source from = {
		&key_wrap, transfer->transfer_key, { wrapped.data, wrapped.size }, length
	};
	if (rv == CKR_OK)
		rv = unwrap_key_as(transfer->module, transfer->session, &from, physical->list,
		                   physical->count, out);

	buf_finish(&wrapped);
	return rv;
}

/* Gives `key` the CKA_PUBLIC_KEY_INFO of an EC private key, if OpenSSL knows its curve. */
static CK_RV compute_public_value(const CK_ATTRIBUTE *list, CK_ULONG count,
                                  struct attribute_list *key)
{
	struct bytes params = template_find(list, count, CKA_EC_PARAMS);
	if (!params.size)
		return CKR_OK;
	if (attribute_list_set(key, CKA_EC_PARAMS, params.data, params.size) != ERR_OK)
		return CKR_HOST_MEMORY;
	return key_info_set_private(key, template_find(list, count, CKA_VALUE));
}

static CK_RV unwrap_private_key(const struct key_transfer *transfer, const CK_ATTRIBUTE *list,
                                CK_ULONG count, struct physical *physical, CK_OBJECT_HANDLE *out)
{
	CK_ATTRIBUTE_TYPE public_value = transfer->module->traits.ec_public_value;
	struct attribute_list key = { 0 };
	struct secret *encoded = NULL;

	CK_RV rv = compute_public_value(list, count, &key);
	struct bytes point = key_info_point(&key);
	if (public_value && point.size && !template_find(list, count, public_value).size)
		physical_bytes(physical, public_value, point.data, point.size);

	if (rv == CKR_OK)
		rv = pkcs8_encode(list, count, point, &encoded);
	if (rv == CKR_OK)
		rv = unwrap_encoded(transfer, (struct bytes){ encoded->data, encoded->size }, 0,
		                    physical, out);

	secret_destroy(encoded);
	attribute_list_finish(&key);
	return rv;
}

static CK_RV unwrap_template(const struct key_transfer *transfer, const CK_ATTRIBUTE *list,
                             CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	static const CK_OBJECT_CLASS private_class = CKO_PRIVATE_KEY;
	struct bytes class = template_find(list, count, CKA_CLASS),
		     value = template_find(list, count, CKA_VALUE);
	struct physical physical = { .count = 0 };
	for (CK_ULONG i = 0; i < count; i++)
		if (!pkcs8_holds(list[i].type))
			physical_bytes(&physical, list[i].type, list[i].pValue, list[i].ulValueLen);

	if (class.size == sizeof private_class &&
	    memcmp(class.data, &private_class, class.size) == 0)
		return unwrap_private_key(transfer, list, count, &physical, out);
	return unwrap_encoded(transfer, value, value.size, &physical, out);
}

static CK_RV create_wrapped(const struct module *module, CK_SESSION_HANDLE session,
                            const CK_ATTRIBUTE *list, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	struct key_transfer transfer = { .module = module, .session = session };
	CK_OBJECT_HANDLE key = 0;

	CK_RV rv = create_public_key(&transfer);
	if (rv == CKR_OK)
		rv = make_transfer_key(&transfer, CKA_UNWRAP);
	if (rv == CKR_OK)
		rv = unwrap_template(&transfer, list, count, &key);

	bool is_made = rv == CKR_OK;
	rv = finish_transfer(&transfer, rv);
	if (rv == CKR_OK)
		*out = key;
	else if (is_made)
		module->p11->C_DestroyObject(session, key);
	return rv;
}

/* Returns true if `rv` from C_CreateObject may mean that the token's policy forbids importing a key
 * in the clear. That can happen even if traits.takes_clear_keys is true, because that flag comes
 * from a test with short secret keys only. */
static bool may_be_policy(CK_RV rv)
{
	return rv == CKR_FUNCTION_NOT_SUPPORTED || rv == CKR_ACTION_PROHIBITED ||
	       rv == CKR_FUNCTION_REJECTED || rv == CKR_TEMPLATE_INCONSISTENT;
}

CK_RV transfer_create_key(const struct module *module, CK_SESSION_HANDLE session,
                          const CK_ATTRIBUTE *list, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	transfer_note_exposure();

	CK_RV direct = module->traits.takes_clear_keys
	                       ? module_create_object(module, session, list, count, out)
	                       : CKR_FUNCTION_NOT_SUPPORTED;
	if (!may_be_policy(direct))
		return direct;

	CK_RV rv = create_wrapped(module, session, list, count, out);
	return rv == CKR_FUNCTION_NOT_SUPPORTED ? direct : rv;
}

/* ---- Reading a value from the token */

static CK_RV read_in_clear(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                           CK_ATTRIBUTE_TYPE type, struct secret **out)
{
	CK_ATTRIBUTE attribute = { type, NULL, 0 };
	CK_RV rv = p11->C_GetAttributeValue(session, key, &attribute, 1);
	if (rv != CKR_OK)
		return rv;
	if (attribute.ulValueLen > VALUE_SIZE_MAX)
		return attribute.ulValueLen == CK_UNAVAILABLE_INFORMATION ? CKR_ATTRIBUTE_SENSITIVE
		                                                          : CKR_DEVICE_ERROR;

	struct secret *value = secret_create(NULL, attribute.ulValueLen);
	if (!value)
		return CKR_HOST_MEMORY;

	attribute.pValue = value->data;
	rv = p11->C_GetAttributeValue(session, key, &attribute, 1);
	if (rv == CKR_OK && attribute.ulValueLen > value->size)
		rv = CKR_DEVICE_ERROR;
	if (rv != CKR_OK) {
		secret_destroy(value);
		return rv;
	}

	value->size = attribute.ulValueLen;
	*out = value;
	return CKR_OK;
}

static CK_RV read_by_key_wrap(struct key_transfer *transfer, CK_OBJECT_HANDLE key,
                              struct secret **out)
{
	CK_FUNCTION_LIST *p11 = transfer->module->p11;
	CK_MECHANISM key_wrap = { transfer->module->traits.key_wrap, NULL, 0 };
	CK_ULONG size = 0;
	struct buf wrapped;

	CK_RV rv = make_transfer_key(transfer, CKA_WRAP);
	if (rv == CKR_OK)
		rv = p11->C_WrapKey(transfer->session, &key_wrap, transfer->transfer_key, key, NULL,
		                    &size);
	if (rv != CKR_OK)
		return rv;

	/* NSS 3.87 reports the size of the key instead of that of its wrapping, so add some space.
	 */
	size += WRAPPING_SIZE_MAX;
	buf_init(&wrapped, VALUE_SIZE_MAX);
	rv = buf_extend(&wrapped, size)
	             ? p11->C_WrapKey(transfer->session, &key_wrap, transfer->transfer_key, key,
	                              wrapped.data, &size)
	             : CKR_HOST_MEMORY;
	if (rv == CKR_OK)
		rv = size <= wrapped.size
		             ? rfc5649_unwrap(transfer->transfer_value,
		                              (struct bytes){ wrapped.data, size }, out)
		             : CKR_DEVICE_ERROR;

	buf_finish(&wrapped);
	return rv;
}

static CK_RV read_private_key(struct key_transfer *transfer, CK_OBJECT_HANDLE key,
                              CK_ATTRIBUTE_TYPE type, struct secret **out)
{
	struct secret *encoded = NULL;
	CK_RV rv = read_by_key_wrap(transfer, key, &encoded);
	if (rv != CKR_OK)
		return rv;

	struct bytes info = { encoded->data, encoded->size }, part = pkcs8_find(info, type);
	if (!part.size && !pkcs8_find(info, CKA_SEED).size && type != CKA_SEED)
		rv = CKR_FUNCTION_NOT_SUPPORTED;
	else if (!(*out = secret_create(part.data, part.size)))
		rv = CKR_HOST_MEMORY;

	secret_destroy(encoded);
	return rv;
}

/* Reads a secret key by wrapping it. RSA-OAEP is tried first, because it keeps the key's exact
 * length on every token. AES key wrap is the fallback, for example for a key that is too long for
 * OAEP. */
static CK_RV read_secret_key(struct key_transfer *transfer, CK_OBJECT_HANDLE key,
                             struct secret **out)
{
	CK_RV rv = read_by_oaep(transfer, key, out);
	return answer_is_refusal(rv) ? read_by_key_wrap(transfer, key, out) : rv;
}

static CK_RV read_wrapped(const struct module *module, CK_SESSION_HANDLE session,
                          CK_OBJECT_HANDLE key, CK_ATTRIBUTE_TYPE type, struct secret **out)
{
	struct key_transfer transfer = { .module = module, .session = session };
	struct secret *value = NULL;
	CK_OBJECT_CLASS class = CKO_SECRET_KEY;

	CK_RV rv = module->p11->C_GetAttributeValue(
		session, key, &(CK_ATTRIBUTE){ CKA_CLASS, &class, sizeof class }, 1);
	if (rv == CKR_OK)
		rv = create_public_key(&transfer);
	if (rv == CKR_OK)
		rv = class == CKO_PRIVATE_KEY ? read_private_key(&transfer, key, type, &value)
		                              : read_secret_key(&transfer, key, &value);

	rv = finish_transfer(&transfer, rv);
	if (rv == CKR_OK)
		*out = value;
	else
		secret_destroy(value);
	return rv;
}

CK_RV transfer_read_value(const struct module *module, CK_SESSION_HANDLE session,
                          CK_OBJECT_HANDLE key, CK_ATTRIBUTE_TYPE type, struct secret **out)
{
	CK_RV rv = read_in_clear(module->p11, session, key, type, out);

	/* If the token hides the value, read it by wrapping the key. A token that is known to hide
	 * key values may deny that the key has the attribute, instead of returning
	 * CKR_ATTRIBUTE_SENSITIVE. So on such a token, any refusal counts as hiding. */
	bool hides_values = module->traits.hides_secrets || module->traits.hides_private_keys;
	bool is_hidden = rv == CKR_ATTRIBUTE_SENSITIVE || (hides_values && answer_is_refusal(rv));
	if (is_hidden)
		rv = read_wrapped(module, session, key, type, out);

	if (rv == CKR_OK)
		transfer_note_exposure();
	return rv;
}

CK_RV transfer_compare_reads(CK_RV rv, struct secret **value, CK_RV again_rv, struct secret *again)
{
	bool is_same = rv == again_rv;
	if (is_same && rv == CKR_OK)
		is_same = secret_equal((*value)->data, (*value)->size, again->data, again->size);
	secret_destroy(again);
	if (is_same)
		return rv;

	if (rv == CKR_OK) {
		secret_destroy(*value);
		*value = NULL;
	}
	return answer_is_transient(again_rv) ? again_rv : CKR_WRONG_RESULT;
}

CK_RV transfer_read_twice(const struct module *module, CK_SESSION_HANDLE session,
                          CK_OBJECT_HANDLE key, CK_ATTRIBUTE_TYPE type, struct secret **out)
{
	CK_RV rv = transfer_read_value(module, session, key, type, out);
	if (answer_is_transient(rv))
		return rv;

	struct secret *again = NULL;
	CK_RV again_rv = transfer_read_value(module, session, key, type, &again);
	return transfer_compare_reads(rv, out, again_rv, again);
}
