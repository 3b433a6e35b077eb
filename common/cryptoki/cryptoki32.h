/* The constants, types and functions that PKCS#11 3.2 adds, with the values from the headers of the
 * OASIS Standard. They are declared here because the header of p11-kit 0.25 has none of them. Do
 * not include this file directly, but include common/cryptoki/cryptoki.h. */
#pragma once
/* A system header may define a macro again. The definitions here replace those of p11-kit. */
#pragma GCC system_header

/* These macros keep the types below apart from those of p11-kit 0.26. */
#define CK_FUNCTION_LIST_3_2 CRATON_FUNCTION_LIST_3_2
#define CK_HASH_SIGN_ADDITIONAL_CONTEXT CRATON_HASH_SIGN_ADDITIONAL_CONTEXT
#define CK_SIGN_ADDITIONAL_CONTEXT CRATON_SIGN_ADDITIONAL_CONTEXT
#define CK_C_DecapsulateKey CRATON_C_DecapsulateKey

#define CKR_PENDING (0x204UL)
#define CKR_SESSION_ASYNC_NOT_SUPPORTED (0x205UL)
#define CKR_SEED_RANDOM_REQUIRED (0x206UL)
#define CKR_OPERATION_NOT_VALIDATED (0x207UL)
#define CKR_TOKEN_NOT_INITIALIZED (0x208UL)
#define CKR_PARAMETER_SET_NOT_SUPPORTED (0x209UL)

/* The flags for asynchronous calls, and their result, whose fields no code uses. */
#define CKF_ASYNC_SESSION (0x8UL)
#define CKF_ASYNC_SESSION_SUPPORTED (0x4000000UL)

typedef struct ck_async_data CK_ASYNC_DATA, *CK_ASYNC_DATA_PTR;

/* The object class and attributes that describe a token's validation, such as FIPS 140. */
typedef CK_ULONG CK_SESSION_VALIDATION_FLAGS_TYPE;
#define CKS_LAST_VALIDATION_OK (0x1UL)
#define CKO_VALIDATION (0xaUL)
#define CKA_OBJECT_VALIDATION_FLAGS (0x61eUL)
#define CKA_VALIDATION_TYPE (0x61fUL)
#define CKA_VALIDATION_VERSION (0x620UL)
#define CKA_VALIDATION_LEVEL (0x621UL)
#define CKA_VALIDATION_MODULE_ID (0x622UL)
#define CKA_VALIDATION_FLAG (0x623UL)
#define CKA_VALIDATION_AUTHORITY_TYPE (0x624UL)
#define CKA_VALIDATION_COUNTRY (0x625UL)
#define CKA_VALIDATION_CERTIFICATE_IDENTIFIER (0x626UL)
#define CKA_VALIDATION_CERTIFICATE_URI (0x627UL)
#define CKA_VALIDATION_VENDOR_URI (0x628UL)
#define CKA_VALIDATION_PROFILE (0x629UL)

/* The attributes that PKCS#11 3.2 adds to keys. */
#define CKA_PARAMETER_SET (0x61dUL)
#define CKA_ENCAPSULATE_TEMPLATE (0x62aUL)
#define CKA_DECAPSULATE_TEMPLATE (0x62bUL)
#define CKA_ENCAPSULATE (0x633UL)
#define CKA_DECAPSULATE (0x634UL)
#define CKA_PUBLIC_CRC64_VALUE (0x636UL)
#define CKA_SEED (0x637UL)

/* The flags, key type, mechanisms and parameter sets of ML-KEM (FIPS 203). */
#define CKF_ENCAPSULATE (0x10000000UL)
#define CKF_DECAPSULATE (0x20000000UL)
#define CKK_ML_KEM (0x49UL)
#define CKM_ML_KEM_KEY_PAIR_GEN (0xfUL)
#define CKM_ML_KEM (0x17UL)
#define CKP_ML_KEM_512 (0x1UL)
#define CKP_ML_KEM_768 (0x2UL)
#define CKP_ML_KEM_1024 (0x3UL)

