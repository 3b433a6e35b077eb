/* The public point of an EC private key that is being unwrapped. No attribute of such a key has it, and some tokens load no EC key without it
 * (traits.ec_public_value). It is recovered from two signatures (SEC 1, 4.1.6), so the private value stays in the token. */
#pragma once
#include "backend/key/physical.h"
#include "backend/token/unwrap.h"

/* Unwraps the key once with this template, and puts the attributes of its public key, with CKA_PUBLIC_KEY_INFO, into `out`, which the caller finishes. `out` has no
 * CKA_PUBLIC_KEY_INFO if the token refuses a step or OpenSSL does not know the curve; only transient codes are returned. */
CK_RV public_point_recover(const struct module *module, CK_SESSION_HANDLE session, const struct unwrap_source *from, const struct physical *template_,
                           struct attribute_list *out);
