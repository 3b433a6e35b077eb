#include "backend/key/check_value.h"
#include "backend/domain/domain_private.h"
#include "backend/key/seal_private.h"
#include "backend/token/adapt.h"
#include "backend/token/answer.h"
#include "common/cryptoki/key/key_types.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include <openssl/err.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#define RESULT_SIZE_MAX 20 /* the size of a SHA-1 digest, which also holds a cipher block */
#define CONTROL_KEY_SIZE 32
#define DEFERRED_LENGTH_MIN 16
#define DEFERRED_LENGTH_MAX 64

struct checked_key {
	struct domain *domain;
	const struct module *module;
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key;
	const Craton__Object *object;
};

static CK_RV encrypt_zeros(const struct checked_key *checked, CK_OBJECT_HANDLE key,
                           CK_MECHANISM_TYPE type, CK_BYTE out[RESULT_SIZE_MAX])
{
	CK_BYTE zeros[RESULT_SIZE_MAX] = { 0 };
	CK_ULONG size = mechanism_facts(type)->block_size, written = RESULT_SIZE_MAX;

	CK_RV rv = checked->module->p11->C_EncryptInit(checked->session,
	                                               &(CK_MECHANISM){ type, NULL, 0 }, key);
	if (rv == CKR_OK)
		rv = checked->module->p11->C_Encrypt(checked->session, zeros, size, out, &written);
	if (rv == CKR_OK && written != size)
		return CKR_FUNCTION_FAILED;
	return rv;
}

/* Computes the check value of a cipher's key by encrypting a block of zeros. If the key is not
 * allowed to encrypt, a temporary copy with CKA_ENCRYPT is unwrapped from its seal. */
static CK_RV compute_by_cipher(const struct checked_key *checked, CK_MECHANISM_TYPE type,
                               CK_BYTE out[RESULT_SIZE_MAX])
{
	CK_OBJECT_HANDLE encrypting = 0;
	if (object_flag(checked->object, CKA_ENCRYPT, false))
		return encrypt_zeros(checked, checked->key, type, out);

	CK_RV rv = unseal_for_encryption(checked->domain, checked->session, checked->object,
	                                 &encrypting);
	if (rv != CKR_OK)
		return rv;

	rv = encrypt_zeros(checked, encrypting, type, out);
	if (checked->module->p11->C_DestroyObject(checked->session, encrypting) != CKR_OK)
		return CKR_DEVICE_ERROR;
	return rv;
}

/* Computes the check value of a generic secret, which is the start of its SHA-1 digest.
 * C_DigestFinal is called even if C_DigestKey fails, because some tokens leave the operation open
 * after that failure. */
static CK_RV compute_by_digest(const struct checked_key *checked, CK_BYTE out[RESULT_SIZE_MAX])
{
	CK_FUNCTION_LIST *p11 = checked->module->p11;
	CK_ULONG size = RESULT_SIZE_MAX;
	CK_RV rv = p11->C_DigestInit(checked->session, &(CK_MECHANISM){ CKM_SHA_1, NULL, 0 });
	if (rv != CKR_OK)
		return rv;

	rv = p11->C_DigestKey(checked->session, checked->key);
	CK_RV ended = p11->C_DigestFinal(checked->session, out, &size);
	return rv == CKR_OK ? ended : rv;
}

CK_RV check_value_digest_key(const struct module *module, CK_SESSION_HANDLE session,
                             CK_OBJECT_HANDLE key, uint8_t out[CHECK_VALUE_SIZE])
{
	const struct checked_key checked = { .module = module, .session = session, .key = key };
	CK_BYTE digest[RESULT_SIZE_MAX] = { 0 };
	CK_RV rv = compute_by_digest(&checked, digest);

	memcpy(out, digest, CHECK_VALUE_SIZE);
	secret_wipe(digest, sizeof digest);
	return rv;
}

static bool is_generic(const struct key_type *type)
{
	return type && type->layout == KEY_LAYOUT_SIZED_SECRET && !(type->uses & CKF_ENCRYPT);
}

static CK_RV compute_check(const struct checked_key *checked, CK_BYTE out[RESULT_SIZE_MAX])
{
	const struct key_type *type = key_type_find(object_key_type(checked->object));
	if (type && type->check)
		return compute_by_cipher(checked, type->check, out);
	if (is_generic(type))
		return compute_by_digest(checked, out);
	return CKR_FUNCTION_NOT_SUPPORTED;
}

