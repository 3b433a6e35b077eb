/* The automatic renewals of certificates, from RENEWALS_LEVEL on. A Renewal links a key to its one
 * successor. It holds the request until the authority answers, and the answer until the new key has
 * connected. The link stays, so that a second request is noticed, and a revocation finds the
 * successor. The directory verifies no signature: the node does, and so do the authority and the
 * holder, which trust no node. */
#pragma once
#include "store/directory.h"

/* renewals of one identity that wait for the authority or the holder, and have not expired */
#define RENEWALS_OPEN_MAX 32
#define RENEWALS_KEPT_MAX 256 /* renewals of one identity; the first to have expired makes room */

/* Appends the renewals of `identity`, or if that is NULL all, to out->renewals.
 * certificates_release frees them, also after an error. */
enum err renewals_read(struct directory *directory, const char *identity,
                       Craton__CertificateListReply *out);
/* The renewal of this key, by its usual hash; NULL if there is none. */
Craton__Renewal *renewals_find(const Craton__CertificateListReply *list, const uint8_t *key);

/* The outcome of the event `change`, given all renewals of its identity. Pure. OUTCOME_CONFLICT:
 * the key has another successor. OUTCOME_OVER_QUOTA. OUTCOME_NOT_FOUND: the change is made already,
 * or comes at the wrong stage. A node proposes only what would be done, so a client cannot fill the
 * log. */
enum outcome renewals_judge(const Craton__CertificateListReply *list, const Craton__Renewal *change,
                            int64_t now_ms);