/* The key type, mechanisms and parameter sets of ML-DSA (FIPS 204). */
#define CKK_ML_DSA (0x4aUL)
#define CKM_ML_DSA_KEY_PAIR_GEN (0x1cUL)
#define CKM_ML_DSA (0x1dUL)
#define CKM_HASH_ML_DSA (0x1fUL)
#define CKM_HASH_ML_DSA_SHA224 (0x23UL)
#define CKM_HASH_ML_DSA_SHA256 (0x24UL)
#define CKM_HASH_ML_DSA_SHA384 (0x25UL)
#define CKM_HASH_ML_DSA_SHA512 (0x26UL)
#define CKM_HASH_ML_DSA_SHA3_224 (0x27UL)
#define CKM_HASH_ML_DSA_SHA3_256 (0x28UL)
#define CKM_HASH_ML_DSA_SHA3_384 (0x29UL)
#define CKM_HASH_ML_DSA_SHA3_512 (0x2aUL)
#define CKM_HASH_ML_DSA_SHAKE128 (0x2bUL)
#define CKM_HASH_ML_DSA_SHAKE256 (0x2cUL)
#define CKP_ML_DSA_44 (0x1UL)
#define CKP_ML_DSA_65 (0x2UL)
#define CKP_ML_DSA_87 (0x3UL)

/* The key type, mechanisms and parameter sets of SLH-DSA (FIPS 205). */
#define CKK_SLH_DSA (0x4bUL)
#define CKM_SLH_DSA_KEY_PAIR_GEN (0x2dUL)
#define CKM_SLH_DSA (0x2eUL)
#define CKM_HASH_SLH_DSA (0x34UL)
#define CKM_HASH_SLH_DSA_SHA224 (0x36UL)
#define CKM_HASH_SLH_DSA_SHA256 (0x37UL)
#define CKM_HASH_SLH_DSA_SHA384 (0x38UL)
#define CKM_HASH_SLH_DSA_SHA512 (0x39UL)
#define CKM_HASH_SLH_DSA_SHA3_224 (0x3aUL)
#define CKM_HASH_SLH_DSA_SHA3_256 (0x3bUL)
#define CKM_HASH_SLH_DSA_SHA3_384 (0x3cUL)
#define CKM_HASH_SLH_DSA_SHA3_512 (0x3dUL)
#define CKM_HASH_SLH_DSA_SHAKE128 (0x3eUL)
#define CKM_HASH_SLH_DSA_SHAKE256 (0x3fUL)
#define CKP_SLH_DSA_SHA2_128S (0x1UL)
#define CKP_SLH_DSA_SHAKE_128S (0x2UL)
#define CKP_SLH_DSA_SHA2_128F (0x3UL)
#define CKP_SLH_DSA_SHAKE_128F (0x4UL)
#define CKP_SLH_DSA_SHA2_192S (0x5UL)
#define CKP_SLH_DSA_SHAKE_192S (0x6UL)
#define CKP_SLH_DSA_SHA2_192F (0x7UL)
#define CKP_SLH_DSA_SHAKE_192F (0x8UL)
#define CKP_SLH_DSA_SHA2_256S (0x9UL)
#define CKP_SLH_DSA_SHAKE_256S (0xaUL)
#define CKP_SLH_DSA_SHA2_256F (0xbUL)
#define CKP_SLH_DSA_SHAKE_256F (0xcUL)

/* The mechanism parameters for signing with ML-DSA and SLH-DSA. The hedge type chooses between
 * randomised and deterministic signatures. */
typedef CK_ULONG CK_HEDGE_TYPE;
#define CKH_HEDGE_PREFERRED (0x0UL)
#define CKH_HEDGE_REQUIRED (0x1UL)
#define CKH_DETERMINISTIC_REQUIRED (0x2UL)

typedef struct {
	CK_HEDGE_TYPE hedgeVariant;
	CK_BYTE_PTR pContext;
	CK_ULONG ulContextLen;
} CK_SIGN_ADDITIONAL_CONTEXT;

typedef struct {
	CK_HEDGE_TYPE hedgeVariant;
	CK_BYTE_PTR pContext;
	CK_ULONG ulContextLen;
	CK_MECHANISM_TYPE hash;
} CK_HASH_SIGN_ADDITIONAL_CONTEXT;