/* Compares `given` with the CKA_CHECK_VALUE that the token itself reports for the key. */
static enum key_match compare_told(const struct checked_key *checked,
                                   const Craton__Attribute *given)
{
	CK_BYTE told[CHECK_VALUE_SIZE];
	CK_ATTRIBUTE attribute = { CKA_CHECK_VALUE, told, sizeof told };
	CK_RV rv = checked->module->p11->C_GetAttributeValue(checked->session, checked->key,
	                                                     &attribute, 1);
	if (rv != CKR_OK || attribute.ulValueLen != sizeof told)
		return KEY_UNTESTED;

	bool is_same = secret_equal(told, sizeof told, given->value.data, given->value.len);
	return is_same ? KEY_MATCHES : KEY_DIFFERS;
}

static CK_RV set_check(const struct checked_key *checked, const CK_BYTE *check,
                       Craton__Object *object)
{
	const Craton__Attribute *given = object_get(object, CKA_CHECK_VALUE);
	if (given) {
		if (!secret_equal(given->value.data, given->value.len, check, CHECK_VALUE_SIZE))
			return CKR_ATTRIBUTE_VALUE_INVALID;
		return CKR_OK;
	}

	CK_RV rv = object_set_value(object, CKA_CHECK_VALUE,
	                            (struct bytes){ check, CHECK_VALUE_SIZE });
	if (rv != CKR_OK || !object->sealed || !object->sealed->mac.len)
		return rv;

	return seal_set_mac(checked->domain, checked->session, object);
}

bool check_value_needs_seal(const Craton__Object *object)
{
	const struct key_type *type = key_type_find(object_key_type(object));
	return type && type->check && !object_flag(object, CKA_ENCRYPT, false);
}

CK_RV check_value_complete(struct domain *domain, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                           Craton__Object *object)
{
	const struct checked_key checked = { domain, token_module(domain_token(domain)), session,
		                             key, object };
	const Craton__Attribute *given = object_get(object, CKA_CHECK_VALUE);
	CK_BYTE result[RESULT_SIZE_MAX] = { 0 };

	object->defers_check_value = check_value_is_deferred(object);
	if (object_class(object) != CKO_SECRET_KEY || object->defers_check_value)
		return CKR_OK;
	if (given && given->value.len == 0)
		return CKR_OK;
	if (given && compare_told(&checked, given) == KEY_MATCHES)
		return CKR_OK;

	CK_RV rv = compute_check(&checked, result);
	if (rv == CKR_OK)
		rv = set_check(&checked, result, object);
	else if (!answer_is_transient(rv))
		rv = CKR_OK;

	secret_wipe(result, sizeof result);
	return rv;
}

/* ---- Deferring the computation until an application asks for the check value */

/* Returns true for the lengths of secret keys that every token unwraps without changing them, such
 * as by padding. Only such a key's check value can be deferred, because any member must be able to
 * compute it later from the unwrapped key. */
static bool is_usual_length(uint64_t length)
{
	return length % 8 == 0 && length >= DEFERRED_LENGTH_MIN && length <= DEFERRED_LENGTH_MAX;
}

/* Returns true if the key's type and length allow its check value to be deferred. `unknown_length`
 * is assumed as the length if the object has no CKA_VALUE_LEN. */
static bool may_defer(const Craton__Object *object, uint64_t unknown_length)
{
	CK_KEY_TYPE type = object_key_type(object);
	return object_class(object) == CKO_SECRET_KEY &&
	       (type == CKK_AES || is_generic(key_type_find(type))) &&
	       is_usual_length(object_number(object, CKA_VALUE_LEN, unknown_length));
}

bool check_value_is_deferred(const Craton__Object *object)
{
	return object->defers_check_value && !object_get(object, CKA_CHECK_VALUE) &&
	       may_defer(object, 0);
}

static enum observation choose_observation(const Craton__Object *object)
{
	if (object_key_type(object) != CKK_AES)
		return OBSERVED_DIGEST_CHECK;
	return check_value_needs_seal(object) ? OBSERVED_AES_CHECK_ONLY : OBSERVED_AES_CHECK;
}

/* Decides whether the check value of the new key `object` is computed now, or deferred until an
 * application asks for it. The later computation needs AES-ECB or SHA-1, which a token may refuse
 * although it reports the check values of new keys. So a check value is deferred only after
 * check_value_try has succeeded once on this token. */
struct check_plan check_value_plan(struct domain *domain, Craton__Object *object)
{
	bool is_given = object_get(object, CKA_CHECK_VALUE);
	bool is_wanted = object->defers_check_value && !is_given &&
	                 may_defer(object, DEFERRED_LENGTH_MIN);

