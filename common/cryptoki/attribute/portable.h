/*
 * The attributes that travel with an object from one token to another (PKCS#11 3.2, chapter 4).
 *
 * A private or secret key is recreated with C_UnwrapKey, and any other object with C_CreateObject.
 * No function here reads or lists the secret parts of a key.
 */
#pragma once
#include "common/cryptoki/attribute/attributes.h"

/* The most attributes that portable_list_types returns. */
#define PORTABLE_TYPES_MAX 64

/* Returns true for data, certificates, keys and domain parameters. */
bool portable_has_class(CK_OBJECT_CLASS class);

/* Returns true if `object` is a private or secret key, which travels wrapped. */
bool portable_is_wrapped(const struct attribute_list *object);

/*
 * Lists the attributes that describe `object`, and returns their number. The object needs only its
 * class, and its key type or certificate type. The list includes attributes that no template may
 * have, such as CKA_LOCAL, CKA_TRUSTED, CKA_CHECK_VALUE and the modulus of a private key.
 */
size_t portable_list_types(const struct attribute_list *object,
                           CK_ATTRIBUTE_TYPE out[PORTABLE_TYPES_MAX]);

/*
 * Fills `out` with the template that recreates `object`. The caller adds CKA_TOKEN, and finishes
 * `out`, also after an error.
 *
 * The template omits values that the standard prescribes as defaults, such as an empty date or
 * CKA_COPYABLE true, because older tokens lack these attributes. It omits CKA_TRUSTED, which only
 * the SO may set. It has the CKA_VALUE_LEN of a secret key, which some tokens need and others, such
 * as SoftHSM, refuse.
 */
CK_RV portable_make_template(const struct attribute_list *object, struct attribute_list *out);

/* Removes the uses that the key's type does not have. Strict tokens refuse them, even if false. */
void portable_remove_foreign_uses(struct attribute_list *template);

/*
 * Returns true if `copy` differs from `original` in an attribute that travels, and sets `*type` to
 * the first one. Encodings of one number, curve or point are equal. An attribute that the original
 * lacks is not compared.
 */
bool portable_find_difference(const struct attribute_list *original,
                              const struct attribute_list *copy, CK_ATTRIBUTE_TYPE *type);

/* Returns the name of an attribute, such as "CKA_LABEL", or "the key's value" for a key's part. */
const char *portable_name_attribute(CK_ATTRIBUTE_TYPE type);

/* ---- Reading from any module (portable_read.c) */

/* An object in a session of a PKCS#11 module. */
struct portable_source {
	CK_FUNCTION_LIST *p11;
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE object;
};

/*
 * Reads the attributes of portable_list_types into `out`, including empty ones, and nested ones
 * such as CKA_WRAP_TEMPLATE. It skips those that the object lacks. The caller finishes `out`, which
 * after an error has the attributes read so far. Returns CKR_DATA_LEN_RANGE for a value over
 * ATTRIBUTE_SIZE_MAX.
 *
 * SoftHSM fails to return the dates of a private object. That is no error, but sets
 * `*has_unreadable_date`, unless the pointer is NULL.
 */
CK_RV portable_read(const struct portable_source *source, struct attribute_list *out,
                    bool *has_unreadable_date);

/* Like portable_read, but reads only the `count` attributes `types`, of which none is a date. */
CK_RV portable_read_types(const struct portable_source *source, const CK_ATTRIBUTE_TYPE *types,
                          size_t count, struct attribute_list *out);
