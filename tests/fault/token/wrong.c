#include "tests/fault/token/wrong.h"
#include "tests/fault/token/faults.h"
#include "tests/fault/token/other_key.h"
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

/* Two sessions share a place if their handles differ by a multiple of this. */
#define SESSION_PLACES 65536

static CK_FUNCTION_LIST *inner;
static _Atomic CK_MECHANISM_TYPE session_mechanisms[SESSION_PLACES];

static struct token_result describe_call(enum function function, const CK_MECHANISM *mechanism)
{
	return (struct token_result){ function, mechanism ? mechanism->mechanism : WRONG_ANY };
}

static struct token_result describe_operation(enum function function, CK_SESSION_HANDLE session)
{
	return (struct token_result){ function, session_mechanisms[session % SESSION_PLACES] };
}

static CK_RV remember_mechanism(CK_SESSION_HANDLE session, const CK_MECHANISM *mechanism, CK_RV rv)
{
	if (rv == CKR_OK && mechanism)
		session_mechanisms[session % SESSION_PLACES] = mechanism->mechanism;
	return rv;
}

static void flip_bit(CK_BYTE *bytes, CK_ULONG size)
{
	struct faults faults;
	faults_now(&faults);
	CK_ULONG bit = faults.wrong_bit == WRONG_ANY ? size / 2 * 8 + 2 : faults.wrong_bit;
	bytes[bit / 8 % size] ^= (CK_BYTE)(1 << bit % 8);
}

static CK_RV falsify_bytes(struct token_result result, CK_RV rv, void *bytes, const CK_ULONG *size)
{
	if (rv == CKR_OK && bytes && *size && faults_count_result(result, WRONG_RESULT)) {
		flip_bit(bytes, *size);
		faults_report_wrong(result.function);
	}
	return rv;
}

static CK_RV falsify_output(struct token_result result, CK_RV rv, void *bytes, CK_ULONG *size)
{
	if (rv == CKR_OK && bytes && *size > 2 && faults_count_result(result, WRONG_SHORT)) {
		*size -= 2;
		faults_report_wrong(result.function);
	}
	return falsify_bytes(result, rv, bytes, size);
}

static CK_RV falsify_verdict(struct token_result result, CK_RV rv)
{
	bool is_verdict = rv == CKR_OK || rv == CKR_SIGNATURE_INVALID;
	if (!is_verdict || !faults_count_result(result, WRONG_RESULT))
		return rv;

	faults_report_wrong(result.function);
	return rv == CKR_OK ? CKR_SIGNATURE_INVALID : CKR_OK;
}

static bool replace_key(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *key, CK_ULONG size,
                        enum wrong_effect effect)
{
	struct model_key model = { inner, session, *key, size };
	CK_OBJECT_HANDLE other = effect == WRONG_STUCK ? other_key_create_constant(&model)
	                                               : other_key_create(&model);
	if (other == CK_INVALID_HANDLE)
		return false;

	inner->C_DestroyObject(session, *key);
	*key = other;
	return true;
}

static bool falsify_key(struct token_result result, enum wrong_effect effect,
                        CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *key, CK_ULONG size)
{
	if (!faults_count_result(result, effect) || !replace_key(session, key, size, effect))
		return false;

	faults_report_wrong(result.function);
	return true;
}

/* The size of the key in an AES key wrap, with its padding; 0 for other mechanisms. */
static CK_ULONG infer_key_size(const CK_MECHANISM *mechanism, CK_ULONG wrapped_size)
{
	CK_MECHANISM_TYPE type = mechanism->mechanism;
	if (type == CKM_AES_KEY_WRAP || type == CKM_AES_KEY_WRAP_PAD ||
	    type == CKM_AES_KEY_WRAP_KWP)
		return wrapped_size - 8;
	return 0;
}

/* ---- functions that share a shape */

