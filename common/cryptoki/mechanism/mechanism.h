/* Conversion of mechanisms and their parameters between the structures of PKCS#11 and the
 * protocol's messages. One table says which kind of parameter each mechanism takes
 * (common/cryptoki/mechanism/mechanism_form.c). A second table gives the bounds of each field of
 * each parameter (common/cryptoki/mechanism/mechanism_layout.c). Both directions use the same
 * tables. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/messages/craton.pb-c.h"
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>

/* This type is defined in common/cryptoki/mechanism/mechanism_table.h. */
struct mechanism_row;

/* Converts an application's `mechanism` to a message. The caller frees `*out` with
 * craton__mechanism__free_unpacked. The parameter need not be aligned. Key handles in the parameter
 * are not copied to `*out`, so the caller gets them from mechanism_keys.
 *
 * If the mechanism is known to take no parameter, only its type is read. Applications leave the
 * other fields uninitialised, and SoftHSM accepts that. An unknown mechanism may have a parameter
 * only if `takes_bytes` is true, which declares the parameter to be a plain byte string.
 *
 * Returns CKR_MECHANISM_INVALID for an unknown mechanism with any other parameter,
 * CKR_MECHANISM_PARAM_INVALID for an invalid size, length or pointer, or CKR_HOST_MEMORY. */
CK_RV mechanism_to_wire(const CK_MECHANISM *mechanism, bool takes_bytes, Craton__Mechanism **out);

/* Checks that `mechanism` is safe for the operation `use`, which is one CKF_ flag. Returns
 * CKR_MECHANISM_PARAM_INVALID for encryption or wrapping with GCM and an empty IV, because every
 * message would get the same key stream. Ciphertexts that were made that way can still be
 * decrypted. */
CK_RV mechanism_check_use(const Craton__Mechanism *mechanism, CK_FLAGS use);

/* Converts the message `mechanism` to a CK_MECHANISM for the token. `*out` and all data that it
 * points to are one allocation, which the caller frees with free(). `row` must be the result of
 * `mechanism_find(mechanism->type)`. `keys` has the token's handles for `mechanism->keys` in the
 * same order, and is NULL if there are none.
 *
 * If `takes_bytes` is true, an unknown mechanism may have a plain byte string as its parameter. The
 * errors are as for mechanism_to_wire. The function also returns CKR_MECHANISM_PARAM_INVALID if the
 * number of keys is not the number that the parameter needs. */
CK_RV mechanism_from_wire(struct mechanism_row row, const Craton__Mechanism *mechanism,
                          bool takes_bytes, const CK_OBJECT_HANDLE *keys, CK_MECHANISM **out);

#define MECHANISM_KEYS_MAX 2

/* Copies the key handles in the parameter of `mechanism` to `handles`, in their order, and returns
 * their number. Such handles are the salt key of HKDF and the second key of
 * CKM_CONCATENATE_BASE_AND_KEY. mechanism_to_wire must have accepted `mechanism` before. */
size_t mechanism_keys(const CK_MECHANISM *mechanism, CK_OBJECT_HANDLE handles[MECHANISM_KEYS_MAX]);

/* The location of the IV or nonce in a mechanism's parameter. Some tokens overwrite these bytes
 * with an IV that they generate. `size` is 0 if the mechanism has no such IV. */
struct iv_place {
	uint8_t *at;
	size_t size;
};

/* Returns the location of the IV or nonce in the parameter of an AEAD mechanism. For a vendor's
 * mechanism, it returns the whole parameter. `mechanism` may come from an application or from
 * mechanism_from_wire. */
struct iv_place mechanism_iv(const CK_MECHANISM *mechanism);

/* Returns true if the token has replaced the IV in `used` with its own. `used` must come from
 * mechanism_from_wire, and have been passed to the token. `*iv` then points to the new IV inside
 * `used`. */
bool mechanism_new_iv(const CK_MECHANISM *used, struct bytes *iv);

/* Copies `iv`, which a member's token has generated, to `place` in the application's parameter. It
 * does nothing if `iv` is empty. Returns CKR_DEVICE_ERROR if the sizes differ, because the
 * ciphertext is useless without its IV. */
CK_RV iv_place_fill(const struct iv_place *place, const ProtobufCBinaryData *iv);