/* Declares a function of PKCS#11 3.2 together with its pointer type, CK_<name>. */
#define CRATON_DECLARE(name, ...) \
	typedef CK_RV (*CK_##name)(__VA_ARGS__); \
	CK_RV name(__VA_ARGS__)

CRATON_DECLARE(C_EncapsulateKey, CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
               CK_OBJECT_HANDLE public_key, CK_ATTRIBUTE_PTR attributes, CK_ULONG attribute_count,
               CK_BYTE_PTR ciphertext, CK_ULONG_PTR ciphertext_size, CK_OBJECT_HANDLE_PTR key);
typedef CK_RV (*CK_C_DecapsulateKey)(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                                     CK_OBJECT_HANDLE private_key, CK_ATTRIBUTE_PTR attributes,
                                     CK_ULONG attribute_count, CK_BYTE_PTR ciphertext,
                                     CK_ULONG ciphertext_size, CK_OBJECT_HANDLE_PTR key);
CRATON_DECLARE(C_VerifySignatureInit, CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
               CK_OBJECT_HANDLE key, CK_BYTE_PTR signature, CK_ULONG signature_size);
CRATON_DECLARE(C_VerifySignature, CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG data_size);
CRATON_DECLARE(C_VerifySignatureUpdate, CK_SESSION_HANDLE session, CK_BYTE_PTR part,
               CK_ULONG part_size);
CRATON_DECLARE(C_VerifySignatureFinal, CK_SESSION_HANDLE session);
CRATON_DECLARE(C_GetSessionValidationFlags, CK_SESSION_HANDLE session,
               CK_SESSION_VALIDATION_FLAGS_TYPE type, CK_FLAGS *flags);
CRATON_DECLARE(C_AsyncComplete, CK_SESSION_HANDLE session, CK_UTF8CHAR_PTR function,
               CK_ASYNC_DATA_PTR result);
CRATON_DECLARE(C_AsyncGetID, CK_SESSION_HANDLE session, CK_UTF8CHAR_PTR function, CK_ULONG_PTR id);
CRATON_DECLARE(C_AsyncJoin, CK_SESSION_HANDLE session, CK_UTF8CHAR_PTR function, CK_ULONG id,
               CK_BYTE_PTR data, CK_ULONG data_size);
CRATON_DECLARE(C_WrapKeyAuthenticated, CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
               CK_OBJECT_HANDLE wrapping_key, CK_OBJECT_HANDLE key, CK_BYTE_PTR aad,
               CK_ULONG aad_size, CK_BYTE_PTR wrapped, CK_ULONG_PTR wrapped_size);
CRATON_DECLARE(C_UnwrapKeyAuthenticated, CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
               CK_OBJECT_HANDLE unwrapping_key, CK_BYTE_PTR wrapped, CK_ULONG wrapped_size,
               CK_ATTRIBUTE_PTR attributes, CK_ULONG attribute_count, CK_BYTE_PTR aad,
               CK_ULONG aad_size, CK_OBJECT_HANDLE_PTR key);

#undef CRATON_DECLARE

/* The function list of PKCS#11 3.2. It begins with all members of the 3.0 list in the same order,
 * and the new functions follow. */
#define CRATON_MEMBER(name) CK_##name name;
typedef struct {
	CK_VERSION version;
	/* clang-format off */
	CRATON_MEMBER(C_Initialize)
	CRATON_MEMBER(C_Finalize)
	CRATON_MEMBER(C_GetInfo)
	CRATON_MEMBER(C_GetFunctionList)
	CRATON_MEMBER(C_GetSlotList)
	CRATON_MEMBER(C_GetSlotInfo)
	CRATON_MEMBER(C_GetTokenInfo)
	CRATON_MEMBER(C_GetMechanismList)
	CRATON_MEMBER(C_GetMechanismInfo)
	CRATON_MEMBER(C_InitToken)
	CRATON_MEMBER(C_InitPIN)
	CRATON_MEMBER(C_SetPIN)
	CRATON_MEMBER(C_OpenSession)
	CRATON_MEMBER(C_CloseSession)
	CRATON_MEMBER(C_CloseAllSessions)
	CRATON_MEMBER(C_GetSessionInfo)
	CRATON_MEMBER(C_GetOperationState)
	CRATON_MEMBER(C_SetOperationState)
	CRATON_MEMBER(C_Login)
	CRATON_MEMBER(C_Logout)
	CRATON_MEMBER(C_CreateObject)
	CRATON_MEMBER(C_CopyObject)
	CRATON_MEMBER(C_DestroyObject)
	CRATON_MEMBER(C_GetObjectSize)
	CRATON_MEMBER(C_GetAttributeValue)
	CRATON_MEMBER(C_SetAttributeValue)
	CRATON_MEMBER(C_FindObjectsInit)
	CRATON_MEMBER(C_FindObjects)
	CRATON_MEMBER(C_FindObjectsFinal)
	CRATON_MEMBER(C_EncryptInit)
	CRATON_MEMBER(C_Encrypt)
	CRATON_MEMBER(C_EncryptUpdate)
	CRATON_MEMBER(C_EncryptFinal)
	CRATON_MEMBER(C_DecryptInit)
	CRATON_MEMBER(C_Decrypt)
	CRATON_MEMBER(C_DecryptUpdate)
	CRATON_MEMBER(C_DecryptFinal)
	CRATON_MEMBER(C_DigestInit)
	CRATON_MEMBER(C_Digest)
	CRATON_MEMBER(C_DigestUpdate)
	CRATON_MEMBER(C_DigestKey)
	CRATON_MEMBER(C_DigestFinal)
	CRATON_MEMBER(C_SignInit)
	CRATON_MEMBER(C_Sign)
	CRATON_MEMBER(C_SignUpdate)
	CRATON_MEMBER(C_SignFinal)
	CRATON_MEMBER(C_SignRecoverInit)
	CRATON_MEMBER(C_SignRecover)
	CRATON_MEMBER(C_VerifyInit)
	CRATON_MEMBER(C_Verify)
	CRATON_MEMBER(C_VerifyUpdate)
	CRATON_MEMBER(C_VerifyFinal)
	CRATON_MEMBER(C_VerifyRecoverInit)
	CRATON_MEMBER(C_VerifyRecover)
	CRATON_MEMBER(C_DigestEncryptUpdate)
	CRATON_MEMBER(C_DecryptDigestUpdate)
	CRATON_MEMBER(C_SignEncryptUpdate)
	CRATON_MEMBER(C_DecryptVerifyUpdate)
	CRATON_MEMBER(C_GenerateKey)
	CRATON_MEMBER(C_GenerateKeyPair)
	CRATON_MEMBER(C_WrapKey)
	CRATON_MEMBER(C_UnwrapKey)
	CRATON_MEMBER(C_DeriveKey)
	CRATON_MEMBER(C_SeedRandom)
	CRATON_MEMBER(C_GenerateRandom)
	CRATON_MEMBER(C_GetFunctionStatus)
	CRATON_MEMBER(C_CancelFunction)
	CRATON_MEMBER(C_WaitForSlotEvent)
	CRATON_MEMBER(C_GetInterfaceList)
	CRATON_MEMBER(C_GetInterface)
	CRATON_MEMBER(C_LoginUser)
	CRATON_MEMBER(C_SessionCancel)
	CRATON_MEMBER(C_MessageEncryptInit)
	CRATON_MEMBER(C_EncryptMessage)
	CRATON_MEMBER(C_EncryptMessageBegin)
	CRATON_MEMBER(C_EncryptMessageNext)
	CRATON_MEMBER(C_MessageEncryptFinal)
	CRATON_MEMBER(C_MessageDecryptInit)
	CRATON_MEMBER(C_DecryptMessage)
	CRATON_MEMBER(C_DecryptMessageBegin)
	CRATON_MEMBER(C_DecryptMessageNext)
	CRATON_MEMBER(C_MessageDecryptFinal)
	CRATON_MEMBER(C_MessageSignInit)
	CRATON_MEMBER(C_SignMessage)
	CRATON_MEMBER(C_SignMessageBegin)
	CRATON_MEMBER(C_SignMessageNext)
	CRATON_MEMBER(C_MessageSignFinal)
	CRATON_MEMBER(C_MessageVerifyInit)
	CRATON_MEMBER(C_VerifyMessage)
	CRATON_MEMBER(C_VerifyMessageBegin)
	CRATON_MEMBER(C_VerifyMessageNext)
	CRATON_MEMBER(C_MessageVerifyFinal)
	CRATON_MEMBER(C_EncapsulateKey)
	CRATON_MEMBER(C_DecapsulateKey)
	CRATON_MEMBER(C_VerifySignatureInit)
	CRATON_MEMBER(C_VerifySignature)
	CRATON_MEMBER(C_VerifySignatureUpdate)
	CRATON_MEMBER(C_VerifySignatureFinal)
	CRATON_MEMBER(C_GetSessionValidationFlags)
	CRATON_MEMBER(C_AsyncComplete)
	CRATON_MEMBER(C_AsyncGetID)
	CRATON_MEMBER(C_AsyncJoin)
	CRATON_MEMBER(C_WrapKeyAuthenticated)
	CRATON_MEMBER(C_UnwrapKeyAuthenticated)
	/* clang-format on */
} CK_FUNCTION_LIST_3_2;
#undef CRATON_MEMBER
