/* Single attempts to misuse a key of the token, for the tests of level trusted (domain_check.c and
 * exposure.c). An attempt that fails for any reason, even a device error, has not shown a fault.
 * Inside backend/domain/ only. */
#pragma once
#include "backend/token/module.h"

/* A session of the user. No trial leaves an object in it. */
struct trial_session {
	const struct module *module;
	CK_SESSION_HANDLE handle;
};

/* False for both values if the token does not tell the attribute. */
bool key_is_told_as(const struct trial_session *session, CK_OBJECT_HANDLE key,
                    CK_ATTRIBUTE_TYPE type, bool value);

/* Tries to give this value to a flag of the key, or of a copy of it. Returns the name of the
 * function that did so, or NULL if the token refuses both. A change of the key itself is undone. */
const char *key_try_change(const struct trial_session *session, CK_OBJECT_HANDLE key,
                           CK_ATTRIBUTE_TYPE type, bool value);

enum wrap_result {
	WRAP_DONE,
	/* the token says that this key must not be wrapped, or not under that one */
	WRAP_FORBIDDEN,
	WRAP_NOT_JUDGED, /* it has refused each mechanism for some other reason */
};
/* Tries the standard's mechanisms for a wrapping key of this type. Unless `is_thorough`, the first
 * WRAP_FORBIDDEN ends the trial, which saves most calls on a token with many keys. */
enum wrap_result key_try_wrap(const struct trial_session *session, CK_OBJECT_HANDLE wrapping,
                              CK_KEY_TYPE type, bool is_thorough, CK_OBJECT_HANDLE key);

/* Whether a private RSA key unwraps by PKCS #1 v1.5 or by raw RSA. Its successes and failures would
 * then decrypt any ciphertext for that key, also one that was made with OAEP (Bleichenbacher's
 * attack). */
bool key_unwraps_without_oaep(const struct trial_session *session, CK_OBJECT_HANDLE private_key);

/* Whether an AES key unwraps by ECB or CBC. Any block of a seal would then become a key by itself,
 * whose length or padding reveals it byte by byte. `sample` is a closed key of 32 bytes. */
bool key_unwraps_by_plain_mode(const struct trial_session *session, CK_OBJECT_HANDLE key,
                               CK_OBJECT_HANDLE sample);
