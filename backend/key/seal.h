/* Sealing: key material wrapped (RFC 5649, under the token's number for it) under a domain wrapping key, and an HMAC
 * in the token over kind, wrapped bytes, owner slot, object id and every virtual attribute. What
 * is sealed is safe anywhere; what was altered is refused with CKR_ENCRYPTED_DATA_INVALID. */
#pragma once
#include "backend/domain/domain.h"
#include "common/cryptoki/attribute/attributes.h"
#include "common/cryptoki/key/resident_key.h"
#include "common/messages/craton.pb-c.h"

enum seal_kind {
	SEAL_CLOSED = 1, /* a key under the closed key */
	SEAL_OPEN = 2,   /* a key (or a private data object's value) under the open key */
	SEAL_VALUE = 3,  /* a key's bare value under the open key: of keys that a token can't wrap, or not without changing them */
	SEAL_RESIDENT = RESIDENT_SEAL_KIND, /* no key at all, but the record of one that stays in its owner's tokens */
};

/* How `wrapped` was made (Sealed.format). A further format is chosen in plan.c, from the cluster's level on that it names there, and made and opened
 * where SEAL_KEY_WRAP is. */
enum seal_format {
	SEAL_KEY_WRAP = 0, /* AES key wrap with padding under a domain wrapping key */
	SEAL_OAEP = 1,     /* RSA-OAEP under the domain's pair: a closed secret whose length the token's key wrap would change */
	SEAL_ENCRYPTED = 2, /* a private data object's value, encrypted by the node (value.c) */
	SEAL_KEY_WRAP_AND_OAEP = 3, /* both in turn, of a short closed secret: the first is padded and opens on every token, the second is exact */
	SEAL_FORMAT_COUNT,
};
#define SEAL_GENERATION_COUNT 1 /* of the domain keys */

struct seal_way {
	enum seal_kind kind;
	enum seal_format format;
};

/* Open only if the virtual attributes say CKA_EXTRACTABLE true or CKA_SENSITIVE false. */
enum seal_kind seal_kind_for(const Craton__Object *object);
/* Sets object->sealed of a resident key to `record` and a MAC. The object's attributes must be final. */
CK_RV seal_resident(struct domain *domain, const Craton__ResidentRecord *record, Craton__Object *object);
/* A new MAC after attributes have changed (checks the old object first). The kind does not change. */
CK_RV seal_again(struct domain *domain, const Craton__Object *before, Craton__Object *after);
/* CKR_ENCRYPTED_DATA_INVALID, here and wherever a seal is opened: damaged, or another domain's. CKR_FUNCTION_NOT_SUPPORTED: of a format or generation that
 * only a later version knows. */
CK_RV seal_check(struct domain *domain, const Craton__Object *object);
/* Checks, then unwraps into a session object of `session`, usable as the virtual attributes allow. */
CK_RV unseal_key(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object,
                 CK_OBJECT_HANDLE *out);

/* Makes keys in the token as session objects, learns what only the token knows (modulus, point, value length, check
 * value) into the virtual attributes, seals, and destroys the physical key. The objects have id, slot and their final other attributes. */
CK_RV generate_key(struct domain *domain, const CK_MECHANISM *mechanism, Craton__Object *object);
CK_RV generate_key_pair(struct domain *domain, const CK_MECHANISM *mechanism,
                        Craton__Object *public_object, Craton__Object *private_object);

/* CKR_FUNCTION_NOT_SUPPORTED, here and where a secret is sealed as a value: the token does not take this value (transfer.h); another member's may.
 * Import: `secret` holds what must not be stored in the clear (CKA_VALUE, CKA_PRIVATE_EXPONENT, CKA_PRIME_1 …; a private data
 * object's CKA_VALUE, which may be empty or missing). object->attributes are final but for what is learned, and hold none of it.
 * Sets object->sealed. */
CK_RV seal_import(struct domain *domain, const struct attribute_list *secret, Craton__Object *object);
/* The same for a key that is likely to be used soon: a secret key stays in the token for its first use. */
CK_RV seal_import_for_use(struct domain *domain, const struct attribute_list *secret, Craton__Object *object);
/* One sealed attribute that the virtual attributes allow to be read (a private data object's CKA_VALUE, or of a key that is extractable
 * and not sensitive; CKR_ATTRIBUTE_SENSITIVE otherwise), added to `out`, whose owner wipes it. */
CK_RV unseal_value(struct domain *domain, const Craton__Object *object, CK_ATTRIBUTE_TYPE type, struct buf *out);
