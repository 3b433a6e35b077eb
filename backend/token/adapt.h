/* The calls that make objects in a token. Every template passes through adapt_template, which fits
 * it to the token's traits; callers write what they would send to a token without rules.
 * C_UnwrapKey needs more than that: unwrap.h.
 *
 * Adapting never weakens a secret or private key. It may make one sensitive that was asked for as
 * readable, so a caller that reads values must look at traits.hides_secrets and
 * traits.hides_private_keys. */
#pragma once
#include "backend/token/module.h"

#define ADAPTED_MAX 48 /* attributes; a caller's template has at most ADAPTED_MAX - 4 */

/* It points to the values of the caller's template. */
struct adapted {
	CK_ATTRIBUTE list[ADAPTED_MAX];
	CK_ULONG count;
};

/* The templates that this process has adapted: about as many as the objects that it has made in its
 * token, in whatever way. */
extern _Atomic uint64_t adapt_count;
/* `class` applies if the template has no CKA_CLASS. */
void adapt_template(struct adapted *out, const struct traits *traits, CK_OBJECT_CLASS class,
                    const CK_ATTRIBUTE *list, CK_ULONG count);
bool adapted_has_flag(const struct adapted *template_, CK_ATTRIBUTE_TYPE type, bool value);
CK_ULONG adapted_get_number(const struct adapted *template_, CK_ATTRIBUTE_TYPE type,
                            CK_ULONG otherwise);
void adapted_remove(struct adapted *template_, CK_ATTRIBUTE_TYPE type);

/* As the PKCS#11 functions, with the token's return codes. */
CK_RV module_create_object(const struct module *module, CK_SESSION_HANDLE session,
                           const CK_ATTRIBUTE *list, CK_ULONG count, CK_OBJECT_HANDLE *out);
CK_RV module_generate_key(const struct module *module, CK_SESSION_HANDLE session,
                          CK_MECHANISM *mechanism, const CK_ATTRIBUTE *list, CK_ULONG count,
                          CK_OBJECT_HANDLE *out);
/* The private key is always sensitive. */
CK_RV module_generate_pair(const struct module *module, CK_SESSION_HANDLE session,
                           CK_MECHANISM *mechanism, const CK_ATTRIBUTE *public_list,
                           CK_ULONG public_count, const CK_ATTRIBUTE *private_list,
                           CK_ULONG private_count, CK_OBJECT_HANDLE *public_key,
                           CK_OBJECT_HANDLE *private_key);
CK_RV module_derive_key(const struct module *module, CK_SESSION_HANDLE session,
                        CK_MECHANISM *mechanism, CK_OBJECT_HANDLE base, const CK_ATTRIBUTE *list,
                        CK_ULONG count, CK_OBJECT_HANDLE *out);
/* `class` is the object's; secret and private keys are treated alike. Attributes that the template
 * lacks stay as in the original. */
CK_RV module_copy_object(const struct module *module, CK_SESSION_HANDLE session,
                         CK_OBJECT_CLASS class, CK_OBJECT_HANDLE object, const CK_ATTRIBUTE *list,
                         CK_ULONG count, CK_OBJECT_HANDLE *out);
