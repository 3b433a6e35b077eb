#include "backend/selftest/algorithm.h"
#include "backend/survey/question/question_private.h"
#include "common/base/array.h"
#include <stdio.h>

#define SIGNING (CKF_SIGN | CKF_VERIFY | CKF_SIGN_RECOVER | CKF_VERIFY_RECOVER)
#define ENCRYPTION (CKF_ENCRYPT | CKF_DECRYPT)
#define WRAPPING (CKF_WRAP | CKF_UNWRAP)

/* A call belongs to the first row that matches its key type and use. The last row takes all calls
 * that match no other. */
static const struct algorithm_row {
	const char *name;
	CK_KEY_TYPE key_type;
	CK_FLAGS uses;
} rows[] = {
	[ALGORITHM_RANDOM] = { .name = "random bytes" },
	[ALGORITHM_SECRET_GENERATION] = { .name = "key generation" },
	[ALGORITHM_PAIR_GENERATION] = { .name = "key pair generation" },
	[ALGORITHM_SEALS] = { .name = "sealing of keys" },
	[ALGORITHM_DOMAIN_MAC] = { .name = "MACs of stored objects" },
	{ "RSA signatures", CKK_RSA, SIGNING },
	{ "RSA encryption", CKK_RSA, ENCRYPTION },
	{ "RSA key wrapping", CKK_RSA, WRAPPING },
	{ "ECDSA signatures", CKK_EC, SIGNING },
	{ "ECDH", CKK_EC, CKF_DERIVE },
	{ "EdDSA signatures", CKK_EC_EDWARDS, SIGNING },
	{ "DSA signatures", CKK_DSA, SIGNING },
	{ "ML-DSA signatures", CKK_ML_DSA, SIGNING },
	{ "SLH-DSA signatures", CKK_SLH_DSA, SIGNING },
	{ "ML-KEM", CKK_ML_KEM, CKF_ENCAPSULATE | CKF_DECAPSULATE },
	{ "AES encryption", CKK_AES, ENCRYPTION },
	{ "AES MACs", CKK_AES, SIGNING },
	{ "AES key wrapping", CKK_AES, WRAPPING },
	{ "HMAC", CKK_GENERIC_SECRET, SIGNING },
	{ "key derivation", KEY_TYPE_NONE, CKF_DERIVE },
	{ .name = "other ciphers" },
};
_Static_assert(COUNT(rows) == ALGORITHM_COUNT, "each algorithm has a row");

unsigned algorithm_find(struct mechanism_row row, CK_KEY_TYPE key_type, CK_FLAGS use)
{
	CK_KEY_TYPE type = question_key_type(row, key_type);
	for (unsigned i = ALGORITHM_FIRST_WITH_KEY; i < ALGORITHM_COUNT; i++)
		if (rows[i].uses & use &&
		    (rows[i].key_type == type || rows[i].key_type == KEY_TYPE_NONE))
			return i;
	return ALGORITHM_COUNT - 1;
}

struct complaint algorithm_describe(uint64_t set)
{
	struct complaint names = { "" };
	size_t size = 0;
	for (unsigned i = 0; i < ALGORITHM_COUNT && size < sizeof names.text; i++)
		if (set & ALGORITHM_BIT(i))
			size += (size_t)snprintf(names.text + size, sizeof names.text - size,
			                         "%s%s", size ? ", " : "", rows[i].name);
	return names;
}
