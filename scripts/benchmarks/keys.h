/* RSA pairs in the slot: the originals of which craton-objects makes copies, and a trial of some of
 * the copies. */
#pragma once
#include "scripts/benchmarks/module.h"

/* Generates a persistent RSA-2048 pair, and returns its private key. */
CK_OBJECT_HANDLE keys_make_pair(struct module *module, const char *label);

/* Both end the process if a call fails. */
void keys_make(struct module *module, long pairs);
/* `count` of that many pairs, far from each other: each private key signs and decrypts what its
 * public key verifies and has encrypted. */
void keys_try(struct module *module, long count, long pairs);
