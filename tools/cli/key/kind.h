/*
 * The kinds of keys that `craton key create` can generate, such as aes-256 or ec-p384, and the
 * templates with which it generates them.
 */
#pragma once
#include "tools/cli/key/module/session.h"
#include "tools/keys/version_store.h"
#include "common/cryptoki/key/parameter_set.h"

#define KEY_KIND_DEFAULT "aes-256"

struct key_kind {
	/* The kind's name, as --type takes it. */
	char name[24];

	CK_KEY_TYPE type;

	/*
	 * The name of the matching example key in common/cryptoki/key/key_types.c. The example
	 * gives the curve, and members use its name to report that their token supports the kind.
	 */
	const char *example;

	/*
	 * The length of a secret key in bytes, the size of an RSA key in bits, or the
	 * CKA_PARAMETER_SET of a post-quantum key.
	 */
	CK_ULONG size;
};

/*
 * Finds the kind with this name, ignoring case. Returns ERR_CONFIG, with a complaint that lists all
 * names, if there is none.
 */
enum err key_kind_find(const char *name, struct key_kind *out, struct complaint *complaint);

/* Returns the kind of key that has the post-quantum parameter set `set`. */
struct key_kind key_kind_from_set(const struct parameter_set *set);

/*
 * Returns the kind for the next version of a master key. That is AES with the length of the longest
 * numbered version in `versions`, or KEY_KIND_DEFAULT if there is none.
 */
struct key_kind key_kind_continue(const struct key_versions *versions);

bool key_kind_is_pair(const struct key_kind *kind);
bool key_kind_is_post_quantum(const struct key_kind *kind);

/*
 * Parses `text`, the value of --mechanisms, which has names such as aes-gcm or CKM_AES_GCM
 * separated by commas. If `text` is NULL, `out` is empty, which allows all mechanisms. Returns
 * ERR_CONFIG for an unknown mechanism, or one that does not work with keys of this `kind`.
 */
enum err key_kind_parse_mechanisms(const struct key_kind *kind, const char *text,
                                   struct key_mechanisms *out, struct complaint *complaint);

/* The description of a key, or of a master key's version, that is to be generated. */
struct key_order {
	struct key_kind kind;

	const char *label;
	struct key_id id;

	/* The key's CKA_ALLOWED_MECHANISMS. An empty list allows all. */
	struct key_mechanisms mechanisms;

	/*
	 * True for a master key whose older versions are renamed (common/naming/naming.h). The
	 * stored key is marked with CKA_WRAP_WITH_TRUSTED.
	 */
	bool marks_renaming;

	/* True if the stored key may be wrapped. `marks_renaming` would prevent that. */
	bool is_extractable;

	/* The period of a master key, 0 for none, or KEY_PERIOD_REFUSED. */
	uint64_t period_s;

	/* The hash of the escrow's recipient (SHA256_SIZE bytes), or NULL without an escrow. */
	const uint8_t *recipient_hash;
};

/*
 * Generates the key of `order` in the pending state, in which all its uses are disabled. `*out` is
 * the secret or private key. If `is_exportable` is true, a secret key is generated as an
 * extractable session object, for escrow. Key pairs ignore that flag.
 */
CK_RV key_kind_generate(const struct key_session *session, const struct key_order *order,
                        bool is_exportable, CK_OBJECT_HANDLE *out);

/*
 * Copies `exportable`, a session object from key_kind_generate, to a token object that is
 * extractable only if `order` says so. `*out` is the copy.
 */
CK_RV key_kind_store(const struct key_session *session, const struct key_order *order,
                     CK_OBJECT_HANDLE exportable, CK_OBJECT_HANDLE *out);

/*
 * Enables the uses of a pending key pair, whose private key is `version` in the list `versions`.
 * Both halves get the CKA_ID by which NSS finds a certificate's key.
 */
CK_RV key_kind_switch_on_pair(const struct key_session *session,
                              const struct key_versions *versions,
                              const struct key_version *version);
