/* Keys that a node makes and holds itself, because the token makes and uses their kind but can't seal it. Only where the operator says so:
 * such a value has been in the node's memory (locked, wiped), and is readable for who has the token's PIN (SEAL_VALUE). */
#pragma once
#include "backend/key/seal.h"

enum held { HELD_ED25519 = 1, HELD_ED448 = 2, HELD_X25519 = 4, HELD_X448 = 8, HELD_ML_DSA = 16, HELD_ML_KEM = 32, HELD_SLH_DSA = 64 };

/* As the operator writes them, "ed25519" or "ml-dsa", or by the name of a parameter set; 0: no such kind. */
unsigned held_named(const char *name);
/* The name of one kind, such as "ML-DSA"; NULL: no such kind. */
const char *held_name(unsigned kind);
/* The kinds among `kinds` that have parameter sets and that this process's OpenSSL lacks. The node cannot make them. */
unsigned held_find_lacking(unsigned kinds);
/* By class, key type and CKA_EC_PARAMS; 0 for all other keys. */
unsigned held_kind(const Craton__Object *object);

/* As generate_key_pair. CKA_LOCAL, CKA_ALWAYS_SENSITIVE, CKA_NEVER_EXTRACTABLE become false and CKA_KEY_GEN_MECHANISM unavailable: nobody
 * may take them for keys that a token made. */
CK_RV held_generate(struct domain *domain, Craton__Object *public_object, Craton__Object *private_object);
/* As seal_import; CKR_ATTRIBUTE_VALUE_INVALID for a CKA_VALUE of another length than the curve's. A key with a parameter set is sealed as its CKA_SEED if
 * it has one, and only if the token then loads it. */
CK_RV held_import(struct domain *domain, const struct attribute_list *secret, Craton__Object *object);
