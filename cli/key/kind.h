/* The kinds of keys that `craton key create` makes, and their attributes. */
#pragma once
#include "cli/key/module/session.h"
#include "keys/version.h"
#include "wire/encoding/parameter_set.h"

#define KEY_KIND_DEFAULT "aes-256"

struct key_kind {
	char name[24];       /* the value of --type */
	CK_KEY_TYPE type;
	const char *example; /* an example of that type in wire/encoding/key_types.c: it has the curve, and members report their tokens by this name */
	CK_ULONG size;       /* bytes of a secret key, bits of an RSA key, or CKA_PARAMETER_SET */
};

/* ERR_CONFIG with a complaint that lists all names. */
enum err key_kind_find(const char *name, struct key_kind *out, struct complaint *complaint);
struct key_kind key_kind_from_set(const struct parameter_set *set);
/* The kind of a further version of this master key. */
struct key_kind key_kind_continue(const struct key_version *version);
bool key_kind_is_pair(const struct key_kind *kind);
bool key_kind_is_post_quantum(const struct key_kind *kind);

/* Generates a pending version. With `exportable` it is an extractable session object, and *exportable is its handle; only for a secret key. */
CK_RV key_kind_generate(const struct key_session *session, const struct key_kind *kind, const char *label, const struct key_id *id,
                        CK_OBJECT_HANDLE *exportable);
/* Copies such a session object into the slot, as not extractable. */
CK_RV key_kind_store(const struct key_session *session, CK_OBJECT_HANDLE exportable);
CK_RV key_kind_switch_on(const struct key_session *session, const struct key_version *version);
/* The version still decrypts. */
CK_RV key_kind_switch_off(const struct key_session *session, const struct key_version *version);
