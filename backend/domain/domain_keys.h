/* The domain keys as objects of one token: their labels and templates at each protection level, how
 * they are made, kept and found.
 *
 * Level trusted. What was checked on SoftHSM 2.6.1, and holds by the standard on any token that
 * follows it:
 *
 * - Only the SO may set CKA_TRUSTED, and only on public objects; a copy (C_CopyObject) made by the
 *   user becomes private and stays trusted. So the SO makes the keys as public *session* objects,
 *   logs out, and the user, in the same session, copies them to private token objects: nothing ever
 *   lies on disk outside the PIN's protection, and a crash leaves nothing behind.
 * - The copies are CKA_MODIFIABLE false. Neither C_SetAttributeValue (CKR_ACTION_PROHIBITED) nor a
 *   further C_CopyObject (CKR_ATTRIBUTE_READ_ONLY, also for CKA_MODIFIABLE itself) can give them a
 *   use they lack: a closed wrapping key that could CKA_DECRYPT would open what it wrapped with
 *   plain AES-ECB. Other tokens let a copy have any use; there CKA_COPYABLE false refuses the copy,
 *   which SoftHSM doesn't take in C_CopyObject.
 * - The domain keys are extractable, for the enrolment of further tokens, with
 *   CKA_WRAP_WITH_TRUSTED. The trusted wrapping keys are the closed key and the public half of the
 *   RSA pair (domain_pair.h). Their CKA_WRAP_TEMPLATE {modifiable} refuses the domain keys
 *   (CKR_KEY_NOT_WRAPPABLE), because a wrapped domain key could come back with other uses.
 *   exposure.h looks for any further such key.
 * - The closed key's CKA_UNWRAP_TEMPLATE: a looser or missing template gives
 *   CKR_TEMPLATE_INCONSISTENT.
 * - C_GetAttributeValue of a template answers only for the types that stand in the caller's buffer,
 *   so that reading one needs two calls; the checks look at what a template does instead, which
 *   holds for every token.
 *
 * Level user: the user makes private token objects, which need no copy. */
#pragma once
#include "backend/domain/level.h"
#include "backend/token/module.h"

enum domain_key { DOMAIN_CLOSED, DOMAIN_OPEN, DOMAIN_MAC, DOMAIN_KEY_COUNT };

struct domain_keys {
	enum domain_level level;
	bool is_trial; /* session objects, not to be found */
	/* of token objects that are not to be found either; NULL: the level's labels */
	const char *trial_label;
	/* the closed key wraps keys with CKA_WRAP_WITH_TRUSTED; known after domain_keys_check */
	bool is_trusted;
	CK_OBJECT_HANDLE key[DOMAIN_KEY_COUNT]; /* 0: an older domain has no such key */
};

const char *domain_key_label(enum domain_level level, enum domain_key which);
const char *domain_key_labels(enum domain_level level);   /* of all: "craton domain …" */
const char *domain_label_prefix(enum domain_level level); /* "craton domain " */

/* Keys of any level, of a user's session. ERR_NOT_FOUND if there is none, ERR_CONFIG if some are
 * missing or there are too many. */
enum err domain_keys_find(const struct module *module, CK_SESSION_HANDLE session,
                          struct domain_keys *out, struct complaint *complaint);
/* Those of one level. */
enum err domain_keys_find_at(const struct module *module, CK_SESSION_HANDLE session,
                             enum domain_level level, struct domain_keys *out,
                             struct complaint *complaint);

/* Where a new domain key comes from. */
struct domain_key_origin {
	enum { DOMAIN_KEY_GENERATED, DOMAIN_KEY_UNWRAPPED, DOMAIN_KEY_COPIED } how;
	CK_OBJECT_HANDLE key;    /* that unwraps it, or is copied */
	CK_MECHANISM *mechanism; /* of unwrapping */
	struct bytes wrapped;
};
/* Adds a key to `keys`, protected as well as the token can. trusted: a public session object, made
 * by the SO; user: a private token object, made by the user. */
CK_RV domain_key_make(const struct module *module, CK_SESSION_HANDLE session, enum domain_key which,
                      const struct domain_key_origin *origin, struct domain_keys *keys);
/* As the maker: all domain keys. After a failure, `made` has the keys that were made before it. */
enum err domain_keys_generate(const struct module *module, CK_SESSION_HANDLE session,
                              struct domain_keys *made, struct complaint *complaint);
/* The user keeps keys that were just made, if they are what their level promises; otherwise none is
 * left. */
enum err domain_keys_keep(const struct module *module, CK_SESSION_HANDLE session,
                          struct domain_keys *made, struct complaint *complaint);
void domain_keys_destroy(const struct module *module, CK_SESSION_HANDLE session,
                         struct domain_keys *keys);

/* ---- domain_check.c: whether the domain keys of a token are what their protection level promises.
 * What a token does with the keys counts, not what it tells of them: each thing that must be
 * refused is tried. */

/* In a user's session; nothing is left in it. It sets keys->is_trusted. `is_new`: the keys were
 * just made or adopted, so an exposure (exposure.h) counts as a lack too. ERR_CONFIG with what the
 * token lacks for their level, ERR_TOKEN: it fails. */
enum err domain_keys_check(const struct module *module, CK_SESSION_HANDLE session,
                           struct domain_keys *keys, bool is_new, struct complaint *complaint);
/* The same without a verdict on what the keys promise. `lack`: the first thing in which they are
 * less than their level promises, and those of level adopted than level trusted; empty: nothing.
 * ERR_CONFIG: a key does not work. */
enum err domain_keys_judge(const struct module *module, CK_SESSION_HANDLE session,
                           struct domain_keys *keys, bool is_new, struct complaint *lack,
                           struct complaint *complaint);
