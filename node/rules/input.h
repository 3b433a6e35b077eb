/* The standard's return code for a wrong input, whatever a token calls it (PKCS#11 3.1, 5.1.6).
 * Pure. The codes that SoftHSM gives with a reason stay. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/cryptoki/mechanism_table.h"

#define USE_IMPORT 0 /* C_CreateObject */

/* A call of the token on behalf of an application. */
struct key_call {
	CK_FLAGS use; /* one CKF_ flag, or USE_IMPORT */
	struct mechanism_row row;
	const Craton__Mechanism *wire; /* checked; NULL for USE_IMPORT */
	struct attribute_list key;     /* the key that the call uses; empty if there is none */
	struct attribute_list other;   /* the key that it wraps or makes; empty if there is none */
	struct bytes data; /* also a wrapped key. Of a multi-part operation only the size so far */
	struct bytes signature;
	bool is_unfinished; /* more data may follow */
};

/* The mechanism's row, or that of the AES mode with the same lengths for a block cipher without
 * rows. NULL if there is neither. */
const struct mechanism_facts *input_get_facts(const struct key_call *call);
/* The code for an input that lengths, ranges and the parameter show to be wrong. CKR_OK: only the
 * token can tell. */
CK_RV input_check(const struct key_call *call);
/* The code for an input that some tokens accept, with a result that they then fail to verify or
 * decrypt. CKR_OK for any other. */
CK_RV input_check_undefined(const struct key_call *call);
/* Whether the template of a derived key names a type of several lengths, and no length. Some tokens
 * choose one. */
bool input_lacks_length(const struct key_call *call);
/* The code for a wrong signature, tag, padding or wrapped key. CKR_OK if the call can have none of
 * these. */
CK_RV input_get_verdict(const struct key_call *call);
/* One code for all that mean the same in this call. `rv` is the token's, for an input that has
 * passed input_check. */
CK_RV input_fold_code(const struct key_call *call, CK_RV rv);
