#include "common/cryptoki/key/parameter_set.h"
#include "common/base/array.h"
#include <string.h>
#include <strings.h>

/* 2.16.840.1.101.3.4 */
#define NIST_OID(group, number) \
	{ 0x06, 0x09, 0x60, 0x86, 0x48, 0x01, 0x65, 0x03, 0x04, (group), (number) }

#define ML_KEM(set, number, public_, private_, ciphertext) \
	{ CKK_ML_KEM, \
	  CKP_ML_KEM_##set, \
	  "ML-KEM-" #set, \
	  NIST_OID(4, number), \
	  (public_), \
	  (private_), \
	  64, \
	  0, \
	  (ciphertext) }
#define ML_DSA(set, number, public_, private_, signature) \
	{ CKK_ML_DSA, \
	  CKP_ML_DSA_##set, \
	  "ML-DSA-" #set, \
	  NIST_OID(3, number), \
	  (public_), \
	  (private_), \
	  32, \
	  (signature), \
	  0 }
#define SLH_DSA(set, name, number, public_, signature) \
	{ CKK_SLH_DSA, \
	  CKP_SLH_DSA_##set, \
	  "SLH-DSA-" name, \
	  NIST_OID(3, number), \
	  (public_), \
	  (size_t)2 * (public_), \
	  0, \
	  (signature), \
	  0 }

static const struct parameter_set sets[] = {
	ML_DSA(44, 17, 1312, 2560, 2420),
	ML_DSA(65, 18, 1952, 4032, 3309),
	ML_DSA(87, 19, 2592, 4896, 4627),
	ML_KEM(512, 1, 800, 1632, 768),
	ML_KEM(768, 2, 1184, 2400, 1088),
	ML_KEM(1024, 3, 1568, 3168, 1568),
	SLH_DSA(SHA2_128S, "SHA2-128s", 20, 32, 7856),
	SLH_DSA(SHA2_128F, "SHA2-128f", 21, 32, 17088),
	SLH_DSA(SHA2_192S, "SHA2-192s", 22, 48, 16224),
	SLH_DSA(SHA2_192F, "SHA2-192f", 23, 48, 35664),
	SLH_DSA(SHA2_256S, "SHA2-256s", 24, 64, 29792),
	SLH_DSA(SHA2_256F, "SHA2-256f", 25, 64, 49856),
	SLH_DSA(SHAKE_128S, "SHAKE-128s", 26, 32, 7856),
	SLH_DSA(SHAKE_128F, "SHAKE-128f", 27, 32, 17088),
	SLH_DSA(SHAKE_192S, "SHAKE-192s", 28, 48, 16224),
	SLH_DSA(SHAKE_192F, "SHAKE-192f", 29, 48, 35664),
	SLH_DSA(SHAKE_256S, "SHAKE-256s", 30, 64, 29792),
	SLH_DSA(SHAKE_256F, "SHAKE-256f", 31, 64, 49856),
};

const struct parameter_set *parameter_sets_all(size_t *count)
{
	*count = COUNT(sets);
	return sets;
}

const struct parameter_set *parameter_set_find(CK_KEY_TYPE key_type, uint64_t value)
{
	for (size_t i = 0; i < COUNT(sets); i++)
		if (sets[i].key_type == key_type && sets[i].value == value)
			return &sets[i];
	return NULL;
}

const struct parameter_set *parameter_set_of(const struct attribute_list *key)
{
	uint64_t value = attribute_list_ulong(key, CKA_PARAMETER_SET, 0);
	if (!value)
		return NULL;

	uint64_t type = attribute_list_ulong(key, CKA_KEY_TYPE, CK_UNAVAILABLE_INFORMATION);
	return parameter_set_find((CK_KEY_TYPE)type, value);
}

const struct parameter_set *parameter_set_find_name(const char *name)
{
	for (size_t i = 0; i < COUNT(sets); i++)
		if (strcasecmp(sets[i].name, name) == 0)
			return &sets[i];
	return NULL;
}

const struct parameter_set *parameter_set_find_oid(const void *der, size_t size)
{
	for (size_t i = 0; size == PARAMETER_SET_OID_SIZE && i < COUNT(sets); i++)
		if (memcmp(sets[i].oid, der, size) == 0)
			return &sets[i];
	return NULL;
}
