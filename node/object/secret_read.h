/* Reads the secret attributes of an object, or their digest, and notes that for the audit trail.
 *
 * If the request claims a KMIP group, the secrets of another group's object are withheld. A KMIP
 * server can so fetch a key and its owner with one request, and never receives a key that it must
 * refuse to its client. */
#pragma once
#include "node/request/context.h"

/* Appends the secret attribute `type` of `object` to `out`. The caller has checked the client's
 * rights. Returns CKR_ATTRIBUTE_SENSITIVE if the value is withheld, or an error of unseal_value. */
CK_RV secret_read_value(struct context *context, const Craton__Object *object,
                        CK_ATTRIBUTE_TYPE type, struct buf *out);

/* Appends CKA_CRATON_KMIP_DIGEST (tools/keys/interface.h) of the KMIP object `object` to `out`.
 * Appends nothing if the client may not read the value. The errors are those of unseal_value. */
CK_RV secret_read_digest(struct context *context, const Craton__Object *object, struct buf *out);
