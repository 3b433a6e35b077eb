/* A marker is a small record that a node stores in its token: an id and a number, in a private
 * token object. Each kind of marker has its own label (see records.h). Releases that do not know a
 * label leave its object alone. */
#pragma once
#include "backend/token/module.h"
#include "common/base/id.h"
#include "common/cryptoki/cryptoki.h"

/* A small record that a node stores in its token. Its label decides what `id` and `number` mean. */
struct marker {
	struct id id;
	uint64_t number;
};

/* Reads the marker with this `label` into `*out`, which is all zeros if the token has none. If the
 * token has several, the marker with the highest number is returned. `session` is a read/write
 * session in which the user is logged in. */
CK_RV marker_read(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, const char *label,
                  struct marker *out);

/* Stores `marker` under `label`, and then destroys all older markers with that label. The marker is
 * a data object, or the CKA_ID of an AES key if the token refuses data objects. The call fails on a
 * token that stores neither. */
CK_RV marker_write(const struct module *module, CK_SESSION_HANDLE session, const char *label,
                   const struct marker *marker);
