/* Pairs each hash with the constant by which the parameters of OAEP and PSS name MGF1 with that
 * hash (RFC 8017, B.2.1). */
#pragma once
#include "common/cryptoki/cryptoki.h"

/* Returns the CKG_MGF1_ constant for `hash`, or 0 if there is none. */
CK_ULONG mgf_of_hash(CK_MECHANISM_TYPE hash);

/* Returns the hash that the CKG_MGF1_ constant `mgf` uses, or 0 if `mgf` is unknown. */
CK_MECHANISM_TYPE mgf_get_hash(CK_ULONG mgf);
