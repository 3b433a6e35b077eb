/* Sealing on a session that is already in hand. Inside backend/ only. */
#pragma once
#include "backend/key/seal.h"
#include "backend/key/use/key_cache.h"
#include "backend/key/make/plan.h"
#include "backend/token/module.h"
#include "common/base/secret.h"

/* More than any RSA key wrapped by any mechanism; a private data object's value may be as long as
 * any attribute. */
#define WRAPPED_FIRST_TRY 8192
#define SEALED_SIZE_MAX (32u << 20) /* bytes of a wrapped key, or of all attributes */

struct plan_token seal_token(struct domain *domain);

CK_RV seal_check_on(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object);
/* The second half of unseal_key: `object` was checked. */
CK_RV unseal_checked(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object,
                     CK_OBJECT_HANDLE *out);
/* The same, and whether the key is padded (length.h) because the token can't cut it. */
CK_RV unseal_for_use(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object,
                     CK_OBJECT_HANDLE *out, bool *is_padded);
/* The same with CKA_ENCRYPT, whatever the object allows: for the node's own computations. */
CK_RV unseal_for_encryption(struct domain *domain, CK_SESSION_HANDLE session,
                            const Craton__Object *object, CK_OBJECT_HANDLE *out);
/* seal_key for a key whose attributes are complete. */
CK_RV seal_known_key(struct domain *domain, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                     Craton__Object *object);
/* Wraps `key` as the kind asks and sets object->sealed. */
CK_RV seal_as(struct domain *domain, CK_SESSION_HANDLE session, struct seal_way way,
              CK_OBJECT_HANDLE key, Craton__Object *object);
/* The first half of seal_as. */
CK_RV seal_wrap(struct domain *domain, CK_SESSION_HANDLE session, struct seal_way way,
                CK_OBJECT_HANDLE key, struct buf *out);
/* Sets object->sealed to a copy of these bytes. */
CK_RV seal_set_wrapped(struct domain *domain, CK_SESSION_HANDLE session, struct seal_way way,
                       struct bytes wrapped, Craton__Object *object);
/* The same with the wrapped key of another seal: the same key under other attributes. */
CK_RV seal_set_copy(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Sealed *from,
                    Craton__Object *object);
CK_RV seal_set_mac(struct domain *domain, CK_SESSION_HANDLE session, Craton__Object *object);
/* CKR_CURVE_NOT_SUPPORTED if the sealed key is on a curve of which the token cannot unseal keys. */
CK_RV seal_check_curve(struct domain *domain, CK_SESSION_HANDLE session,
                       const Craton__Object *object);
/* What was sealed becomes a key of this template; the caller has checked it. */
CK_RV seal_open(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object,
                struct physical *physical, CK_OBJECT_HANDLE *out);
/* The same for a value that was wrapped as a generic secret. */
CK_RV seal_unwrap(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Sealed *sealed,
                  struct physical *physical, CK_OBJECT_HANDLE *out);
/* Returns a session on which keys were made: they are destroyed, or the session is closed, which
 * destroys them. A slow token does it in the background. */
void seal_session_return(struct domain *domain, CK_SESSION_HANDLE session, CK_RV rv,
                         const CK_OBJECT_HANDLE *made, size_t count);

/* value.c: what is sealed as a value by itself (SEAL_VALUE, and private data of format
 * SEAL_KEY_WRAP). */
CK_RV seal_value(struct domain *domain, CK_SESSION_HANDLE session, enum seal_kind kind,
                 const struct bytes *value, Craton__Object *object);
/* Of an open secret key in the token: its first CKA_VALUE_LEN bytes. */
CK_RV seal_value_of(struct domain *domain, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                    Craton__Object *object);
/* The caller has checked the seal, and destroys the secret. */
CK_RV unseal_bare(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Sealed *sealed,
                  struct secret **out);
/* The value becomes a key of this template. */
CK_RV value_import(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object,
                   struct physical *physical, CK_OBJECT_HANDLE *out);

/* The value of a private data object, or of a held key (held.h). The caller of unseal_data has
 * checked the seal, and destroys the secret. */
CK_RV seal_data(struct domain *domain, CK_SESSION_HANDLE session, const struct bytes *value,
                Craton__Object *object);
CK_RV unseal_data(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Sealed *sealed,
                  struct secret **out);

/* wrap.c: C_WrapKey into `*size` bytes at the end of `out`. CKR_DEVICE_ERROR if the token claims to
 * have written more. */
CK_RV wrap_into(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                CK_OBJECT_HANDLE wrapping, CK_OBJECT_HANDLE key, CK_ULONG *size, struct buf *out);
/* wrap_exact.c: corrects in place what the token has made of `key` by RFC 5649, if it has padded
 * it. The bytes stay as they are if the token refuses a step. */
CK_RV wrap_make_exact(struct domain *domain, CK_SESSION_HANDLE session,
                      const CK_MECHANISM *mechanism, const struct loaded_key *wrapping,
                      const struct loaded_key *key, uint8_t *wrapped, size_t size);

/* public_key.c: a public key as a session object, from the attributes of its object. */
CK_RV load_public_key(const struct module *module, CK_SESSION_HANDLE session,
                      const Craton__Object *object, CK_OBJECT_HANDLE *out);