	object->defers_check_value = is_wanted &&
	                             domain_has_observed(domain, choose_observation(object), true);
	bool is_trial = is_wanted && !object->defers_check_value &&
	                !domain_has_observed(domain, choose_observation(object), false);
	return (struct check_plan){ is_given, is_trial };
}

static CK_RV compute_from_seal(struct domain *domain, CK_SESSION_HANDLE session,
                               const Craton__Object *object, CK_OBJECT_HANDLE *key,
                               uint8_t out[CHECK_VALUE_SIZE])
{
	CK_BYTE result[RESULT_SIZE_MAX] = { 0 };
	CK_RV rv = CKR_OK;
	if (!check_value_needs_seal(object))
		rv = unseal_checked(domain, session, object, key);

	if (rv == CKR_OK) {
		const struct checked_key checked = { domain, token_module(domain_token(domain)),
			                             session, *key, object };
		rv = compute_check(&checked, result);
	}

	memcpy(out, result, CHECK_VALUE_SIZE);
	secret_wipe(result, sizeof result);
	return rv;
}

CK_RV check_value_try(struct domain *domain, CK_SESSION_HANDLE session,
                      const Craton__Object *object)
{
	const Craton__Attribute *known = object_get(object, CKA_CHECK_VALUE);
	uint8_t computed[CHECK_VALUE_SIZE];
	CK_OBJECT_HANDLE key = 0;
	if (!may_defer(object, 0))
		return CKR_OK;

	CK_RV rv = compute_from_seal(domain, session, object, &key, computed);
	bool is_same = rv == CKR_OK && known &&
	               secret_equal(computed, sizeof computed, known->value.data, known->value.len);
	if (!answer_is_transient(rv))
		domain_observe(domain, choose_observation(object), is_same);

	CK_RV destroyed = CKR_OK;
	if (key)
		destroyed = token_functions(domain_token(domain))->C_DestroyObject(session, key);
	return rv == CKR_OK ? destroyed : rv;
}

CK_RV check_value_compute(struct domain *domain, const Craton__Object *object,
                          uint8_t out[CHECK_VALUE_SIZE])
{
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key = 0;
	CK_RV rv = token_borrow(domain_token(domain), &session);
	if (rv != CKR_OK)
		return rv;

	rv = compute_from_seal(domain, session, object, &key, out);
	seal_session_return(domain, session, rv, &key, 1);

	if (rv != CKR_OK && answer_classify(rv) == ANSWER_CALL)
		return CKR_FUNCTION_NOT_SUPPORTED;
	return rv;
}

/* ---- Comparing a key in the token with a check value */

static CK_RV compare_computed(const struct checked_key *checked,
                              const uint8_t expected[CHECK_VALUE_SIZE], enum key_match *out)
{
	CK_BYTE result[RESULT_SIZE_MAX] = { 0 };
	CK_RV rv = compute_check(checked, result);
	if (rv != CKR_OK)
		*out = KEY_UNTESTED;
	else if (secret_equal(result, CHECK_VALUE_SIZE, expected, CHECK_VALUE_SIZE))
		*out = KEY_MATCHES;
	else
		*out = KEY_DIFFERS;

	secret_wipe(result, sizeof result);
	return answer_ignore_refusal(rv);
}

CK_RV check_value_compare(struct domain *domain, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                          const Craton__Object *object, enum key_match *out)
{
	const struct checked_key checked = { domain, token_module(domain_token(domain)), session,
		                             key, object };
	const Craton__Attribute *stored = object_get(object, CKA_CHECK_VALUE);
	*out = KEY_UNTESTED;
	if (!stored || stored->value.len != CHECK_VALUE_SIZE || check_value_needs_seal(object))
		return CKR_OK;

	return compare_computed(&checked, stored->value.data, out);
}

CK_RV check_value_compare_copy(struct domain *domain, CK_SESSION_HANDLE session,
                               CK_OBJECT_HANDLE key, const Craton__Object *object)
{
	const struct checked_key checked = { domain, token_module(domain_token(domain)), session,
		                             key, object };
	uint8_t expected[CHECK_VALUE_SIZE];
	CK_OBJECT_HANDLE copy = 0;
	CK_RV rv = compute_from_seal(domain, session, object, &copy, expected);
	if (copy && checked.module->p11->C_DestroyObject(session, copy) != CKR_OK)
		return CKR_DEVICE_ERROR;

	enum key_match match = KEY_UNTESTED;
	if (rv == CKR_OK)
		rv = compare_computed(&checked, expected, &match);
	return match == KEY_MATCHES || answer_is_transient(rv) ? rv : CKR_WRONG_RESULT;
}

