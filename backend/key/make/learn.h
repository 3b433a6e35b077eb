/* Completes the object of a new key with the attributes that only the token knows, such as the
 * modulus, the public point or the check value. The object holds the attributes that applications
 * see. Only backend/ includes this file. */
#pragma once
#include "backend/key/physical.h"
#include "backend/token/unwrap.h"

/* Reads from the token the attributes of `key` that the standard defines for its class and key
 * type, and adds them to `object`. That usually takes one token call. Secret values are never read.
 * Attributes that `object` already has are kept, except that the token's public exponent replaces
 * that of an RSA public key.
 *
 * Returns CKR_ATTRIBUTE_VALUE_INVALID if `object` has a check value that differs from the token's,
 * and CKR_DEVICE_ERROR if the token reports a required attribute as empty or malformed. Other
 * errors are the token's codes and CKR_HOST_MEMORY. */
CK_RV learn(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
            Craton__Object *object);

/* Works like learn, but reads the attributes twice. Returns CKR_WRONG_RESULT if they differ, and
 * leaves `object` unchanged after any failure. */
CK_RV learn_twice(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                  Craton__Object *object);

/* Returns true if learn() would have to read any attribute of `object` from the token. */
bool learn_calls_token(const Craton__Object *object);

/* Returns true for the secret key types that have a fixed length and no CKA_VALUE_LEN, such as DES.
 */
bool has_fixed_length(CK_KEY_TYPE type);

/* Copies from `public_object` the attributes that the pair's private key also has, such as the
 * modulus. Also copies CKA_PUBLIC_KEY_INFO, unless `private_object` already has it. */
CK_RV learn_from_public(const Craton__Object *public_object, Craton__Object *private_object);

/* Works like learn_from_public, but does not copy CKA_PUBLIC_KEY_INFO. */
CK_RV learn_parts_from_public(const Craton__Object *public_object, Craton__Object *private_object);

/* Finds the public point of an EC private key that is being unwrapped (public_point.c). No
 * attribute of a private key holds the point, but some tokens load no EC key without it
 * (traits.ec_public_value). The point is recovered from two signatures (SEC 1, 4.1.6), so the
 * private value stays in the token.
 *
 * Unwraps a temporary key from `from` with `template_`, and puts the attributes of its public key,
 * including CKA_PUBLIC_KEY_INFO, into `out`. The caller finishes `out`. If the token refuses a step
 * or OpenSSL does not know the curve, `out` lacks CKA_PUBLIC_KEY_INFO, which is not an error.
 * Returns only transient token errors, and a failure to destroy the temporary key. */
CK_RV public_point_recover(const struct module *module, CK_SESSION_HANDLE session,
                           const struct unwrap_source *from, const struct physical *template_,
                           struct attribute_list *out);

/* Does the same for the `key` in the token, which signs twice for it. Returns the token's code. */
CK_RV public_point_recover_loaded(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session,
                                  CK_OBJECT_HANDLE key, struct attribute_list *out);

#define POINT_NUMBER_SIZE_MAX 80
#define POINT_SIGNATURE_COUNT 2

/* A signature of CKM_ECDSA. `numbers` holds r and s, which have `size` bytes together. */
struct point_signature {
	CK_BYTE digest[POINT_NUMBER_SIZE_MAX];
	CK_ULONG digest_size;
	CK_BYTE numbers[2 * POINT_NUMBER_SIZE_MAX];
	CK_ULONG size;
};

/* Computes the public key that has made both `signatures` on the curve `params`, and puts its
 * attributes into `out`. `out` stays empty if there is no such key, which is not an error. */
CK_RV public_point_compute(struct bytes params,
                           const struct point_signature signatures[POINT_SIGNATURE_COUNT],
                           struct attribute_list *out);
