/* Performs the call of a proof in a token, and checks its output. */
#include "common/base/array.h"
#include "common/cryptoki/proof/proof_call.h"
#include "common/messages/bytes.h"
#include <string.h>

/* The longest output is a signature of SLH-DSA, with 49,856 bytes. YubiHSM's module keeps only 16
 * bits of a buffer's size. */
#define OUTPUT_SIZE_MAX UINT16_MAX

#define FLAG(type, value) { type, &(CK_BBOOL){ value }, sizeof(CK_BBOOL) }
#define NUMBER(type, value) { type, &(CK_ULONG){ value }, sizeof(CK_ULONG) }

/* The operation's next call reports a failure of this login. */
static void log_in_for_use(const struct proof_key *key)
{
	if (!key->pin || !attribute_list_bool(&key->attributes, CKA_ALWAYS_AUTHENTICATE, false))
		return;

	key->p11->C_Login(key->session, CKU_CONTEXT_SPECIFIC, key->pin->data, key->pin->size);
}

static CK_RV run_operation(struct proof_call *call, const struct proof_key *key, uint8_t *out,
                           CK_ULONG *size)
{
	CK_C_SignInit begin = key->p11->C_SignInit;
	CK_C_Sign finish = key->p11->C_Sign;
	if (call->use == CKA_ENCRYPT) {
		begin = key->p11->C_EncryptInit;
		finish = key->p11->C_Encrypt;
	} else if (call->use == CKA_DECRYPT) {
		begin = key->p11->C_DecryptInit;
		finish = key->p11->C_Decrypt;
	}

	CK_RV rv = begin(key->session, &call->mechanism, key->handle);
	if (rv != CKR_OK)
		return rv;

	log_in_for_use(key);
	return finish(key->session, call->input, call->input_size, out, size);
}

/* Returns `rv`, or else the failure to destroy the session object that a call has made. */
static CK_RV destroy_made(const struct proof_key *key, CK_OBJECT_HANDLE made, CK_RV rv)
{
	CK_RV destroy_rv = key->p11->C_DestroyObject(key->session, made);
	return rv == CKR_OK ? destroy_rv : rv;
}

static CK_RV run_derivation(struct proof_call *call, const struct proof_key *key, void *out,
                            CK_ULONG *size)
{
	CK_ATTRIBUTE template[] = {
		NUMBER(CKA_CLASS, CKO_SECRET_KEY),
		NUMBER(CKA_KEY_TYPE, CKK_GENERIC_SECRET),
		NUMBER(CKA_VALUE_LEN, call->derived_size),
		FLAG(CKA_TOKEN, false),
		FLAG(CKA_SENSITIVE, false),
		FLAG(CKA_EXTRACTABLE, true),
	};
	CK_OBJECT_HANDLE derived = 0;
	CK_RV rv = key->p11->C_DeriveKey(key->session, &call->mechanism, key->handle, template,
	                                 COUNT(template), &derived);
	if (rv != CKR_OK)
		return rv;

	CK_ATTRIBUTE value = { CKA_VALUE, out, *size };
	rv = key->p11->C_GetAttributeValue(key->session, derived, &value, 1);
	*size = value.ulValueLen;
	return destroy_made(key, derived, rv);
}

static CK_RV run_wrapping(struct proof_call *call, const struct proof_key *key, uint8_t *out,
                          CK_ULONG *size)
{
	CK_ATTRIBUTE template[] = {
		NUMBER(CKA_CLASS, CKO_SECRET_KEY),
		NUMBER(CKA_KEY_TYPE, CKK_AES),
		{ CKA_VALUE, call->input, call->input_size },
		FLAG(CKA_TOKEN, false),
		FLAG(CKA_PRIVATE, true),
		FLAG(CKA_SENSITIVE, true),
		FLAG(CKA_EXTRACTABLE, true),
		FLAG(CKA_WRAP, true),
		FLAG(CKA_DECRYPT, false),
	};
	CK_OBJECT_HANDLE sample = 0;
	CK_RV rv = key->p11->C_CreateObject(key->session, template, COUNT(template), &sample);
	if (rv != CKR_OK)
		return rv;

	rv = key->p11->C_WrapKey(key->session, &call->mechanism, key->handle, sample, out, size);
	return destroy_made(key, sample, rv);
}

static CK_RV encrypt_zeros(const struct proof_key *key, CK_OBJECT_HANDLE aes_key, uint8_t *out,
                           CK_ULONG *size)
{
	uint8_t zeros[PROOF_BLOCK_SIZE] = { 0 }, iv[PROOF_BLOCK_SIZE] = { 0 };
	CK_MECHANISM ecb = { CKM_AES_ECB, NULL, 0 }, cbc = { CKM_AES_CBC, iv, sizeof iv };

	CK_RV rv = key->p11->C_EncryptInit(key->session, &ecb, aes_key);
	if (rv == CKR_MECHANISM_INVALID)
		rv = key->p11->C_EncryptInit(key->session, &cbc, aes_key);
	if (rv != CKR_OK)
		return rv;
	return key->p11->C_Encrypt(key->session, zeros, sizeof zeros, out, size);
}

