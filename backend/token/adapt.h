/* Wrappers for the PKCS#11 functions that create objects in a token. Tokens differ in the templates
 * that they accept. Callers write the template that a token without restrictions would take, and
 * adapt_template fits it to this token's known behaviour (its traits, see traits.h). C_UnwrapKey
 * needs further adaptation, which is in unwrap.h.
 *
 * Adapting never weakens a secret or private key. It may make a key sensitive that the caller asked
 * for as readable. A caller that reads key values must therefore check traits.hides_secrets and
 * traits.hides_private_keys. */
#pragma once
#include "backend/token/module.h"
#include "common/base/crypto/digest.h"

/* The maximum number of attributes in an adapted template. Adapting adds attributes, so a caller's
 * template may have at most ADAPTED_MAX - 4. */
#define ADAPTED_MAX 48

/* A template that has been fitted to a token. Its attributes point to the values of the caller's
 * template, which must outlive it. */
struct adapted {
	CK_ATTRIBUTE list[ADAPTED_MAX];
	CK_ULONG count;
};

/* The number of templates that this process has adapted. It approximates the number of objects that
 * the process has created in its token, by any function. */
extern _Atomic uint64_t adapt_count;

/* Copies the template `list` to `out`, and adds, changes or removes the attributes that the token's
 * known peculiarities (`traits`) require. `class` is the object's class if the template has no
 * CKA_CLASS. */
void adapt_template(struct adapted *out, const struct traits *traits, CK_OBJECT_CLASS class,
                    const CK_ATTRIBUTE *list, CK_ULONG count);

/* Returns true if the template has the boolean attribute `type`, and the attribute equals
 * `value`. */
bool adapted_has_flag(const struct adapted *template_, CK_ATTRIBUTE_TYPE type, bool value);

/* Returns the value of the CK_ULONG attribute `type`, or `otherwise` if the template lacks it. */
CK_ULONG adapted_get_number(const struct adapted *template_, CK_ATTRIBUTE_TYPE type,
                            CK_ULONG otherwise);

/* Removes the attribute `type` from the template, if it is there. */
void adapted_remove(struct adapted *template_, CK_ATTRIBUTE_TYPE type);

/* Calls C_CreateObject with the template adapted to the token, and returns the token's code. If the
 * token refuses a public key, the call may be repeated with the opposite CKA_PRIVATE. */
CK_RV module_create_object(const struct module *module, CK_SESSION_HANDLE session,
                           const CK_ATTRIBUTE *list, CK_ULONG count, CK_OBJECT_HANDLE *out);

/* Calls C_GenerateKey with the template adapted to the token, and returns the token's code. */
CK_RV module_generate_key(const struct module *module, CK_SESSION_HANDLE session,
                          CK_MECHANISM *mechanism, const CK_ATTRIBUTE *list, CK_ULONG count,
                          CK_OBJECT_HANDLE *out);

/* Calls C_GenerateKeyPair with both templates adapted to the token, and returns the token's code.
 * The private key is always made sensitive. */
CK_RV module_generate_pair(const struct module *module, CK_SESSION_HANDLE session,
                           CK_MECHANISM *mechanism, const CK_ATTRIBUTE *public_list,
                           CK_ULONG public_count, const CK_ATTRIBUTE *private_list,
                           CK_ULONG private_count, CK_OBJECT_HANDLE *public_key,
                           CK_OBJECT_HANDLE *private_key);

/* Calls C_DeriveKey with the template adapted to the token, and returns the token's code. */
CK_RV module_derive_key(const struct module *module, CK_SESSION_HANDLE session,
                        CK_MECHANISM *mechanism, CK_OBJECT_HANDLE base, const CK_ATTRIBUTE *list,
                        CK_ULONG count, CK_OBJECT_HANDLE *out);

/* Calls C_CopyObject with the template adapted to the token, and returns the token's code. `class`
 * is the class of `object`, and only matters if it is CKO_PUBLIC_KEY. Attributes that the template
 * lacks keep the values of the original. */
CK_RV module_copy_object(const struct module *module, CK_SESSION_HANDLE session,
                         CK_OBJECT_CLASS class, CK_OBJECT_HANDLE object, const CK_ATTRIBUTE *list,
                         CK_ULONG count, CK_OBJECT_HANDLE *out);

/* Reads an attribute of `object`, and returns CKR_WRONG_RESULT if it has the size of `expected`,
 * but another value. A token may keep another form, or refuse to tell, which is no error. */
CK_RV module_confirm_attribute(const struct module *module, CK_SESSION_HANDLE session,
                               CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type,
                               struct bytes expected);
