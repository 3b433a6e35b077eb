/* The steps that Encrypt, Decrypt, Sign and SignatureVerify share: loading a key that may be used,
 * reading the Cryptographic Parameters, and charging the Usage Limits. */
#pragma once
#include "common/cryptoki/mechanism/mechanism_table.h"
#include "tools/kmip/service/object/object.h"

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

/* A hash function, as PKCS#11 and OpenSSL name it. */
struct use_hash {
	const struct hash_facts *facts;
	const EVP_MD *algorithm;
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

/* Returns true if `parameters` describe a mask generator, which only OAEP and PSS have. */
bool key_use_has_mask(struct ttlv parameters);

/* Refuses additional data, and a tag in a Decrypt, for a cipher that cannot authenticate them. */
enum reason key_use_check_unauthenticated(struct batch_item *call, bool encrypts);

/* Refuses `parameters` that name another algorithm than that of the private or public `key`. */
enum reason key_use_check_pair_algorithm(struct batch_item *call, struct ttlv parameters,
                                         const struct kmip_object *key);

/* Sets `hash` for the Hashing Algorithm `number`, and `mask_hash` for the mask generator of
 * `parameters`. The two are the same by default. KMIP 1.4 makes SHA-1 the default for the mask, but
 * its own test case CS-AC-M-2-14 and PyKMIP's server both use the main hash. */
enum reason key_use_choose_hashes(struct batch_item *call, struct ttlv parameters, int64_t number,
                                  struct use_hash *hash, struct use_hash *mask_hash);
