/* The numbers of an RSA private key that follow from others. Inside backend/ only. */
#pragma once
#include "backend/key/physical.h"

/* Tokens sign with the primes and wrap no key without them; an application may have no more than modulus and private exponent. Adds the public exponent to
 * `object`, and puts all of `secret` and the rest into `out` (attribute_list_finish, in any case). The CRT exponents and the coefficient are always
 * computed. CKR_ATTRIBUTE_VALUE_INVALID: modulus, exponents and primes do not fit each other.
 * CKR_TEMPLATE_INCOMPLETE: no public exponent, no prime to compute it from, and it is none of 3 to 65537. CKR_HOST_MEMORY. */
CK_RV rsa_parts_complete(Craton__Object *object, const struct attribute_list *secret, struct attribute_list *out);
