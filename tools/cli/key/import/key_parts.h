/* An OpenSSL key as PKCS#11 attributes (PKCS#11 3.1, chapter 6). `source` names the key in a
 * complaint. */
#pragma once
#include "tools/cli/key/public.h"
#include "common/pki/reader/private_value.h"
#include "common/cryptoki/attributes.h"

#define KEY_SECRETS_MAX 6 /* an RSA key has the most */
#define KEY_DEFAULT_ID_SIZE 20

/* The secret attributes of a private key. Their values are in `memory`. */
struct key_secrets {
	CK_ATTRIBUTE list[KEY_SECRETS_MAX];
	size_t count;
	struct secret *memory;
};

/* Class, type and parts of the public key, the same for each encoding of the key. RSA-PSS counts as
 * RSA. ERR_CONFIG for a type or curve that no slot has. */
enum err key_parts_describe_public(const EVP_PKEY *key, const char *source,
                                   struct attribute_list *out, struct complaint *complaint);
/* The same for the private key, with the uses that differ from the slot's defaults. ERR_CONFIG also
 * if the parts do not fit each other. */
enum err key_parts_describe_private(EVP_PKEY *key, const char *source, struct attribute_list *out,
                                    struct key_secrets *secrets, struct complaint *complaint);
/* The same for a post-quantum key, whose parts the token checks. */
enum err key_parts_describe_value(const struct private_value *value, struct attribute_list *out,
                                  struct key_secrets *secrets, struct complaint *complaint);
/* As key_parts_describe_public, for the key of a certificate, and for that of an object
 * (tools/cli/key/public.h). */
enum err key_parts_describe_certificate(const X509 *certificate, const char *source,
                                        struct attribute_list *out, struct complaint *complaint);
enum err key_parts_describe_object(const struct attribute_list *object, const char *source,
                                   struct attribute_list *out, struct complaint *complaint);

/* A hash of the public key, or of a secret key's type, length and check value. */
struct key_mark {
	bool is_known;
	uint8_t hash[SHA256_SIZE];
};
/* The mark of such a description; unknown for an empty one. */
struct key_mark key_parts_mark(const struct attribute_list *public_key);
/* False if either is unknown. */
bool key_mark_equal(struct key_mark a, struct key_mark b);
/* The part that tells a public key from others of its type: the modulus, the point or the value. */
const Craton__Attribute *key_parts_find_distinct(const struct attribute_list *public_key);
/* The SHA-1 of that part, without a DER header. NSS finds a certificate's key only by this
 * CKA_ID. */
void key_parts_choose_id(const struct attribute_list *public_key, uint8_t out[KEY_DEFAULT_ID_SIZE]);