#define INIT(name) \
	static CK_RV wrong_##name(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, \
	                          CK_OBJECT_HANDLE key) \
	{ \
		return remember_mechanism(session, mechanism, \
		                          inner->name(session, mechanism, key)); \
	}

#define OUTPUT(name) \
	static CK_RV wrong_##name(CK_SESSION_HANDLE session, CK_BYTE *in, CK_ULONG in_size, \
	                          CK_BYTE *out, CK_ULONG *size) \
	{ \
		CK_RV rv = inner->name(session, in, in_size, out, size); \
		return falsify_output(describe_operation(AT_##name, session), rv, out, size); \
	}

#define FINAL(name) \
	static CK_RV wrong_##name(CK_SESSION_HANDLE session, CK_BYTE *out, CK_ULONG *size) \
	{ \
		CK_RV rv = inner->name(session, out, size); \
		return falsify_output(describe_operation(AT_##name, session), rv, out, size); \
	}

#define INFO(name, pointer) \
	static CK_RV wrong_##name(CK_ULONG subject, pointer info) \
	{ \
		CK_ULONG size = sizeof *info; \
		CK_RV rv = inner->name(subject, info); \
		return falsify_bytes(describe_call(AT_##name, NULL), rv, info, &size); \
	}

INIT(C_DecryptInit)
INIT(C_SignInit)
INIT(C_SignRecoverInit)
INIT(C_VerifyInit)
INIT(C_VerifyRecoverInit)
OUTPUT(C_Encrypt)
OUTPUT(C_EncryptUpdate)
OUTPUT(C_Decrypt)
OUTPUT(C_DecryptUpdate)
OUTPUT(C_Digest)
OUTPUT(C_Sign)
OUTPUT(C_SignRecover)
OUTPUT(C_VerifyRecover)
FINAL(C_EncryptFinal)
FINAL(C_DecryptFinal)
FINAL(C_DigestFinal)
FINAL(C_SignFinal)
INFO(C_GetSlotInfo, CK_SLOT_INFO_PTR)
INFO(C_GetTokenInfo, CK_TOKEN_INFO_PTR)
INFO(C_GetSessionInfo, CK_SESSION_INFO_PTR)

/* ---- the other functions */

static CK_RV wrong_C_GetSlotList(CK_BBOOL has_token, CK_SLOT_ID *slots, CK_ULONG *count)
{
	CK_RV rv = inner->C_GetSlotList(has_token, slots, count);
	CK_ULONG size = rv == CKR_OK ? *count * sizeof *slots : 0;
	return falsify_bytes(describe_call(AT_C_GetSlotList, NULL), rv, slots, &size);
}

static CK_RV wrong_C_GetMechanismList(CK_SLOT_ID slot, CK_MECHANISM_TYPE *types, CK_ULONG *count)
{
	CK_RV rv = inner->C_GetMechanismList(slot, types, count);
	CK_ULONG size = rv == CKR_OK ? *count * sizeof *types : 0;
	return falsify_bytes(describe_call(AT_C_GetMechanismList, NULL), rv, types, &size);
}

static CK_RV wrong_C_GetMechanismInfo(CK_SLOT_ID slot, CK_MECHANISM_TYPE type,
                                      CK_MECHANISM_INFO *info)
{
	CK_ULONG size = sizeof *info;
	CK_RV rv = inner->C_GetMechanismInfo(slot, type, info);
	return falsify_bytes((struct token_result){ AT_C_GetMechanismInfo, type }, rv, info, &size);
}

static CK_RV wrong_C_EncryptInit(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                                 CK_OBJECT_HANDLE key)
{
	struct faults faults;
	faults_now(&faults);

	if (faults.has_own_iv && mechanism && mechanism->mechanism == CKM_AES_GCM) {
		const CK_GCM_PARAMS *gcm = mechanism->pParameter;
		inner->C_GenerateRandom(session, gcm->pIv, gcm->ulIvLen);
	}
	return remember_mechanism(session, mechanism,
	                          inner->C_EncryptInit(session, mechanism, key));
}

static CK_RV wrong_C_DigestInit(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism)
{
	return remember_mechanism(session, mechanism, inner->C_DigestInit(session, mechanism));
}

static CK_RV wrong_C_Verify(CK_SESSION_HANDLE session, CK_BYTE *data, CK_ULONG data_size,
                            CK_BYTE *signature, CK_ULONG size)
{
	CK_RV rv = inner->C_Verify(session, data, data_size, signature, size);
	return falsify_verdict(describe_operation(AT_C_Verify, session), rv);
}

static CK_RV wrong_C_VerifyFinal(CK_SESSION_HANDLE session, CK_BYTE *signature, CK_ULONG size)
{
	CK_RV rv = inner->C_VerifyFinal(session, signature, size);
	return falsify_verdict(describe_operation(AT_C_VerifyFinal, session), rv);
}

static CK_RV wrong_C_GenerateRandom(CK_SESSION_HANDLE session, CK_BYTE *out, CK_ULONG size)
{
	struct token_result result = describe_call(AT_C_GenerateRandom, NULL);
	CK_RV rv = inner->C_GenerateRandom(session, out, size);
	if (rv == CKR_OK && size && faults_count_result(result, WRONG_STUCK)) {
		for (CK_ULONG i = 0; i < size; i++)
			out[i] = (CK_BYTE)(i * 167 + 13);
		faults_report_wrong(result.function);
	}
	return falsify_bytes(result, rv, out, &size);
}

/* Each attribute counts as one result. */
static CK_RV wrong_C_GetAttributeValue(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object,
                                       CK_ATTRIBUTE *template, CK_ULONG count)
{
	struct faults faults;
	faults_now(&faults);

	CK_RV rv = inner->C_GetAttributeValue(session, object, template, count);
	for (CK_ULONG i = 0; rv == CKR_OK && i < count; i++) {
		CK_ATTRIBUTE *each = &template[i];
		bool is_chosen = faults.wrong_attribute == WRONG_ANY ||
		                 faults.wrong_attribute == each->type;
		if (is_chosen && !(each->type & CKF_ARRAY_ATTRIBUTE))
			falsify_bytes(describe_call(AT_C_GetAttributeValue, NULL), rv, each->pValue,
			              &each->ulValueLen);
	}
	return rv;
}

static CK_RV wrong_C_FindObjects(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *found,
                                 CK_ULONG capacity, CK_ULONG *count)
{
	struct token_result result = describe_call(AT_C_FindObjects, NULL);
	CK_RV rv = inner->C_FindObjects(session, found, capacity, count);
	if (rv == CKR_OK && *count && faults_count_result(result, WRONG_RESULT)) {
		--*count;
		faults_report_wrong(result.function);
	}
	return rv;
}

static CK_ATTRIBUTE *find_material(CK_ATTRIBUTE *template, CK_ULONG count)
{
	for (CK_ULONG i = 0; template && i < count; i++) {
		CK_ATTRIBUTE_TYPE type = template[i].type;
		bool is_material = type == CKA_VALUE || type == CKA_MODULUS || type == CKA_EC_POINT;
		if (is_material && template[i].pValue && template[i].ulValueLen)
			return &template[i];
	}
	return NULL;
}

static void *copy_bytes(const void *bytes, size_t size)
{
	void *copy = malloc(size);
	if (!copy)
		abort();
	return memcpy(copy, bytes, size);
}

static CK_RV wrong_C_CreateObject(CK_SESSION_HANDLE session, CK_ATTRIBUTE *template, CK_ULONG count,
                                  CK_OBJECT_HANDLE *object)
{
	struct token_result result = describe_call(AT_C_CreateObject, NULL);
	CK_ATTRIBUTE *material = find_material(template, count);
	if (!material || !faults_count_result(result, WRONG_RESULT))
		return inner->C_CreateObject(session, template, count, object);

	CK_ATTRIBUTE *altered = copy_bytes(template, count * sizeof *template);
	CK_BYTE *value = copy_bytes(material->pValue, material->ulValueLen);
	flip_bit(value, material->ulValueLen);
	altered[material - template].pValue = value;
	CK_RV rv = inner->C_CreateObject(session, altered, count, object);
	free(value);
	free(altered);

	/* A refusal of the altered value would not be a silent fault. */
	if (rv != CKR_OK)
		return inner->C_CreateObject(session, template, count, object);
	faults_report_wrong(result.function);
	return rv;
}

static CK_RV wrong_C_CopyObject(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object,
                                CK_ATTRIBUTE *template, CK_ULONG count, CK_OBJECT_HANDLE *copy)
{
	CK_RV rv = inner->C_CopyObject(session, object, template, count, copy);
	if (rv == CKR_OK)
		falsify_key(describe_call(AT_C_CopyObject, NULL), WRONG_RESULT, session, copy, 0);
	return rv;
}

static CK_RV wrong_C_GenerateKey(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                                 CK_ATTRIBUTE *template, CK_ULONG count, CK_OBJECT_HANDLE *key)
{
	CK_RV rv = inner->C_GenerateKey(session, mechanism, template, count, key);
	if (rv == CKR_OK)
		falsify_key(describe_call(AT_C_GenerateKey, mechanism), WRONG_STUCK, session, key,
		            0);
	return rv;
}

static CK_RV wrong_C_GenerateKeyPair(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                                     CK_ATTRIBUTE *public_template, CK_ULONG public_count,
                                     CK_ATTRIBUTE *private_template, CK_ULONG private_count,
                                     CK_OBJECT_HANDLE *public_key, CK_OBJECT_HANDLE *private_key)
{
	CK_RV rv = inner->C_GenerateKeyPair(session, mechanism, public_template, public_count,
	                                    private_template, private_count, public_key,
	                                    private_key);
	if (rv != CKR_OK)
		return rv;

	struct token_result result = describe_call(AT_C_GenerateKeyPair, mechanism);
	falsify_key(result, WRONG_RESULT, session, private_key, 0);
	if (falsify_key(result, WRONG_STUCK, session, private_key, 0))
		replace_key(session, public_key, 0, WRONG_STUCK);
	return rv;
}

static CK_RV wrong_C_WrapKey(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                             CK_OBJECT_HANDLE wrapping_key, CK_OBJECT_HANDLE key, CK_BYTE *out,
                             CK_ULONG *size)
{
	struct token_result result = describe_call(AT_C_WrapKey, mechanism);
	CK_ULONG capacity = out && size ? *size : 0;
	CK_RV rv = inner->C_WrapKey(session, mechanism, wrapping_key, key, out, size);
	if (rv != CKR_OK || !capacity)
		return rv;

	/* A test lists the wrong results once its call has returned. So no wrapping may return
	 * while that of another thread, such as the self-test's control key, is counted but not
	 * reported. */
	static pthread_mutex_t reporting = PTHREAD_MUTEX_INITIALIZER;
	pthread_mutex_lock(&reporting);
	bool takes_other_key = faults_count_result(result, WRONG_KEY);
	if (takes_other_key) {
		struct model_key model = { inner, session, key, infer_key_size(mechanism, *size) };
		CK_OBJECT_HANDLE other = other_key_create(&model);
		if (inner->C_WrapKey(session, mechanism, wrapping_key, other, out, &capacity) ==
		    CKR_OK) {
			*size = capacity;
			faults_report_wrong(result.function);
		} else {
			/* Some keys of the node's own threads have no substitute that fits. */
			faults_uncount_result();
		}
		inner->C_DestroyObject(session, other);
	}
	pthread_mutex_unlock(&reporting);

	return takes_other_key ? rv : falsify_output(result, rv, out, size);
}

static CK_RV wrong_C_UnwrapKey(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                               CK_OBJECT_HANDLE wrapping_key, CK_BYTE *wrapped, CK_ULONG size,
                               CK_ATTRIBUTE *template, CK_ULONG count, CK_OBJECT_HANDLE *key)
{
	CK_RV rv = inner->C_UnwrapKey(session, mechanism, wrapping_key, wrapped, size, template,
	                              count, key);
	if (rv == CKR_OK)
		falsify_key(describe_call(AT_C_UnwrapKey, mechanism), WRONG_RESULT, session, key,
		            infer_key_size(mechanism, size));
	return rv;
}

static CK_RV wrong_C_DeriveKey(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                               CK_OBJECT_HANDLE base, CK_ATTRIBUTE *template, CK_ULONG count,
                               CK_OBJECT_HANDLE *key)
{
	CK_RV rv = inner->C_DeriveKey(session, mechanism, base, template, count, key);
	if (rv == CKR_OK)
		falsify_key(describe_call(AT_C_DeriveKey, mechanism), WRONG_RESULT, session, key,
		            0);
	return rv;
}

CK_FUNCTION_LIST *wrong_interpose(CK_FUNCTION_LIST *real)
{
	static CK_FUNCTION_LIST list;
	inner = real;
	list = *real;

	list.C_CopyObject = wrong_C_CopyObject;
	list.C_CreateObject = wrong_C_CreateObject;
	list.C_Decrypt = wrong_C_Decrypt;
	list.C_DecryptFinal = wrong_C_DecryptFinal;
	list.C_DecryptInit = wrong_C_DecryptInit;
	list.C_DecryptUpdate = wrong_C_DecryptUpdate;
	list.C_DeriveKey = wrong_C_DeriveKey;
	list.C_Digest = wrong_C_Digest;
	list.C_DigestFinal = wrong_C_DigestFinal;
	list.C_DigestInit = wrong_C_DigestInit;
	list.C_Encrypt = wrong_C_Encrypt;
	list.C_EncryptFinal = wrong_C_EncryptFinal;
	list.C_EncryptInit = wrong_C_EncryptInit;
	list.C_EncryptUpdate = wrong_C_EncryptUpdate;
	list.C_FindObjects = wrong_C_FindObjects;
	list.C_GenerateKey = wrong_C_GenerateKey;
	list.C_GenerateKeyPair = wrong_C_GenerateKeyPair;
	list.C_GenerateRandom = wrong_C_GenerateRandom;
	list.C_GetAttributeValue = wrong_C_GetAttributeValue;
	list.C_GetMechanismInfo = wrong_C_GetMechanismInfo;
	list.C_GetMechanismList = wrong_C_GetMechanismList;
	list.C_GetSessionInfo = wrong_C_GetSessionInfo;
	list.C_GetSlotInfo = wrong_C_GetSlotInfo;
	list.C_GetSlotList = wrong_C_GetSlotList;
	list.C_GetTokenInfo = wrong_C_GetTokenInfo;
	list.C_Sign = wrong_C_Sign;
	list.C_SignFinal = wrong_C_SignFinal;
	list.C_SignInit = wrong_C_SignInit;
	list.C_SignRecover = wrong_C_SignRecover;
	list.C_SignRecoverInit = wrong_C_SignRecoverInit;
	list.C_UnwrapKey = wrong_C_UnwrapKey;
	list.C_Verify = wrong_C_Verify;
	list.C_VerifyFinal = wrong_C_VerifyFinal;
	list.C_VerifyInit = wrong_C_VerifyInit;
	list.C_VerifyRecover = wrong_C_VerifyRecover;
	list.C_VerifyRecoverInit = wrong_C_VerifyRecoverInit;
	list.C_WrapKey = wrong_C_WrapKey;
	return &list;
}
