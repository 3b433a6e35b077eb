#include "scripts/benchmarks/keys.h"
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEY_BITS 2048
#define SOME_PRIME 7919 /* steps of it, modulo the number of pairs, come far */

static const CK_BYTE text[] = "sealed by a token, opened by a token";

static void name_pair(char label[32], long number)
{
	snprintf(label, 32, "bench-key-%06ld", number);
}

CK_OBJECT_HANDLE keys_make_pair(struct module *module, const char *label)
{
	CK_BBOOL yes = CK_TRUE;
	CK_ULONG bits = KEY_BITS;
	CK_MECHANISM mechanism = { CKM_RSA_PKCS_KEY_PAIR_GEN, NULL, 0 };
	CK_ATTRIBUTE name = { CKA_LABEL, (void *)(uintptr_t)label, strlen(label) },
		     id = { CKA_ID, name.pValue, name.ulValueLen };
	CK_ATTRIBUTE public_key[] = { name,
		                      id,
		                      { CKA_TOKEN, &yes, 1 },
		                      { CKA_MODULUS_BITS, &bits, sizeof bits },
		                      { CKA_VERIFY, &yes, 1 },
		                      { CKA_ENCRYPT, &yes, 1 } };
	CK_ATTRIBUTE private_key[] = { name,
		                       id,
		                       { CKA_TOKEN, &yes, 1 },
		                       { CKA_PRIVATE, &yes, 1 },
		                       { CKA_SENSITIVE, &yes, 1 },
		                       { CKA_SIGN, &yes, 1 },
		                       { CKA_DECRYPT, &yes, 1 } };
	CK_OBJECT_HANDLE handles[2];
	module_must(module->p11->C_GenerateKeyPair(
			    module->session, &mechanism, public_key,
			    sizeof public_key / sizeof *public_key, private_key,
			    sizeof private_key / sizeof *private_key, &handles[0], &handles[1]),
	            "C_GenerateKeyPair");
	return handles[1];
}

void keys_make(struct module *module, long pairs)
{
	for (long i = 0; i < pairs; i++) {
		char label[32];
		name_pair(label, i);
		keys_make_pair(module, label);
	}
}

static void try_signature(struct module *module, CK_OBJECT_HANDLE private_key,
                          CK_OBJECT_HANDLE public_key)
{
	CK_MECHANISM mechanism = { CKM_SHA256_RSA_PKCS, NULL, 0 };
	CK_BYTE signature[KEY_BITS / 8], *data = (CK_BYTE *)(uintptr_t)text;
	CK_ULONG size = sizeof signature;
	module_must(module->p11->C_SignInit(module->session, &mechanism, private_key),
	            "C_SignInit");
	module_must(module->p11->C_Sign(module->session, data, sizeof text, signature, &size),
	            "C_Sign");
	module_must(module->p11->C_VerifyInit(module->session, &mechanism, public_key),
	            "C_VerifyInit");
	module_must(module->p11->C_Verify(module->session, data, sizeof text, signature, size),
	            "C_Verify");
}

static void try_decryption(struct module *module, CK_OBJECT_HANDLE private_key,
                           CK_OBJECT_HANDLE public_key)
{
	CK_MECHANISM mechanism = { CKM_RSA_PKCS, NULL, 0 };
	CK_BYTE encrypted[KEY_BITS / 8], plain[KEY_BITS / 8], *data = (CK_BYTE *)(uintptr_t)text;
	CK_ULONG size = sizeof encrypted, plain_size = sizeof plain;
	module_must(module->p11->C_EncryptInit(module->session, &mechanism, public_key),
	            "C_EncryptInit");
	module_must(module->p11->C_Encrypt(module->session, data, sizeof text, encrypted, &size),
	            "C_Encrypt");
	module_must(module->p11->C_DecryptInit(module->session, &mechanism, private_key),
	            "C_DecryptInit");
	module_must(module->p11->C_Decrypt(module->session, encrypted, size, plain, &plain_size),
	            "C_Decrypt");
	module_must(plain_size == sizeof text && memcmp(plain, text, plain_size) == 0
	                    ? CKR_OK
	                    : CKR_ENCRYPTED_DATA_INVALID,
	            "the decrypted text");
}

void keys_try(struct module *module, long count, long pairs)
{
	for (long i = 0; i < count; i++) {
		char label[32];
		name_pair(label, i * SOME_PRIME % pairs);
		CK_OBJECT_HANDLE private_key = module_find(module, module->session, CKO_PRIVATE_KEY,
		                                           label);
		CK_OBJECT_HANDLE public_key = module_find(module, module->session, CKO_PUBLIC_KEY,
		                                          label);
		module_must(private_key && public_key ? CKR_OK : CKR_OBJECT_HANDLE_INVALID, label);
		try_signature(module, private_key, public_key);
		try_decryption(module, private_key, public_key);
	}
}
