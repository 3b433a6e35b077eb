/* Wrong results with CKR_OK, as the control file orders them (faults.h):
 *
 *	wrong = result        One bit of the output, of an attribute or of a structure is flipped.
 *	                      A verification gives the opposite verdict. A search omits an object.
 *	                      A created, copied, unwrapped or derived key has another value.
 *	                      The keys of a generated pair do not match.
 *	wrong = key           C_WrapKey correctly wraps another key of the same kind.
 *	wrong = short         The output of an operation or of C_WrapKey lacks its last two bytes.
 *	wrong = stuck         Random bytes, generated secret keys and P-256 pairs are constant.
 *
 *	wrong_function = …    only these functions
 *	wrong_mechanism = N   only calls with this mechanism
 *	wrong_attribute = N   only this attribute of C_GetAttributeValue
 *	wrong_spares = NAME   calls from the thread of this name stay right, and do not count
 *	wrong_nth = N         the first wrong result among those that match; default: 1
 *	wrong_count = N       the number of wrong results from there on; default: all
 *	wrong_bit = N         the bit to flip, modulo the result's size; default: one in the middle
 *
 *	own_iv = yes          C_EncryptInit replaces the IV of AES-GCM by a random one
 *
 * Failed calls and queries for a length do not count. Each new control file and each new process
 * counts from 1. Every wrong result adds a line with its function to CONTROL.wrong. */
#pragma once
#include "common/cryptoki/cryptoki.h"

/* Returns the functions of `real` with these faults. Call it once. */
CK_FUNCTION_LIST *wrong_interpose(CK_FUNCTION_LIST *real);
