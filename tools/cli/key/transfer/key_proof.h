/*
 * Proves that a key in a transport's target is the same as a key in its source.
 *
 * Both keys perform one call of common/cryptoki/proof/proof_call.h. Keys that permit no such
 * call are compared in wrapped form.
 */
#pragma once
#include "tools/cli/key/transfer/transport.h"

enum key_proof {
	/* The keys permit no test that both tokens perform. They may be the same or not. */
	KEY_UNPROVED,

	KEY_PROVED_SAME,
	KEY_PROVED_DIFFERENT,
};

/*
 * Compares the private or secret key `original` in the source with `copy` in the target, which may
 * come from an earlier command. It needs no public key object, and stores nothing. Returns an error
 * only if a token has failed (other_token_is_failure), and `*out` is then KEY_UNPROVED.
 */
CK_RV key_proof_compare(struct transport *transport, CK_OBJECT_HANDLE original,
                        CK_OBJECT_HANDLE copy, enum key_proof *out);