/* The new key is guarded like one that a node unwraps, which the key's template must allow. */
static CK_RV run_unwrapping(struct proof_call *call, const struct proof_key *key, uint8_t *out,
                            CK_ULONG *size)
{
	CK_ATTRIBUTE template[] = {
		NUMBER(CKA_CLASS, CKO_SECRET_KEY),
		NUMBER(CKA_KEY_TYPE, CKK_AES),
		FLAG(CKA_TOKEN, false),
		FLAG(CKA_PRIVATE, true),
		FLAG(CKA_SENSITIVE, true),
		FLAG(CKA_EXTRACTABLE, true),
		FLAG(CKA_ENCRYPT, true),
		FLAG(CKA_DECRYPT, true),
		FLAG(CKA_WRAP, false),
		FLAG(CKA_UNWRAP, false),
		FLAG(CKA_SIGN, false),
		FLAG(CKA_VERIFY, false),
		FLAG(CKA_DERIVE, false),
		NUMBER(CKA_VALUE_LEN, PROOF_SEED_SIZE),
	};
	CK_OBJECT_HANDLE unwrapped = 0;
	CK_RV rv = CKR_TEMPLATE_INCOMPLETE;

	/* Some tokens refuse the length, and others need it. */
	for (size_t count = COUNT(template) - 1;
	     rv == CKR_TEMPLATE_INCOMPLETE && count <= COUNT(template); count++)
		rv = key->p11->C_UnwrapKey(key->session, &call->mechanism, key->handle, call->input,
		                           call->input_size, template, count, &unwrapped);
	if (rv != CKR_OK)
		return rv;

	return destroy_made(key, unwrapped, encrypt_zeros(key, unwrapped, out, size));
}

static CK_RV run_once(struct proof_call *call, const struct proof_key *key, struct buf *out)
{
	CK_ULONG size = OUTPUT_SIZE_MAX;
	buf_finish(out);
	buf_init(out, size);

	if (key->operate)
		return key->operate(key->context, call, out);

	uint8_t *output = buf_extend(out, size);
	if (!output)
		return CKR_HOST_MEMORY;

	CK_RV rv;
	if (call->use == CKA_DERIVE)
		rv = run_derivation(call, key, output, &size);
	else if (call->use == CKA_WRAP)
		rv = run_wrapping(call, key, output, &size);
	else if (call->use == CKA_UNWRAP)
		rv = run_unwrapping(call, key, output, &size);
	else
		rv = run_operation(call, key, output, &size);

	out->size = rv == CKR_OK && size <= OUTPUT_SIZE_MAX ? size : 0;
	return rv;
}

CK_RV proof_call_run(struct proof_call *call, const struct proof_key *key, struct buf *out)
{
	uint8_t iv[sizeof call->iv];
	memcpy(iv, call->iv, sizeof iv);
	CK_RV rv = run_once(call, key, out);

	/* The standard demands a parameter for Ed448, and some tokens insist on it. */
	if (call->mechanism.mechanism == CKM_EDDSA && rv == CKR_MECHANISM_PARAM_INVALID) {
		CK_EDDSA_PARAMS pure = { .phFlag = CK_FALSE };
		call->mechanism = (CK_MECHANISM){ CKM_EDDSA, &pure, sizeof pure };
		rv = run_once(call, key, out);
		call->mechanism = (CK_MECHANISM){ CKM_EDDSA, NULL, 0 };
		call->may_vary = true;
	}

	/* A token that chooses the IV itself gives another output each time. In other modes than
	 * GCM, it may only have left its chaining value there. */
	bool has_other_iv = memcmp(iv, call->iv, sizeof iv) != 0;
	memcpy(call->iv, iv, sizeof iv);
	call->may_vary |= has_other_iv;
	if (rv == CKR_OK && has_other_iv && call->mechanism.mechanism == CKM_AES_GCM)
		return CKR_MECHANISM_PARAM_INVALID;

	if (rv == CKR_USER_NOT_LOGGED_IN &&
	    attribute_list_bool(&key->attributes, CKA_ALWAYS_AUTHENTICATE, false))
		return CKR_KEY_FUNCTION_NOT_PERMITTED;
	return rv;
}

enum signature_verdict proof_call_check(const struct proof_call *call, EVP_PKEY *public_key,
                                        struct bytes output)
{
	struct bytes input = { call->input, call->input_size };
	struct bytes expected = { call->expected, call->expected_size };
	if (public_key && call->use == CKA_SIGN) {
		enum signature_verdict verdict = signature_check(public_key, &call->mechanism,
		                                                 input, output);
		return verdict == SIGNATURE_OTHER_SALT ? SIGNATURE_RIGHT : verdict;
	}
	if (!public_key || !expected.size)
		return SIGNATURE_UNCHECKED;

	/* Raw RSA leaves the padding before the text. */
	if (call->mechanism.mechanism == CKM_RSA_X_509 && output.size > expected.size) {
		output.data = (const uint8_t *)output.data + output.size - expected.size;
		output.size = expected.size;
	}
	if (bytes_equal(bytes_skip_zeros(output), bytes_skip_zeros(expected)))
		return SIGNATURE_RIGHT;
	return SIGNATURE_WRONG;
}
