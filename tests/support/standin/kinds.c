/* One key of each kind, through the module of an application.
 *
 *   kinds make FILE            makes them, and writes down what each does with a text: "KIND
 *                              RESULT" a line. Kinds that are not offered are passed over
 *   kinds use FILE [KIND...]   each, or each of these kinds, still does the same; a private key's
 *                              signature verifies with its public key
 *
 * Both print the kinds. The module, slot and PIN come from the environment
 * (scripts/benchmarks/module.h). */
#include "common/base/array.h"
#include "scripts/benchmarks/module.h"
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#define RESULT_MAX 64

static CK_BBOOL yes = CK_TRUE;
static CK_BYTE text[16] = "fifteen letters",
	       p256[] = { 6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7 },
	       p384[] = { 6, 5, 0x2b, 0x81, 4, 0, 0x22 };
static CK_ULONG bits = 2048, full = 32;

static const struct kind {
	const char *name;
	CK_MECHANISM_TYPE generation, use;
	bool is_pair;
	CK_ATTRIBUTE size; /* of the public key or the secret */
} kinds[] = {
	{ "p256", CKM_EC_KEY_PAIR_GEN, CKM_ECDSA, true, { CKA_EC_PARAMS, p256, sizeof p256 } },
	{ "p384", CKM_EC_KEY_PAIR_GEN, CKM_ECDSA, true, { CKA_EC_PARAMS, p384, sizeof p384 } },
	{ "rsa",
	  CKM_RSA_PKCS_KEY_PAIR_GEN,
	  CKM_SHA256_RSA_PKCS,
	  true,
	  { CKA_MODULUS_BITS, &bits, sizeof bits } },
	{ "aes", CKM_AES_KEY_GEN, CKM_AES_ECB, false, { CKA_VALUE_LEN, &full, sizeof full } },
	{ "hmac",
	  CKM_GENERIC_SECRET_KEY_GEN,
	  CKM_SHA256_HMAC,
	  false,
	  { CKA_VALUE_LEN, &full, sizeof full } },
};

static CK_RV make(struct module *module, const struct kind *kind, const char *label)
{
	CK_MECHANISM mechanism = { kind->generation, NULL, 0 };
	CK_OBJECT_HANDLE key, public;
	CK_ATTRIBUTE name = { CKA_LABEL, (char *)(uintptr_t)label, strlen(label) },
		     use = { kind->use == CKM_AES_ECB ? CKA_ENCRYPT : CKA_SIGN, &yes, sizeof yes };
	CK_ATTRIBUTE publics[] = {
		{ CKA_TOKEN, &yes, 1 }, { CKA_VERIFY, &yes, 1 }, name, kind->size
	};
	CK_ATTRIBUTE privates[] = {
		{ CKA_TOKEN, &yes, 1 }, { CKA_SENSITIVE, &yes, 1 }, name, use, kind->size
	};
	if (kind->is_pair)
		return module->p11->C_GenerateKeyPair(module->session, &mechanism, publics,
		                                      COUNT(publics), privates, COUNT(privates) - 1,
		                                      &public, &key);
	return module->p11->C_GenerateKey(module->session, &mechanism, privates, COUNT(privates),
	                                  &key);
}

static CK_RV verify(struct module *module, CK_MECHANISM *mechanism, const char *label,
                    CK_BYTE *signature, CK_ULONG size)
{
	CK_OBJECT_HANDLE public = module_find(module, module->session, CKO_PUBLIC_KEY, label);
	CK_RV rv = module->p11->C_VerifyInit(module->session, mechanism, public);
	return rv == CKR_OK
	               ? module->p11->C_Verify(module->session, text, sizeof text, signature, size)
	               : rv;
}

/* `result`: what a secret makes of the text, in hexadecimal; "-" for a pair, whose signature
 * verifies. */
