/*
 * Reads and changes the cluster's list of recorded and revoked certificates
 * (store/cluster/certificates.h). The functions that send a request retry on another member if one
 * fails.
 */
#pragma once
#include "tools/cli/command.h"
#include "common/pki/issuers.h"

/*
 * Records the first certificate of `chain` in the cluster. Call this before the certificate is
 * used, because the nodes accept only recorded certificates for an identity that was once revoked.
 * Returns ERR_REFUSED if the key is revoked or the list is full.
 */
enum err records_add(struct admin *admin, const pki_certificates *chain,
                     struct complaint *complaint);

/*
 * Fetches the list into (*out)->certificate_list. The caller frees the reply with reply_free.
 */
enum err records_fetch(struct admin *admin, Craton__Reply **out, struct complaint *complaint);

/*
 * Returns false if the nodes trust none of the authorities that can have issued `entry`, a
 * certificate in `list`.
 */
bool records_is_trusted(const Craton__CertificateListReply *list,
                        const Craton__CertificateInfo *entry);

/*
 * Adds the certificate's identity, serial, key_hash and expires_ms to the JSON `object`, in the
 * form that `craton certificate list` uses.
 */
void records_put_json(json_t *object, const X509 *certificate);

/*
 * Revokes the key of `target`. If `target` has no key, it revokes every certificate of its
 * identity, recorded or not. After success, no member that is in contact with a majority accepts
 * these certificates.
 *
 * Returns ERR_REFUSED if the list is full, or if the cluster would lose its majority.
 */
enum err records_revoke(struct admin *admin, const Craton__CertificateInfo *target,
                        struct complaint *complaint);
