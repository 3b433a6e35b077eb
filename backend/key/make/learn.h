/* What only the token knows of a key, into its virtual attributes. Inside backend/ only. */
#pragma once
#include "backend/key/physical.h"
#include "backend/token/unwrap.h"

/* By the standard's tables for the object's class and key type, with one call to the token. Never a
 * value that is secret. Attributes that the object has stay, except an RSA key's public exponent. A
 * check value that the owner gave is compared: CKR_ATTRIBUTE_VALUE_INVALID. */
CK_RV learn(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
            Craton__Object *object);
bool learn_calls_token(const Craton__Object *object);
/* DES and its kin: such a key has no CKA_VALUE_LEN. */
bool has_fixed_length(CK_KEY_TYPE type);
/* Public parts that a private key's object has too, from its public half's. */
CK_RV learn_from_public(const Craton__Object *public_object, Craton__Object *private_object);
/* The same without CKA_PUBLIC_KEY_INFO. */
CK_RV learn_parts_from_public(const Craton__Object *public_object, Craton__Object *private_object);

/* public_point.c: the public point of an EC private key that is being unwrapped. No attribute of
 * such a key has it, and some tokens load no EC key without it (traits.ec_public_value). It is
 * recovered from two signatures (SEC 1, 4.1.6), so the private value stays in the token. Unwraps
 * the key once with this template, and puts the attributes of its public key, with
 * CKA_PUBLIC_KEY_INFO, into `out`, which the caller finishes. `out` has no CKA_PUBLIC_KEY_INFO if
 * the token refuses a step or OpenSSL does not know the curve; only transient codes are
 * returned. */
CK_RV public_point_recover(const struct module *module, CK_SESSION_HANDLE session,
                           const struct unwrap_source *from, const struct physical *template_,
                           struct attribute_list *out);
