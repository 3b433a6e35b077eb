/* Which parameter each mechanism takes (PKCS#11 Current Mechanisms 2.40, 3.0, 3.2). One that is not
 * here takes none. */
#include "common/cryptoki/mechanism/mechanism_form.h"
#include "common/base/array.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include <assert.h>
#include <pthread.h>
#include <stdlib.h>

#define MAC_SIZE_MAX 4096    /* bytes asked of a *_GENERAL mechanism */
#define PUBLIC_SIZE_MAX 4096 /* bytes of a Diffie-Hellman public value */
#define EXTRACT_BITS_MAX (1u << 24)
#define VENDOR_SIZE_MAX (64u << 10)

#define IV(type, size) { type, FORM_BYTES, size, size }
#define BYTES(type, least, most) { type, FORM_BYTES, least, most }
#define GENERAL(type) { type, FORM_NUMBER, 0, MAC_SIZE_MAX }
#define STRUCTURE(type, kind) { type, kind, 1, 1 }
#define OPTIONAL(type, kind) { type, kind, 0, 1 }
#define CONTEXT(type) OPTIONAL(type, FORM_SIGN_CONTEXT)

static const struct form forms[] = {
	IV(CKM_AES_CBC, 16),
	IV(CKM_AES_CBC_PAD, 16),
	IV(CKM_AES_OFB, 16),
	IV(CKM_AES_CFB1, 16),
	IV(CKM_AES_CFB8, 16),
	IV(CKM_AES_CFB64, 16),
	IV(CKM_AES_CFB128, 16),
	IV(CKM_AES_CTS, 16),
	IV(CKM_AES_XTS, 16),
	IV(CKM_CAMELLIA_CBC, 16),
	IV(CKM_CAMELLIA_CBC_PAD, 16),
	IV(CKM_ARIA_CBC, 16),
	IV(CKM_ARIA_CBC_PAD, 16),
	IV(CKM_SEED_CBC, 16),
	IV(CKM_SEED_CBC_PAD, 16),
	IV(CKM_DES_CBC, 8),
	IV(CKM_DES_CBC_PAD, 8),
	IV(CKM_DES_OFB64, 8),
	IV(CKM_DES_OFB8, 8),
	IV(CKM_DES_CFB64, 8),
	IV(CKM_DES_CFB8, 8),
	IV(CKM_DES3_CBC, 8),
	IV(CKM_DES3_CBC_PAD, 8),
	/* none: the standard's own initial value */
	BYTES(CKM_AES_KEY_WRAP, 0, 8),
	BYTES(CKM_AES_KEY_WRAP_PAD, 0, 8),
	BYTES(CKM_AES_KEY_WRAP_KWP, 0, 8),
	BYTES(CKM_AES_KEY_WRAP_PKCS7, 0, 8),
	BYTES(CKM_AES_GMAC, 1, 256),
	BYTES(CKM_DH_PKCS_DERIVE, 1, PUBLIC_SIZE_MAX),

	GENERAL(CKM_MD5_HMAC_GENERAL),
	GENERAL(CKM_SHA_1_HMAC_GENERAL),
	GENERAL(CKM_SHA224_HMAC_GENERAL),
	GENERAL(CKM_SHA256_HMAC_GENERAL),
	GENERAL(CKM_SHA384_HMAC_GENERAL),
	GENERAL(CKM_SHA512_HMAC_GENERAL),
	GENERAL(CKM_SHA512_224_HMAC_GENERAL),
	GENERAL(CKM_SHA512_256_HMAC_GENERAL),
	GENERAL(CKM_SHA3_224_HMAC_GENERAL),
	GENERAL(CKM_SHA3_256_HMAC_GENERAL),
	GENERAL(CKM_SHA3_384_HMAC_GENERAL),
	GENERAL(CKM_SHA3_512_HMAC_GENERAL),
	GENERAL(CKM_RIPEMD160_HMAC_GENERAL),
	GENERAL(CKM_AES_MAC_GENERAL),
	GENERAL(CKM_AES_CMAC_GENERAL),
	GENERAL(CKM_DES_MAC_GENERAL),
	GENERAL(CKM_DES3_MAC_GENERAL),
	GENERAL(CKM_DES3_CMAC_GENERAL),
	GENERAL(CKM_CAMELLIA_MAC_GENERAL),
	GENERAL(CKM_ARIA_MAC_GENERAL),
	GENERAL(CKM_SEED_MAC_GENERAL),
	{ CKM_EXTRACT_KEY_FROM_KEY, FORM_NUMBER, 0, EXTRACT_BITS_MAX },

	STRUCTURE(CKM_CONCATENATE_BASE_AND_KEY, FORM_KEY),
	STRUCTURE(CKM_CONCATENATE_BASE_AND_DATA, FORM_STRING),
	STRUCTURE(CKM_CONCATENATE_DATA_AND_BASE, FORM_STRING),
	STRUCTURE(CKM_XOR_BASE_AND_DATA, FORM_STRING),
	STRUCTURE(CKM_DES_ECB_ENCRYPT_DATA, FORM_STRING),
	STRUCTURE(CKM_DES3_ECB_ENCRYPT_DATA, FORM_STRING),
	STRUCTURE(CKM_AES_ECB_ENCRYPT_DATA, FORM_STRING),
	STRUCTURE(CKM_CAMELLIA_ECB_ENCRYPT_DATA, FORM_STRING),
	STRUCTURE(CKM_ARIA_ECB_ENCRYPT_DATA, FORM_STRING),
	STRUCTURE(CKM_SEED_ECB_ENCRYPT_DATA, FORM_STRING),
	STRUCTURE(CKM_DES_CBC_ENCRYPT_DATA, FORM_ENCRYPT_DATA_8),
	STRUCTURE(CKM_DES3_CBC_ENCRYPT_DATA, FORM_ENCRYPT_DATA_8),
	STRUCTURE(CKM_AES_CBC_ENCRYPT_DATA, FORM_ENCRYPT_DATA_16),
	STRUCTURE(CKM_CAMELLIA_CBC_ENCRYPT_DATA, FORM_ENCRYPT_DATA_16),
	STRUCTURE(CKM_ARIA_CBC_ENCRYPT_DATA, FORM_ENCRYPT_DATA_16),
	STRUCTURE(CKM_SEED_CBC_ENCRYPT_DATA, FORM_ENCRYPT_DATA_16),
	/* CK_X9_42_DH1_DERIVE_PARAMS has ECDH's five fields by other names. */
	STRUCTURE(CKM_ECDH1_DERIVE, FORM_ECDH),
	STRUCTURE(CKM_ECDH1_COFACTOR_DERIVE, FORM_ECDH),
	STRUCTURE(CKM_X9_42_DH_DERIVE, FORM_ECDH),
	STRUCTURE(CKM_HKDF_DERIVE, FORM_HKDF),
	STRUCTURE(CKM_HKDF_DATA, FORM_HKDF),
	STRUCTURE(CKM_SP800_108_COUNTER_KDF, FORM_KDF),
	STRUCTURE(CKM_SP800_108_DOUBLE_PIPELINE_KDF, FORM_KDF),
	STRUCTURE(CKM_SP800_108_FEEDBACK_KDF, FORM_KDF_FEEDBACK),
	STRUCTURE(CKM_RSA_AES_KEY_WRAP, FORM_RSA_AES),
	STRUCTURE(CKM_ECDH_AES_KEY_WRAP, FORM_ECDH_AES),

	STRUCTURE(CKM_RSA_PKCS_PSS, FORM_PSS),
	STRUCTURE(CKM_SHA1_RSA_PKCS_PSS, FORM_PSS),
	STRUCTURE(CKM_SHA224_RSA_PKCS_PSS, FORM_PSS),
	STRUCTURE(CKM_SHA256_RSA_PKCS_PSS, FORM_PSS),
	STRUCTURE(CKM_SHA384_RSA_PKCS_PSS, FORM_PSS),
	STRUCTURE(CKM_SHA512_RSA_PKCS_PSS, FORM_PSS),
	STRUCTURE(CKM_SHA3_224_RSA_PKCS_PSS, FORM_PSS),
	STRUCTURE(CKM_SHA3_256_RSA_PKCS_PSS, FORM_PSS),
	STRUCTURE(CKM_SHA3_384_RSA_PKCS_PSS, FORM_PSS),
	STRUCTURE(CKM_SHA3_512_RSA_PKCS_PSS, FORM_PSS),
	STRUCTURE(CKM_RSA_PKCS_OAEP, FORM_OAEP),
	STRUCTURE(CKM_AES_GCM, FORM_GCM),
	STRUCTURE(CKM_AES_CCM, FORM_CCM),
	STRUCTURE(CKM_AES_CTR, FORM_CTR),
	STRUCTURE(CKM_CAMELLIA_CTR, FORM_CTR),
	STRUCTURE(CKM_CHACHA20, FORM_CHACHA),
	STRUCTURE(CKM_SALSA20, FORM_SALSA),
	STRUCTURE(CKM_CHACHA20_POLY1305, FORM_CHACHA_POLY),
	STRUCTURE(CKM_SALSA20_POLY1305, FORM_CHACHA_POLY),
	OPTIONAL(CKM_EDDSA, FORM_EDDSA),
	CONTEXT(CKM_ML_DSA),
	STRUCTURE(CKM_HASH_ML_DSA, FORM_HASH_SIGN_CONTEXT),
	CONTEXT(CKM_HASH_ML_DSA_SHA224),
	CONTEXT(CKM_HASH_ML_DSA_SHA256),
	CONTEXT(CKM_HASH_ML_DSA_SHA384),
	CONTEXT(CKM_HASH_ML_DSA_SHA512),
	CONTEXT(CKM_HASH_ML_DSA_SHA3_224),
	CONTEXT(CKM_HASH_ML_DSA_SHA3_256),
	CONTEXT(CKM_HASH_ML_DSA_SHA3_384),
	CONTEXT(CKM_HASH_ML_DSA_SHA3_512),
	CONTEXT(CKM_HASH_ML_DSA_SHAKE128),
	CONTEXT(CKM_HASH_ML_DSA_SHAKE256),
	CONTEXT(CKM_SLH_DSA),
	STRUCTURE(CKM_HASH_SLH_DSA, FORM_HASH_SIGN_CONTEXT),
	CONTEXT(CKM_HASH_SLH_DSA_SHA224),
	CONTEXT(CKM_HASH_SLH_DSA_SHA256),
	CONTEXT(CKM_HASH_SLH_DSA_SHA384),
	CONTEXT(CKM_HASH_SLH_DSA_SHA512),
	CONTEXT(CKM_HASH_SLH_DSA_SHA3_224),
	CONTEXT(CKM_HASH_SLH_DSA_SHA3_256),
	CONTEXT(CKM_HASH_SLH_DSA_SHA3_384),
	CONTEXT(CKM_HASH_SLH_DSA_SHA3_512),
	CONTEXT(CKM_HASH_SLH_DSA_SHAKE128),
	CONTEXT(CKM_HASH_SLH_DSA_SHAKE256),
};

