/* The other party's public value in the parameter of a key agreement. Inside backend/ only. */
#pragma once
#include "backend/key/physical.h"
#include "base/buf.h"

struct peer_value {
	CK_MECHANISM mechanism;     /* for the token */
	CK_ECDH1_DERIVE_PARAMS parameter;
	struct buf value;
};
/* The mechanism with the value in the form that every token takes. ECDH: "a token MUST be able to accept this value encoded as a raw octet string"
 * (CK_ECDH1_DERIVE_PARAMS), and some take no compressed one; Diffie-Hellman: a number without leading zeros. Other mechanisms stay as they are.
 * CKR_MECHANISM_PARAM_INVALID: no point of the base key's curve, no value of its group. peer_value_finish in any case. */
CK_RV peer_value_init(struct peer_value *peer, const CK_MECHANISM *mechanism, const Craton__Object *base);
void peer_value_finish(struct peer_value *peer);
