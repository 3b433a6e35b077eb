/* one-answer-program wrap | unwrap HEX | derive: makes the same call with fixed keys several times, and prints each result in hexadecimal, or its
 * return code. The module, slot and PIN come from the environment (bench/module.h). */
#include "base/array.h"
#include "bench/module.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REPEATS 9
#define SIZE 128
#define ATTRIBUTE(type, value) { type, &(value), sizeof(value) }

static struct module module;
static CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
static CK_OBJECT_CLASS secret_class = CKO_SECRET_KEY;
static CK_KEY_TYPE aes_type = CKK_AES;
static CK_ULONG aes_size = 16;
static CK_MECHANISM padded_wrap = { CKM_AES_KEY_WRAP_PAD, NULL, 0 };
/* The length comes last: only a derivation states it. */
static CK_ATTRIBUTE readable[] = { ATTRIBUTE(CKA_CLASS, secret_class), ATTRIBUTE(CKA_KEY_TYPE, aes_type), ATTRIBUTE(CKA_SENSITIVE, no),
	                           ATTRIBUTE(CKA_EXTRACTABLE, yes), ATTRIBUTE(CKA_VALUE_LEN, aes_size) };

static CK_ULONG parse_hex(const char *text, CK_BYTE out[SIZE])
{
	CK_ULONG size = 0;
	for (; text[0] && text[1] && size < SIZE; text += 2)
		out[size++] = (CK_BYTE)strtoul((char[]){ text[0], text[1], 0 }, NULL, 16);
	return size;
}

static CK_OBJECT_HANDLE import_aes_key(void)
{
	CK_BYTE value[16] = { 0x2a };
	CK_ATTRIBUTE list[] = { readable[0], readable[1], readable[2], readable[3], ATTRIBUTE(CKA_VALUE, value), ATTRIBUTE(CKA_WRAP, yes), ATTRIBUTE(CKA_UNWRAP, yes) };
	CK_OBJECT_HANDLE key;
	module_must(module.p11->C_CreateObject(module.session, list, COUNT(list), &key), "importing the AES key");
	return key;
}

static CK_OBJECT_HANDLE import_ec_key(void)
{
	CK_OBJECT_CLASS class = CKO_PRIVATE_KEY;
	CK_KEY_TYPE type = CKK_EC;
	CK_BYTE p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 }, value[32] = { 0x2a };
	CK_ATTRIBUTE list[] = { ATTRIBUTE(CKA_CLASS, class), ATTRIBUTE(CKA_KEY_TYPE, type), ATTRIBUTE(CKA_EC_PARAMS, p256), ATTRIBUTE(CKA_VALUE, value),
		                ATTRIBUTE(CKA_DERIVE, yes) };
	CK_OBJECT_HANDLE key;
	module_must(module.p11->C_CreateObject(module.session, list, COUNT(list), &key), "importing the EC key");
	return key;
}

/* The peer's point is the curve's generator. */
static CK_RV derive_key(CK_OBJECT_HANDLE base, CK_OBJECT_HANDLE *out)
{
	CK_BYTE point[SIZE];
	CK_ULONG size = parse_hex("046b17d1f2e12c4247f8bce6e563a440f277037d812deb33a0f4a13945d898c296"
	                          "4fe342e2fe1a7f9b8ee7eb4a7c0f9e162bce33576b315ececbb6406837bf51f5", point);
	CK_ECDH1_DERIVE_PARAMS parameter = { CKD_NULL, 0, NULL, size, point };
	CK_MECHANISM mechanism = { CKM_ECDH1_DERIVE, &parameter, sizeof parameter };
	return module.p11->C_DeriveKey(module.session, &mechanism, base, readable, COUNT(readable), out);
}

static CK_RV make_call(char **words, CK_OBJECT_HANDLE key, CK_ATTRIBUTE *result)
{
	CK_BYTE wrapped[SIZE];
	CK_OBJECT_HANDLE made;
	if (strcmp(words[0], "wrap") == 0)
		return module.p11->C_WrapKey(module.session, &padded_wrap, key, key, result->pValue, &result->ulValueLen);
	CK_RV rv = words[1] ? module.p11->C_UnwrapKey(module.session, &padded_wrap, key, wrapped, parse_hex(words[1], wrapped), readable, COUNT(readable) - 1, &made)
	                    : derive_key(key, &made);
	return rv == CKR_OK ? module.p11->C_GetAttributeValue(module.session, made, result, 1) : rv;
}

int main(int argc, char **argv)
{
	if (argc < 2)
		return 2;
	module_open(&module);
	CK_OBJECT_HANDLE key = strcmp(argv[1], "derive") == 0 ? import_ec_key() : import_aes_key();
	for (int i = 0; i < REPEATS; i++) {
		CK_BYTE value[SIZE];
		CK_ATTRIBUTE result = ATTRIBUTE(CKA_VALUE, value);
		CK_RV rv = make_call(argv + 1, key, &result);
		if (rv != CKR_OK)
			printf("0x%lx", rv);
		for (CK_ULONG j = 0; rv == CKR_OK && j < result.ulValueLen; j++)
			printf("%02x", value[j]);
		putchar('\n');
	}
	module_close(&module);
	return 0;
}
