/* The steps that Encrypt, Decrypt, Sign and SignatureVerify share: loading a key that may be used,
 * reading the Cryptographic Parameters, and charging the Usage Limits. */
#pragma once
#include "common/cryptoki/mechanism_table.h"
#include "tools/kmip/service/object.h"

/* The values of KMIP's Block Cipher Mode that the service supports. */
enum cipher_mode { CIPHER_CBC = 1, CIPHER_ECB, CIPHER_GCM = 9 };

/* The values of KMIP's Padding Method that the service supports. */
enum padding_method {
	PADDING_NONE = 1,
	PADDING_OAEP,
	PADDING_PKCS5,
	PADDING_PKCS1 = 8,
	PADDING_PSS = 10,
};

/* The values of KMIP's Hashing Algorithm that the service supports. */
enum hashing_algorithm {
	HASHING_SHA1 = 4,
	HASHING_SHA224,
	HASHING_SHA256,
	HASHING_SHA384,
	HASHING_SHA512
};

/* The groups of fields that have a meaning only for some algorithms. */
enum use_feature {
	/* An IV, the IV Length and Random IV. */
	USE_IV = 1,

	/* A tag, additional data, the Tag Length, and the layout of the counter block. */
	USE_GCM = 2,

	/* The Mask Generator and its hash. */
	USE_MASK = 4,

	/* The Salt Length and the Trailer Field. */
	USE_PSS = 8,

	/* The P Source. */
	USE_OAEP = 16,
};

/* A hash function, as PKCS#11 and OpenSSL name it. */
struct use_hash {
	const struct hash_facts *facts;
	const EVP_MD *algorithm;

	/* The CKG_ constant for MGF1 with this hash. */
	CK_ULONG mask_generator;
};

/* Reads the key of the request into `key`, and checks that its type, usage mask, state and dates
 * allow `use`. Refuses a request that is one of several parts. */
enum reason key_use_load(struct batch_item *call, enum usage_bit use, struct kmip_object *key);

/* Subtracts one use for `size` bytes from the Usage Limits of `key`, if it has them. The count is
 * committed before the result is returned, so such a key needs a majority. Views into the key's
 * attributes become invalid. */
enum reason key_use_charge(struct batch_item *call, struct kmip_object *key, size_t size);

/* Returns the Cryptographic Parameters of the request, or else the first ones of `key`. */
struct ttlv key_use_find_parameters(const struct batch_item *call, const struct kmip_object *key);

/* Refuses a field of `parameters` or of the request that belongs to none of the `features`
 * (enum use_feature). A field that is 0, false or empty counts as absent. */
enum reason key_use_check_features(struct batch_item *call, struct ttlv parameters,
                                   unsigned features);

/* Refuses `parameters` that name another algorithm than that of the private or public `key`. */
enum reason key_use_check_pair_algorithm(struct batch_item *call, struct ttlv parameters,
                                         const struct kmip_object *key);

/* Sets `hash` for the Hashing Algorithm `number`, and `mask_hash` for the mask generator of
 * `parameters`. Its hash is the same unless they name another, which KMIP 1.3 and earlier cannot.
 */
enum reason key_use_choose_hashes(struct batch_item *call, struct ttlv parameters, int64_t number,
                                  struct use_hash *hash, struct use_hash *mask_hash);
