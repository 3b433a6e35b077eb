/* The three secret domain keys (domain.h) as objects in one token. This file has their
 * templates at each protection level (level.h), and creates, stores, finds and checks them.
 *
 * At level user, the user creates the keys directly as private token objects.
 *
 * Level trusted relies on the following rules. They were checked on SoftHSM 2.6.1, and hold on any
 * token that follows the standard.
 *
 * - Only the SO may set CKA_TRUSTED, and only on public objects. A copy that the user makes with
 *   C_CopyObject can become private and stays trusted. So the SO creates the keys as public session
 *   objects and logs out. In the same session, the user copies them to private token objects. No
 *   key is ever on disk without the PIN's protection, and a crash leaves nothing behind.
 * - The copies have CKA_MODIFIABLE false. Neither C_SetAttributeValue (CKR_ACTION_PROHIBITED) nor a
 *   further C_CopyObject (CKR_ATTRIBUTE_READ_ONLY, also for CKA_MODIFIABLE itself) can give them
 *   another use. This matters because a wrapping key with CKA_DECRYPT could decrypt its wrapped
 *   keys with plain AES-ECB. Other tokens let a copy have any use. There CKA_COPYABLE false
 *   prevents the copy. SoftHSM does not accept that attribute in C_CopyObject.
 * - The domain keys are extractable, so that further tokens can be enrolled, and have
 *   CKA_WRAP_WITH_TRUSTED. The trusted wrapping keys are the closed domain key and the public key
 *   of the RSA pair (domain_pair.h). Their CKA_WRAP_TEMPLATE demands CKA_MODIFIABLE true, so they
 *   refuse to wrap the domain keys (CKR_KEY_NOT_WRAPPABLE). Otherwise a domain key could be
 *   wrapped, and unwrapped with other uses. exposure.h looks for any further key that could wrap
 *   them.
 * - The closed domain key has a CKA_UNWRAP_TEMPLATE. Unwrapping with weaker or missing attributes
 *   fails with CKR_TEMPLATE_INCONSISTENT.
 * - C_GetAttributeValue of a template attribute answers only for the types that are in the caller's
 *   buffer, so reading a template takes two calls. The checks test a template's effect instead,
 *   which works on every token. */
#pragma once
#include "backend/domain/domain_label.h"
#include "backend/token/module.h"
#include "common/base/buf.h"

/* One token's handles of the domain keys: the two AES wrapping keys and the HMAC key that all
 * tokens of a cluster share. */
struct domain_keys {
	/* The way in which the token protects these keys (user, adopted or trusted), which selects
	 * their labels and templates. */
	enum domain_level level;

	/* The number in their labels (domain_label.h). */
	unsigned number;

	/* True if the keys are created only for a test. They are then session objects, which
	 * domain_keys_find does not find. */
	bool is_trial;

	/* The CKA_LABEL for keys that are stored as token objects only for a test. It keeps
	 * domain_keys_find from taking them for the real keys. NULL selects the normal labels. */
	const char *trial_label;

	/* True if the key DOMAIN_CLOSED can wrap keys that have CKA_WRAP_WITH_TRUSTED.
	 * domain_keys_check sets this field. */
	bool is_trusted;

	/* The tests of level trusted set these if the closed key unwraps keys that can be read, and
	 * if it wraps a domain key. */
	bool unwraps_readable, wraps_domain_key;

	/* The handle of each key, indexed by enum domain_key. It is 0 for a key that has not been
	 * found or created. */
	CK_OBJECT_HANDLE key[DOMAIN_KEY_COUNT];
};

/* Finds the secret keys of the domain `number` by their labels. It
 * tries the labels of each protection level: user, adopted and trusted. The user must be logged in.
 * Returns ERR_NOT_FOUND if there are none, ERR_CONFIG if a key is missing or exists twice, and
 * ERR_TOKEN if the token fails. */
enum err domain_keys_find(const struct module *module, CK_SESSION_HANDLE session, unsigned number,
                          struct domain_keys *out, struct complaint *complaint);

/* Finds the token's domain keys as domain_keys_find does, but only those of the protection level
 * `level`. */
enum err domain_keys_find_at(const struct module *module, CK_SESSION_HANDLE session,
                             enum domain_level level, unsigned number, struct domain_keys *out,
                             struct complaint *complaint);

/* The source of the value of a new domain key. */
struct domain_key_origin {
	/* The way in which the key is created: by C_GenerateKey, C_UnwrapKey or C_CopyObject. */
	enum { DOMAIN_KEY_GENERATED, DOMAIN_KEY_UNWRAPPED, DOMAIN_KEY_COPIED } how;

