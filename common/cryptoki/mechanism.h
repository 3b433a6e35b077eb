/* Mechanisms and their parameters, between PKCS#11's structures and the wire's messages. Which
 * mechanism takes what is one table (common/cryptoki/mechanism_form.c), and each field of each
 * parameter has its bounds in one more (common/cryptoki/mechanism_layout.c), for both directions.
 */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/messages/craton.pb-c.h"
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>

struct mechanism_row; /* common/cryptoki/mechanism_table.h */

/* An application's mechanism, whose parameter may lie at any address. CKR_MECHANISM_PARAM_INVALID
 * for a size, length or pointer that makes no sense; a mechanism whose parameter we do not know
 * travels only without one (CKR_MECHANISM_INVALID otherwise), unless `takes_bytes`: it is declared
 * to be a byte string. CKR_HOST_MEMORY.
 * Of a mechanism that has no parameter only the type is read: applications leave the other fields
 * uninitialised, which SoftHSM accepts. Objects that the parameter names by handle are not in *out:
 * mechanism_keys. */
/* craton__mechanism__free_unpacked */
CK_RV mechanism_to_wire(const CK_MECHANISM *mechanism, bool takes_bytes, Craton__Mechanism **out);

/* CKR_MECHANISM_PARAM_INVALID if `use` (one CKF_ flag) gives a result that the caller can't use:
 * encryption and wrapping with GCM and no IV, where every message has the same key stream. Texts
 * that were made so can still be decrypted. */
CK_RV mechanism_check_use(const Craton__Mechanism *mechanism, CK_FLAGS use);

/* Native form, in one block with all it points to: free(). `row`: mechanism_find(mechanism->type).
 * `keys`: handles for mechanism->keys, in its order; NULL if it names none.
 * CKR_MECHANISM_PARAM_INVALID too where there are not as many as the parameter names. */
CK_RV mechanism_from_wire(struct mechanism_row row, const Craton__Mechanism *mechanism,
                          bool takes_bytes, const CK_OBJECT_HANDLE *keys, CK_MECHANISM **out);

#define MECHANISM_KEYS_MAX 2
/* The objects that a parameter names by handle (HKDF's salt key, CKM_CONCATENATE_BASE_AND_KEY's
 * second), in its order: how many. The parameter has passed mechanism_to_wire. */
size_t mechanism_keys(const CK_MECHANISM *mechanism, CK_OBJECT_HANDLE handles[MECHANISM_KEYS_MAX]);

/* The IV or nonce of an AEAD mechanism's parameter, an application's or mechanism_from_wire's; all
 * of a vendor's byte string. Some tokens replace it by one of their own. Size 0: the mechanism has
 * none. */
struct iv_place {
	uint8_t *at;
	size_t size;
};
struct iv_place mechanism_iv(const CK_MECHANISM *mechanism);
/* Has the token replaced it? `used` is mechanism_from_wire's own, after use; *iv lies in it. */
bool mechanism_new_iv(const CK_MECHANISM *used, struct bytes *iv);
/* Puts the IV that a member's token made where the application reads it. CKR_DEVICE_ERROR if it
 * does not fit there: without its IV the result is lost. */
CK_RV iv_place_fill(const struct iv_place *place, const ProtobufCBinaryData *iv);
