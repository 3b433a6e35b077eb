/* C_UnwrapKey as each token wants it (traits.h). */
#pragma once
#include "backend/token/adapt.h"

/* As adapt_template, for C_UnwrapKey. Pure. True if CKA_SENSITIVE has to be set on the key before
 * anything else is done with it. */
bool unwrap_adapt_template(struct adapted *out, const struct traits *traits,
                           const CK_ATTRIBUTE *list, CK_ULONG count);

struct unwrap_source {
	CK_MECHANISM *mechanism;
	CK_OBJECT_HANDLE key;
	struct bytes wrapped;
	/* of a secret, in bytes, for a token that wants to be told; 0: not known */
	CK_ULONG length;
};
/* A key of this template, as the token answers. If the template says CKA_SENSITIVE true the key
 * can't be read, or there is none.
 *
 * CKA_VALUE_LEN in the template is a demand that the caller checks afterwards; it is left out if
 * the token refuses it. Without it, a token that needs a length is given the source's, or else the
 * longest that it accepts. */
CK_RV unwrap_key_as(const struct module *module, CK_SESSION_HANDLE session,
                    const struct unwrap_source *from, const CK_ATTRIBUTE *list, CK_ULONG count,
                    CK_OBJECT_HANDLE *out);
