/* An algorithm is the unit in which a token passes or fails its self-test, such as "RSA signatures"
 * or "AES encryption". It covers all modes, sizes and curves, and both directions. Algorithms are
 * numbered from 0 to ALGORITHM_COUNT - 1, and a set of them is a mask of ALGORITHM_BIT values. */
#pragma once
#include "common/base/err.h"
#include "common/cryptoki/mechanism/mechanism_table.h"

/* The algorithms that use no key of an application. algorithm_find gives the others. */
enum {
	ALGORITHM_RANDOM,
	ALGORITHM_SECRET_GENERATION,
	ALGORITHM_PAIR_GENERATION,
	ALGORITHM_SEALS,
	ALGORITHM_DOMAIN_MAC,
	ALGORITHM_FIRST_WITH_KEY,
	ALGORITHM_COUNT = 21,
};

#define ALGORITHM_BIT(algorithm) (UINT64_C(1) << (algorithm))

/* Returns the algorithm of a call with this mechanism, type of key and `use` (one CKF_ flag). */
unsigned algorithm_find(struct mechanism_row row, CK_KEY_TYPE key_type, CK_FLAGS use);

/* Returns the names of the algorithms in `set`, separated by commas. */
struct complaint algorithm_describe(uint64_t set);
