/* The *copying* mechanisms derive a key that consists of bytes of its base key (PKCS#11 2.40
 * mechanisms, 2.31). The caller chooses the new key's length, so it can derive pieces that are
 * short enough to guess, and thereby read a key that cannot be extracted. */
#pragma once
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>

/* Marks a non-extractable key that gained CKA_DERIVE after its creation. Nodes refuse the copying
 * mechanisms for such a key (node/rules/derivation.h). The mark is sealed with the key's other
 * attributes, copies inherit it, and no call removes it. */
#define CKA_CRATON_GAINED_DERIVE (CKA_VENDOR_DEFINED | 0x03720004UL)

#define COPYING_MECHANISM_COUNT 5

extern const CK_MECHANISM_TYPE copying_mechanisms[COPYING_MECHANISM_COUNT];

/* Returns true if `type` is one of copying_mechanisms. */
bool mechanism_copies_key(CK_MECHANISM_TYPE type);
