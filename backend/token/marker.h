/* A marker: an id and a number that a node keeps in its token, in a private object with a label of
 * its own. Older programs leave it alone. */
#pragma once
#include "backend/token/module.h"
#include "common/base/id.h"
#include "common/cryptoki/cryptoki.h"

struct marker {
	struct id id;
	uint64_t number;
};

/* `session` is a read-write session of the user. All zeros if the token has no such marker. Of
 * several, the one with the highest number counts. */
CK_RV marker_read(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, const char *label,
                  struct marker *out);
/* Replaces all markers with this label. Fails on a token that stores neither a data object nor an
 * AES key. */
CK_RV marker_write(const struct module *module, CK_SESSION_HANDLE session, const char *label,
                   const struct marker *marker);