const struct form *mechanism_forms_all(size_t *count)
{
	*count = COUNT(forms);
	return forms;
}

const struct form *mechanism_form(struct mechanism_row mechanism, bool takes_bytes)
{
	static const struct form vendors = { CKM_VENDOR_DEFINED, FORM_BYTES, 0, VENDOR_SIZE_MAX };
	return mechanism.form || !takes_bytes ? mechanism.form : &vendors;
}

/* ---- The tables of facts and of parameters as one, sorted by type. */

#define ROWS_MAX 512

static struct mechanism_row rows[ROWS_MAX];
static size_t row_count;

static int compare_types(const void *a, const void *b)
{
	uint64_t left = ((const struct mechanism_row *)a)->type,
		 right = ((const struct mechanism_row *)b)->type;
	return (left > right) - (left < right);
}

static struct mechanism_row *find_row(size_t count, uint64_t type)
{
	struct mechanism_row wanted = { .type = type };
	return bsearch(&wanted, rows, count, sizeof *rows, compare_types);
}

/* A known mechanism without a form takes no parameter. */
static void add_facts(void)
{
	static const struct form plain = { CKM_VENDOR_DEFINED, FORM_NOTHING, 0, 0 };
	const struct mechanism_facts *facts = mechanism_facts_all(&row_count);
	assert(row_count <= ROWS_MAX);
	for (size_t i = 0; i < row_count; i++)
		rows[i] = (struct mechanism_row){ facts[i].type, &facts[i], &plain };
	qsort(rows, row_count, sizeof *rows, compare_types);
}

static void add_forms(void)
{
	size_t form_count = COUNT(forms), facts_count = row_count;
	assert(row_count + form_count <= ROWS_MAX);
	for (size_t i = 0; i < form_count; i++) {
		struct mechanism_row *row = find_row(facts_count, forms[i].type);
		if (row)
			row->form = &forms[i];
		else
			rows[row_count++] = (struct mechanism_row){ forms[i].type, NULL,
				                                    &forms[i] };
	}
	qsort(rows, row_count, sizeof *rows, compare_types);
}

static void fill_rows(void)
{
	add_facts();
	add_forms();
}

struct mechanism_row mechanism_find(uint64_t type)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	pthread_once(&once, fill_rows);
	const struct mechanism_row *row = find_row(row_count, type);
	return row ? *row : (struct mechanism_row){ .type = type };
}

const struct mechanism_facts *mechanism_facts(CK_MECHANISM_TYPE type)
{
	return mechanism_find(type).facts;
}
