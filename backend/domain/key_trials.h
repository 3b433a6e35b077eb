/* Single attempts to misuse a key in the token. domain_check.c and exposure.c use them to test
 * whether a token really has the protection level "trusted". An attempt that fails for any reason,
 * even a device error, counts as having shown no weakness. Only backend/domain/ includes this
 * file. */
#pragma once
#include "backend/token/module.h"

/* A token session in which the user is logged in. No trial leaves an object in the session. */
struct trial_session {
	const struct module *module;
	CK_SESSION_HANDLE handle;
};

/* Returns true if the token reports `value` for the boolean attribute `type` of `key`. If the token
 * does not report the attribute, the result is false for both values. */
bool key_is_told_as(const struct trial_session *session, CK_OBJECT_HANDLE key,
                    CK_ATTRIBUTE_TYPE type, bool value);

/* Tries to set the boolean attribute `type` to `value`, first on `key` and then on a copy of `key`.
 * Returns the name of the PKCS#11 function that succeeded, or NULL if the token refuses or ignores
 * both changes. A change of `key` itself is undone. */
const char *key_try_change(const struct trial_session *session, CK_OBJECT_HANDLE key,
                           CK_ATTRIBUTE_TYPE type, bool value);

enum wrap_result {
	/* The token has wrapped the key. */
	WRAP_DONE,

	/* The token says that the key must not be wrapped, or not under this wrapping key
	 * (CKR_KEY_UNEXTRACTABLE, CKR_KEY_NOT_WRAPPABLE). */
	WRAP_FORBIDDEN,

	/* The token has refused every mechanism for some other reason, so the trial proves
	 * nothing. */
	WRAP_NOT_JUDGED,
};

/* Tries to wrap `key` under `wrapping` with each standard mechanism for `type`, the key type of
 * `wrapping`. The wrapped key is discarded. Unless `is_thorough` is set, the first WRAP_FORBIDDEN
 * ends the trial, which saves most calls on a token with many keys. */
enum wrap_result key_try_wrap(const struct trial_session *session, CK_OBJECT_HANDLE wrapping,
                              CK_KEY_TYPE type, bool is_thorough, CK_OBJECT_HANDLE key);

/* Returns true if the token lets the RSA key `private_key` unwrap with PKCS #1 v1.5 or raw RSA. An
 * attacker could then use the successes and failures of such calls to decrypt any ciphertext for
 * that key, even an OAEP ciphertext (Bleichenbacher's attack). */
bool key_unwraps_without_oaep(const struct trial_session *session, CK_OBJECT_HANDLE private_key);

/* Returns true if the token lets the AES key `key` unwrap with ECB or CBC. An attacker could then
 * unwrap any block of a sealed (wrapped) key as a key of its own, whose length or padding reveals
 * the block byte by byte. `sample` is a closed (protected against export) key of 32 bytes, which
 * the trial tries to wrap to get a valid ciphertext. */
bool key_unwraps_by_plain_mode(const struct trial_session *session, CK_OBJECT_HANDLE key,
                               CK_OBJECT_HANDLE sample);
