/* Finds the standard's return code for a wrong input (PKCS#11 3.1, 5.1.6), so that an application
 * gets the same code whichever token serves it. Where SoftHSM has a reason for its code, that code
 * is kept. All functions are pure. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/cryptoki/mechanism/mechanism_table.h"

/* The value of key_call.use for C_CreateObject, which has no CKF_ flag. */
#define USE_IMPORT 0

/* A description of one call that the node makes to its token on behalf of an application. */
struct key_call {
	/* The operation, as one CKF_ flag such as CKF_SIGN, or USE_IMPORT. */
	CK_FLAGS use;

	/* The mechanism's row in the table of mechanisms. */
	struct mechanism_row row;

	/* The mechanism with its parameter from the request, which has been checked already. It is
	 * NULL if the description needs no mechanism, as for USE_IMPORT. */
	const Craton__Mechanism *wire;

	/* The attributes of the key that the call uses. The list is empty if there is no such
	 * key. */
	struct attribute_list key;

	/* The attributes of the key that the call wraps or creates. The list is empty if there is
	 * no such key. */
	struct attribute_list other;

	/* The input of the call, which is the wrapped key for unwrapping. In a multi-part operation
	 * the pointer is NULL, and the size is that of all parts so far. */
	struct bytes data;

	/* The signature to verify. It is empty for other operations. */
	struct bytes signature;

	/* True if more data may follow, so that `data` is not the whole input yet. */
	bool is_unfinished;
};

/* Returns the facts about the call's mechanism, such as its block size, from the table of
 * mechanisms. For Camellia, ARIA and SEED, which the table lacks, returns the facts of the AES mode
 * with the same lengths. Returns NULL for other mechanisms without facts. */
const struct mechanism_facts *input_get_facts(const struct key_call *call);

/* Returns the standard's error code if the call's lengths, value ranges or mechanism parameter show
 * that its input is wrong. CKR_OK means that only the token can tell. */
CK_RV input_check(const struct key_call *call);

/* Returns an error code for an input whose result no standard defines, such as a CBC-MAC of empty
 * data or a GCM tag of 0 bits. Some tokens accept such an input, and then fail to verify or decrypt
 * their own result. Returns CKR_OK for any other input. */
CK_RV input_check_undefined(const struct key_call *call);

/* Returns true if the template of a derived key gives no length, although its key type has several
 * lengths, as AES has. Some tokens then choose a length themselves. Returns false for a generic
 * secret. */
bool input_lacks_length(const struct key_call *call);

/* Returns the code that this call should give if its signature, tag, padding or wrapped key turns
 * out to be wrong, for example CKR_SIGNATURE_INVALID for a verification. Does not check the input.
 * Returns CKR_OK if the call has none of these, or is unfinished. */
CK_RV input_get_verdict(const struct key_call *call);

/* Maps the token's return code `rv` to one standard code, where different tokens use different
 * codes for the same mistake in this kind of call. Returns other codes unchanged. The call's input
 * must have passed input_check. */
CK_RV input_fold_code(const struct key_call *call, CK_RV rv);