CK_RV check_value_confirm(struct domain *domain, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                          const Craton__Object *object)
{
	const struct checked_key checked = { domain, token_module(domain_token(domain)), session,
		                             key, object };
	const Craton__Attribute *stored = object_get(object, CKA_CHECK_VALUE);
	if (!stored || stored->value.len != CHECK_VALUE_SIZE)
		return CKR_OK;

	enum key_match told = compare_told(&checked, stored);
	if (told == KEY_MATCHES)
		return CKR_OK;

	enum key_match computed;
	CK_RV rv = compare_computed(&checked, stored->value.data, &computed);
	if (rv != CKR_OK || computed == KEY_MATCHES)
		return rv;
	return told == KEY_DIFFERS || computed == KEY_DIFFERS ? CKR_WRONG_RESULT : CKR_OK;
}

bool check_value_is_reliable(struct domain *domain, CK_SESSION_HANDLE session)
{
	struct checked_key checked = { .module = token_module(domain_token(domain)),
		                       .session = session };
	struct physical template_ = { .count = 0 };
	physical_secret(&template_, CKK_AES, true);
	physical_flag(&template_, CKA_ENCRYPT, true);
	physical_number(&template_, CKA_VALUE_LEN, CONTROL_KEY_SIZE);

	CK_RV rv = module_generate_key(checked.module, session,
	                               &(CK_MECHANISM){ CKM_AES_KEY_GEN, NULL, 0 }, template_.list,
	                               template_.count, &checked.key);
	if (rv != CKR_OK)
		return false;

	CK_BYTE result[RESULT_SIZE_MAX] = { 0 };
	const Craton__Attribute computed = { .value = { CHECK_VALUE_SIZE, result } };
	bool is_reliable = encrypt_zeros(&checked, checked.key, CKM_AES_ECB, result) == CKR_OK &&
	                   compare_told(&checked, &computed) == KEY_MATCHES;

	checked.module->p11->C_DestroyObject(session, checked.key);
	return is_reliable;
}

/* ---- Check values that the node computes in software, for keys whose value it knows */

static bool encrypt_zeros_in_node(struct bytes value, CK_BYTE out[RESULT_SIZE_MAX])
{
	static const uint8_t zeros[16];
	char name[40];
	snprintf(name, sizeof name, "AES-%zu-ECB", 8 * value.size);

	int size = 0;
	EVP_CIPHER *cipher = EVP_CIPHER_fetch(digest_context(), name, NULL);
	EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
	bool is_done = cipher && context &&
	               EVP_EncryptInit_ex2(context, cipher, value.data, NULL, NULL) == 1 &&
	               EVP_EncryptUpdate(context, out, &size, zeros, sizeof zeros) == 1;

	EVP_CIPHER_CTX_free(context);
	EVP_CIPHER_free(cipher);
	return is_done;
}

static bool compute_in_node(const Craton__Object *object, struct bytes value,
                            uint8_t out[CHECK_VALUE_SIZE])
{
	CK_BYTE result[RESULT_SIZE_MAX] = { 0 };
	bool is_done = false;

	ERR_set_mark();
	if (object_key_type(object) == CKK_AES)
		is_done = encrypt_zeros_in_node(value, result);
	else if (is_generic(key_type_find(object_key_type(object))))
		is_done = EVP_Q_digest(digest_context(), "SHA1", NULL, value.data, value.size,
		                       result, NULL) == 1;
	ERR_pop_to_mark();

	memcpy(out, result, CHECK_VALUE_SIZE);
	secret_wipe(result, sizeof result);
	return is_done;
}

bool check_value_fits(const Craton__Object *object, struct bytes value)
{
	struct bytes stored = attribute_bytes(object_get(object, CKA_CHECK_VALUE));
	uint8_t computed[CHECK_VALUE_SIZE];
	return stored.size && compute_in_node(object, value, computed) &&
	       secret_equal(computed, sizeof computed, stored.data, stored.size);
}

CK_RV check_value_compare_import(struct domain *domain, CK_SESSION_HANDLE session,
                                 CK_OBJECT_HANDLE key, const Craton__Object *object,
                                 struct bytes value)
{
	const struct checked_key checked = { domain, token_module(domain_token(domain)), session,
		                             key, object };
	uint8_t expected[CHECK_VALUE_SIZE];
	if (object_key_type(object) != CKK_AES || check_value_needs_seal(object))
		return CKR_OK;
	if (check_value_fits(object, value) || !compute_in_node(object, value, expected))
		return CKR_OK;

	enum key_match match;
	CK_RV rv = compare_computed(&checked, expected, &match);
	return match == KEY_DIFFERS ? CKR_WRONG_RESULT : rv;
}
