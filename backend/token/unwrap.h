/* Calls C_UnwrapKey in the way that each token requires. Tokens differ in the attributes that they
 * accept in the template, and in whether they need the key's length (traits.h). */
#pragma once
#include "backend/token/adapt.h"

/* Copies the template `list` to `out`, and adapts the copy so that the token accepts it in
 * C_UnwrapKey. `traits` describes how that token behaves. The function makes no token call. Returns
 * true if the caller must set CKA_SENSITIVE on the unwrapped key before doing anything else with
 * it. */
bool unwrap_adapt_template(struct adapted *out, const struct traits *traits,
                           const CK_ATTRIBUTE *list, CK_ULONG count);

/* A wrapped key, and the means to unwrap it. */
struct unwrap_source {
	CK_MECHANISM *mechanism;

	/* The handle of the unwrapping key. */
	CK_OBJECT_HANDLE key;

	struct bytes wrapped;

	/* The length in bytes of the secret key inside `wrapped`, for a token that needs to be
	 * told. It is 0 if the length is unknown. */
	CK_ULONG length;
};

/* Unwraps `from` into a key with the template `list`, adapted to the token, and returns the token's
 * return code. If the template has CKA_SENSITIVE true, the call either makes an unreadable key or
 * fails. `*out` is 0 after a failure.
 *
 * A CKA_VALUE_LEN in the template is left out if the token refuses it, so the caller must check the
 * length afterwards. If the template has none, a token that needs a length is given `from->length`,
 * or else the greatest length that it accepts. */
CK_RV unwrap_key_as(const struct module *module, CK_SESSION_HANDLE session,
                    const struct unwrap_source *from, const CK_ATTRIBUTE *list, CK_ULONG count,
                    CK_OBJECT_HANDLE *out);
