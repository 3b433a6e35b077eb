/*
 * The steps of wrapping a key in any PKCS#11 token: an RSA public key wraps an AES key, which wraps
 * other keys. All keys that these functions create are session objects.
 */
#pragma once
#include "common/base/buf.h"
#include "tools/cli/key/module/session.h"

/* The size in bytes of an AES key that wraps other keys. */
#define WRAPPING_KEY_SIZE 32

#define WRAPPING_IV_SIZE 16

/* The formats of a key that an AES key has wrapped, in the order of preference. */
enum wrap_format { WRAP_RFC5649, WRAP_CBC_PAD, WRAP_RFC3394, WRAP_FORMAT_COUNT };

/* A hash for RSA-OAEP and its mask generation function. */
struct oaep_hash {
	/* OpenSSL's name of the hash. */
	const char *name;

	CK_RSA_PKCS_OAEP_PARAMS parameter;
};

enum { OAEP_SHA1, OAEP_SHA256, OAEP_SHA384, OAEP_SHA512, OAEP_HASH_COUNT };
extern const struct oaep_hash oaep_hashes[OAEP_HASH_COUNT];

CK_MECHANISM wrapping_make_oaep(const struct oaep_hash *hash);

/* Returns the AES mechanism `type`, with `iv` as its parameter if it needs one. */
CK_MECHANISM wrapping_make_aes(CK_MECHANISM_TYPE type, const uint8_t iv[WRAPPING_IV_SIZE]);

/* Returns the numbers that tokens use for `format`. The list ends with 0. */
const CK_MECHANISM_TYPE *wrapping_list_mechanisms(enum wrap_format format);

/* Creates an RSA public key that may wrap. */
CK_RV wrapping_import_rsa(const struct key_session *session, struct bytes modulus,
                          struct bytes exponent, CK_OBJECT_HANDLE *out);

/* Generates a sensitive, extractable AES key that may wrap. */
CK_RV wrapping_generate_aes(const struct key_session *session, CK_OBJECT_HANDLE *out);

/* Creates such a key from its `value`. */
CK_RV wrapping_import_aes(const struct key_session *session, const uint8_t value[WRAPPING_KEY_SIZE],
                          CK_OBJECT_HANDLE *out);

/* Wraps `key`, and replaces `out`, which may be all zeros, by the result. */
CK_RV wrapping_wrap_key(const struct key_session *session, CK_MECHANISM mechanism,
                        CK_OBJECT_HANDLE wrapping_key, CK_OBJECT_HANDLE key, struct buf *out);

/*
 * Finds the number under which the token wraps in `format`, by wrapping a new AES key with an IV of
 * zeros. `sample` receives that wrapped key. Returns CKR_MECHANISM_INVALID if there is none.
 */
CK_RV wrapping_find_mechanism(const struct key_session *session, CK_OBJECT_HANDLE wrapping_key,
                              enum wrap_format format, CK_MECHANISM_TYPE *out, struct buf *sample);
