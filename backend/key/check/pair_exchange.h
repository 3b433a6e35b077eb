/* The pairwise consistency test for the generated pairs that pair_test.h does not cover: DSA,
 * ML-DSA, ML-KEM, Diffie-Hellman, X25519 and X448. The token uses both keys, and must agree with
 * itself. SLH-DSA is left out, because one signature can take many seconds. Only backend/ uses this
 * header. */
#pragma once
#include "backend/key/check/opening.h"

/* A pair that the token has just generated. */
struct generated_pair {
	const Craton__Object *public_object;

	/* The mechanism that has generated it. A key agreement needs a second pair of the same
	 * kind. */
	CK_MECHANISM *mechanism;
};

/* Tests a temporary copy from the private key's seal. Returns CKR_WRONG_RESULT if it does not fit
 * the public key. Returns CKR_OK also for other types of key, and if the token refuses a step. */
CK_RV pair_exchange_run(const struct sealed_key *sealed, const struct generated_pair *pair);
