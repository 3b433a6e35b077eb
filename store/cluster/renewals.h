/* The records of automatic certificate renewals. They exist once the cluster's level (the version
 * of its formats) has reached RENEWALS_LEVEL.
 *
 * The *holder* of a certificate asks for a certificate for a new key, the *successor*. A Renewal
 * (common/messages/craton.proto) links the holder's key to its single successor. It stores the
 * request until the certificate authority answers, and the answer until the new key has connected.
 * The link stays after that, so that a request for a second successor is noticed, and so that
 * revoking a key also revokes its successor.
 *
 * The directory verifies no signature. The node that receives a message does. The authority and the
 * holder verify again, because they trust no node. */
#pragma once
#include "store/directory.h"

/* The maximum number of unfinished certificate renewals of one identity, such as "client:web". A
 * renewal is unfinished while it waits for the certificate authority's answer or for the first
 * connection with the new key, and the old certificate has not expired. */
#define RENEWALS_OPEN_MAX 32

/* The maximum number of certificate renewals that are stored for one identity, such as
 * "client:web". At this limit a new renewal replaces the one whose old certificate expired first,
 * and is refused if none has expired. */
#define RENEWALS_KEPT_MAX 256

/* Appends the certificate renewals of `identity` (such as "client:web") to out->renewals, or all
 * renewals if `identity` is NULL. The caller frees them with certificates_release, also after an
 * error. */
enum err renewals_read(struct directory *directory, const char *identity,
                       Craton__CertificateListReply *out);

/* Returns the renewal in `list` that replaces the public key `key`, or NULL if there is none. `key`
 * is the SHA-256 of the key's usual encoding (common/cryptoki/key/key_forms.h). `list` owns the
 * result. */
Craton__Renewal *renewals_find(const Craton__CertificateListReply *list, const uint8_t *key);

/* Returns the outcome that the event `change`, a step in the renewal of a certificate, would have
 * at `now_ms`. `list` must hold all renewals of the event's identity. The function is pure. A node
 * proposes the event only if the result is OUTCOME_DONE, so that a client cannot fill the log. The
 * other results are:
 *
 * - OUTCOME_CONFLICT: the old key is already being replaced by another new key.
 * - OUTCOME_OVER_QUOTA: the identity has too many renewals.
 * - OUTCOME_NOT_FOUND: the change was made already, or does not fit the renewal's stage. */
enum outcome renewals_judge(const Craton__CertificateListReply *list, const Craton__Renewal *change,
                            int64_t now_ms);
