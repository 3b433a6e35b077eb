/*
 * Converts OpenSSL keys to PKCS#11 attributes (PKCS#11 3.1, chapter 6). The parameter `source`
 * names the key in complaints.
 */
#pragma once
#include "tools/cli/key/public.h"
#include "common/pki/reader/private_value.h"
#include "common/cryptoki/attribute/attributes.h"

/* The most secret attributes that a key has. An RSA key has this many. */
#define KEY_SECRETS_MAX 6

#define KEY_DEFAULT_ID_SIZE 20

/* The secret attributes of a private or secret key. Their values are stored in `memory`. */
struct key_secrets {
	CK_ATTRIBUTE list[KEY_SECRETS_MAX];

	size_t count;
	struct secret *memory;
};

/*
 * Sets the class, the key type and the public values of `key` in `out`. The result does not depend
 * on how the key was encoded. An RSA-PSS key counts as RSA. Returns ERR_CONFIG for a key type or
 * curve that slots do not support.
 */
enum err key_parts_describe_public(const EVP_PKEY *key, const char *source,
                                   struct attribute_list *out, struct complaint *complaint);

/*
 * Converts the private key `key`. Its secret values go to `secrets`. Its class, type, public values
 * and usage flags go to `out`. Returns ERR_CONFIG if slots do not support the key, or if its values
 * are inconsistent.
 */
enum err key_parts_describe_private(EVP_PKEY *key, const char *source, struct attribute_list *out,
                                    struct key_secrets *secrets, struct complaint *complaint);

/*
 * Converts a post-quantum private key, as key_parts_describe_private does for an OpenSSL key. It
 * leaves it to the token to check that the values are consistent.
 */
enum err key_parts_describe_value(const struct private_value *value, struct attribute_list *out,
                                  struct key_secrets *secrets, struct complaint *complaint);

/* Does the same as key_parts_describe_public, for the public key in `certificate`. */
enum err key_parts_describe_certificate(const X509 *certificate, const char *source,
                                        struct attribute_list *out, struct complaint *complaint);

/*
 * Does the same as key_parts_describe_public, for the public key of a token object with the
 * attributes `object` (tools/cli/key/public.h).
 */
enum err key_parts_describe_object(const struct attribute_list *object, const char *source,
                                   struct attribute_list *out, struct complaint *complaint);

/*
 * A fingerprint by which keys are compared. It is a hash of the public key, or of a secret key's
 * type, length and check value.
 */
struct key_mark {
	bool is_known;

	uint8_t hash[SHA256_SIZE];
};

/*
 * Returns the fingerprint of `public_key`, a list that key_parts_describe_public or a similar
 * function has filled. For an empty list, `is_known` is false in the result.
 */
struct key_mark key_parts_mark(const struct attribute_list *public_key);

/* Returns true if both fingerprints are known and equal. */
bool key_mark_equal(struct key_mark a, struct key_mark b);

/*
 * Returns the attribute that distinguishes a public key from others of its type: CKA_MODULUS,
 * CKA_EC_POINT or CKA_VALUE. Returns NULL if the list lacks it.
 */
const Craton__Attribute *key_parts_find_distinct(const struct attribute_list *public_key);

/*
 * Computes the default CKA_ID of a key pair, the SHA-1 hash of its modulus, point or value without
 * a DER header. NSS finds a certificate's key only by this id. If the host forbids SHA-1, a
 * truncated SHA-256 hash is used.
 */
void key_parts_choose_id(const struct attribute_list *public_key, uint8_t out[KEY_DEFAULT_ID_SIZE]);