	/* The unwrapping key for DOMAIN_KEY_UNWRAPPED, or the original for DOMAIN_KEY_COPIED. */
	CK_OBJECT_HANDLE key;

	/* The unwrapping mechanism, for DOMAIN_KEY_UNWRAPPED. */
	CK_MECHANISM *mechanism;

	/* The wrapped domain key, for DOMAIN_KEY_UNWRAPPED. */
	struct bytes wrapped;
};

/* Creates `which`, one of the cluster's shared wrapping and HMAC keys, from `origin`, and puts its
 * handle into `keys`. The key gets all protective attributes that the token accepts. If
 * `keys->level` is DOMAIN_TRUSTED, the SO must be logged in, and the key is a public session
 * object. For DOMAIN_USER the user must be logged in, and the key is a private token object, or a
 * session object if `keys->is_trial` is set. */
CK_RV domain_key_make(const struct module *module, CK_SESSION_HANDLE session, enum domain_key which,
                      const struct domain_key_origin *origin, struct domain_keys *keys);

/* Generates the three domain keys: the two wrapping keys and the HMAC key that a cluster's tokens
 * share. The SO must be logged in if `made->level` is DOMAIN_TRUSTED, and the user if it is
 * DOMAIN_USER. After a failure, `made` holds the keys generated so far, and the caller destroys
 * them. */
enum err domain_keys_generate(const struct module *module, CK_SESSION_HANDLE session,
                              struct domain_keys *made, struct complaint *complaint);

/* Makes the newly created domain keys (the cluster's shared wrapping and HMAC keys) in `made`
 * permanent, and checks them with domain_keys_check. If the SO has created them as session objects
 * (DOMAIN_TRUSTED), this call replaces them with private token objects. The user must be logged in.
 * After a failure all of the keys are destroyed. */
enum err domain_keys_keep(const struct module *module, CK_SESSION_HANDLE session,
                          struct domain_keys *made, struct complaint *complaint);

/* Calls C_DestroyObject for each key whose handle is in `keys`, ignoring failures, and sets the
 * handles to 0. */
void domain_keys_destroy(const struct module *module, CK_SESSION_HANDLE session,
                         struct domain_keys *keys);

/* ---- Checking the keys (domain_check.c)
 *
 * These functions test whether a token protects its domain keys as their level promises. They do
 * not rely on the attributes that the token reports, but try each operation that it must refuse. */

/* Tests that the domain keys (the cluster's shared wrapping and HMAC keys) work, and that the token
 * refuses each operation that their protection level, `keys->level`, forbids. It also sets
 * `keys->is_trusted`. The user must be logged in, and no object is left in `session`. `is_new` says
 * that the keys were just set up. Unless the level is DOMAIN_USER, the call then also tests whether
 * another key in the token can be used to extract them (exposure.h).
 *
 * Returns ERR_CONFIG if a protection is missing, and names it in `complaint`. Keys that the
 * operator has created with the vendor's tool (DOMAIN_ADOPTED) only have to work. Returns ERR_TOKEN
 * if the token fails. */
enum err domain_keys_check(const struct module *module, CK_SESSION_HANDLE session,
                           struct domain_keys *keys, bool is_new, struct complaint *complaint);

/* Tests how well the token protects the domain keys (the cluster's shared wrapping and HMAC keys),
 * as domain_keys_check does, but a missing protection is no error. `lack` receives a message on the
 * first one that is missing, or is empty. If `is_new` is true, keys from the vendor's tool
 * (DOMAIN_ADOPTED) get the same tests as keys that the SO has created (DOMAIN_TRUSTED). Returns
 * ERR_CONFIG if a key does not work at all, and ERR_TOKEN if the token fails. */
enum err domain_keys_judge(const struct module *module, CK_SESSION_HANDLE session,
                           struct domain_keys *keys, bool is_new, struct complaint *lack,
                           struct complaint *complaint);

/* Wraps a random key under each of the two wrapping keys, and appends the results to `out` as two
 * blocks. The user must be logged in. */
CK_RV domain_keys_seal_samples(const struct module *module, CK_SESSION_HANDLE session,
                               struct domain_keys keys, struct buf *out);

/* Unwraps such `samples`, which succeeds only if `keys` have the values that have wrapped them. */
CK_RV domain_keys_open_samples(const struct module *module, CK_SESSION_HANDLE session,
                               struct domain_keys keys, struct cursor samples);

struct domain;

/* Returns CKR_TOKEN_NOT_RECOGNIZED unless `keys` give the id of `domain`. */
CK_RV domain_keys_confirm_id(struct domain *domain, CK_SESSION_HANDLE session,
                             const struct domain_keys *keys);