static CK_RV use(struct module *module, const struct kind *kind, const char *label,
                 char result[2 * RESULT_MAX + 1])
{
	CK_FUNCTION_LIST *p11 = module->p11;
	CK_MECHANISM mechanism = { kind->use, NULL, 0 };
	CK_BYTE out[512];
	CK_ULONG size = sizeof out;
	CK_OBJECT_HANDLE key = module_find(module, module->session,
	                                   kind->is_pair ? CKO_PRIVATE_KEY : CKO_SECRET_KEY, label);
	bool encrypts = kind->use == CKM_AES_ECB;
	CK_RV rv = encrypts ? p11->C_EncryptInit(module->session, &mechanism, key)
	                    : p11->C_SignInit(module->session, &mechanism, key);
	if (rv == CKR_OK)
		rv = encrypts ? p11->C_Encrypt(module->session, text, sizeof text, out, &size)
		              : p11->C_Sign(module->session, text, sizeof text, out, &size);
	if (rv == CKR_OK && kind->is_pair)
		rv = verify(module, &mechanism, label, out, size);
	snprintf(result, 2 * RESULT_MAX + 1, "-");
	for (CK_ULONG i = 0; rv == CKR_OK && !kind->is_pair && i < size && i < RESULT_MAX; i++)
		snprintf(result + 2 * i, 3, "%02x", out[i]);
	return rv;
}

static void print_kind(const struct kind *kind, bool is_good, CK_RV rv)
{
	if (is_good)
		printf("%s ", kind->name);
	else
		printf("%s (fails: 0x%lx) ", kind->name, rv);
}

static int make_all(struct module *module, const char *file)
{
	FILE *out = fopen(file, "w");
	int failed = !out;
	for (size_t i = 0; out && i < COUNT(kinds); i++) {
		char label[64], result[2 * RESULT_MAX + 1];
		const char *slash = strrchr(file, '/');
		snprintf(label, sizeof label, "%s %s", kinds[i].name, slash ? slash + 1 : file);
		CK_RV rv = make(module, &kinds[i], label);
		if (rv == CKR_MECHANISM_INVALID || rv == CKR_CURVE_NOT_SUPPORTED ||
		    rv == CKR_ATTRIBUTE_VALUE_INVALID)
			continue;
		if (rv == CKR_OK)
			rv = use(module, &kinds[i], label, result);
		if (rv == CKR_OK)
			fprintf(out, "%s %s\n", kinds[i].name, result);
		failed |= rv != CKR_OK;
		print_kind(&kinds[i], rv == CKR_OK, rv);
	}
	return (out && fclose(out) != 0) || failed;
}

static const struct kind *find_kind(const char *name)
{
	size_t i = 0;
	while (i < COUNT(kinds) && strcmp(kinds[i].name, name) != 0)
		i++;
	return i < COUNT(kinds) ? &kinds[i] : NULL;
}

static bool is_wanted(const char *name, char *const *names)
{
	size_t i = 0;
	while (names[i] && strcmp(names[i], name) != 0)
		i++;
	return !names[0] || names[i];
}

/* `names` ends with NULL. */
static int use_all(struct module *module, const char *file, char *const *names)
{
	FILE *in = fopen(file, "r");
	const char *slash = strrchr(file, '/');
	char name[32], wanted[2 * RESULT_MAX + 1], result[2 * RESULT_MAX + 1], label[64];
	const struct kind *kind;
	int failed = !in;
	while (in && fscanf(in, "%31s %128s", name, wanted) == 2 && (kind = find_kind(name))) {
		if (!is_wanted(name, names))
			continue;
		snprintf(label, sizeof label, "%s %s", name, slash ? slash + 1 : file);
		CK_RV rv = use(module, kind, label, result);
		bool is_same = rv == CKR_OK && strcmp(result, wanted) == 0;
		failed |= !is_same;
		print_kind(kind, is_same, rv);
	}
	if (in)
		fclose(in);
	return failed;
}

int main(int count, char **arguments)
{
	struct module module;
	bool makes = count == 3 && strcmp(arguments[1], "make") == 0;
	if (!makes && !(count >= 3 && strcmp(arguments[1], "use") == 0)) {
		fprintf(stderr, "usage: kinds make FILE, or: kinds use FILE [KIND...]\n");
		return 2;
	}
	module_open(&module);
	int status = makes ? make_all(&module, arguments[2])
	                   : use_all(&module, arguments[2], arguments + 3);
	printf("\n");
	module_close(&module);
	return status;
}
