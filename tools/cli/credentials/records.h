/* The cluster's records of certificates, and its revocations (store/certificates.h). Each function
 * goes on while members fail. */
#pragma once
#include "tools/cli/command.h"
#include "common/pki/issuers.h"

/* Records a certificate that was issued or given. Do so before it is used: under an identity that
 * was revoked, only recorded certificates are accepted. Does nothing until the cluster's upgrade is
 * finished. ERR_REFUSED: its key is revoked, or the list is full. */
enum err records_add(struct admin *admin, const pki_certificates *chain,
                     struct complaint *complaint);

/* The reply (certificate_list) is the caller's: craton__reply__free_unpacked. It has no entries
 * until the cluster's upgrade is finished, and is empty altogether if the member runs 0.2.0 or
 * earlier. */
enum err records_fetch(struct admin *admin, Craton__Reply **out, struct complaint *complaint);
/* False if the nodes trust none of the authorities above this entry of the list. */
bool records_is_trusted(const Craton__CertificateListReply *list,
                        const Craton__CertificateInfo *entry);
/* ERR_REFUSED, with the remedy, unless the cluster keeps the list. */
enum err records_require(const Craton__CertificateListReply *list, struct complaint *complaint);

/* Puts identity, serial, key_hash and expires_ms into `object`, as `craton certificate list` has
 * them. */
void records_put_json(json_t *object, const X509 *certificate);

/* Revokes the key of `target`, or without a key every certificate of its identity, recorded or not.
 * When it returns, no member in contact accepts one. ERR_REFUSED: the cluster's upgrade is not
 * finished, the list is full, or the cluster would lose its majority. */
enum err records_revoke(struct admin *admin, const Craton__CertificateInfo *target,
                        struct complaint *complaint);
