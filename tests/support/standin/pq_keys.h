/* Post-quantum keys. Each is a generic secret in SoftHSM, its carrier, whose value is the public
 * value or the PKCS#8 form. So SoftHSM keeps the flags and does the wrapping. The rest is attached
 * to the handle (objects.h) and ends with the process, also for a token object. Unwrapping needs a
 * wrapping key whose value the stand-in knows (known.h), or that may unwrap a readable secret. */
#pragma once
#include "tests/support/standin/attributes.h"
#include "tests/support/standin/pq_scheme.h"

struct pq_object {
	struct pq_key key;
	CK_OBJECT_CLASS class;
	CK_BBOOL allows_kem; /* CKA_ENCAPSULATE or CKA_DECAPSULATE */
};

/* False without the setting post-quantum. */
bool pq_is_kind(struct kind kind);
/* False if the handle is not such a key, or the session can't see it. */
bool pq_find_object(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle, struct pq_object *out);
/* Turns the template of such a key into that of its carrier, without a value. */
void pq_convert_template(struct template *template_);
/* The private key in `pkcs8`, with a template that template_take has passed. */
CK_RV pq_import_pkcs8(CK_SESSION_HANDLE session, CK_KEY_TYPE type, const uint8_t *pkcs8,
                      size_t size, const struct template *template_, CK_OBJECT_HANDLE_PTR out);
