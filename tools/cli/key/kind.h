/* The kinds of keys that `craton key create` makes, and their attributes. */
#pragma once
#include "tools/cli/key/module/session.h"
#include "tools/keys/version_store.h"
#include "common/cryptoki/parameter_set.h"

#define KEY_KIND_DEFAULT "aes-256"

struct key_kind {
	char name[24]; /* the value of --type */
	CK_KEY_TYPE type;
	/* an example of that type in common/cryptoki/key_types.c: it has the curve, and members
	 * report their tokens by this name */
	const char *example;
	CK_ULONG size; /* bytes of a secret key, bits of an RSA key, or CKA_PARAMETER_SET */
};

/* ERR_CONFIG with a complaint that lists all names. */
enum err key_kind_find(const char *name, struct key_kind *out, struct complaint *complaint);
struct key_kind key_kind_from_set(const struct parameter_set *set);
/* The kind of a further version of this master key: that of its longest version. */
struct key_kind key_kind_continue(const struct key_versions *versions);
bool key_kind_is_pair(const struct key_kind *kind);
bool key_kind_is_post_quantum(const struct key_kind *kind);

/* The value of --mechanisms: names such as aes-gcm or CKM_AES_GCM, between commas. NULL: no limit.
 * ERR_CONFIG, also for one that takes another type of key. */
enum err key_kind_parse_mechanisms(const struct key_kind *kind, const char *text,
                                   struct key_mechanisms *out, struct complaint *complaint);

/* A version that is to be made. */
struct key_order {
	struct key_kind kind;
	const char *label;
	struct key_id id;
	struct key_mechanisms mechanisms;
	bool marks_renaming;
};

/* Generates a pending version; *out is its secret or private key. If `is_exportable`, it is an
 * extractable session object; only for a secret key. */
CK_RV key_kind_generate(const struct key_session *session, const struct key_order *order,
                        bool is_exportable, CK_OBJECT_HANDLE *out);
/* Copies such a session object into the slot, as not extractable. */
CK_RV key_kind_store(const struct key_session *session, const struct key_order *order,
                     CK_OBJECT_HANDLE exportable, CK_OBJECT_HANDLE *out);
/* Switches a pending pair on. Both halves get the id by which NSS finds a certificate's key. */
CK_RV key_kind_switch_on_pair(const struct key_session *session,
                              const struct key_versions *versions,
                              const struct key_version *version);
