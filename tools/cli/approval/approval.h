/*
 * Approvers are the administrators whose keys vote on changes that need approval
 * (store/approvals.h). These functions read the list of approvers, and preserve an approver's vote
 * when its certificate is renewed.
 */
#pragma once
#include "tools/cli/certificate/issue.h"

/*
 * Fetches the approvers into (*out)->approvals. The caller frees the reply with reply_free, also
 * after an error. Returns ERR_MALFORMED if the list is damaged.
 */
enum err approvals_fetch(struct admin *admin, Craton__Reply **out, struct complaint *complaint);

/*
 * Returns the approver whose public key has the SHA-256 hash `key`, or NULL if there is none or it
 * is revoked. The hash must be that of the key's usual encoding (key_forms.hashes[0]).
 */
const Craton__Approver *approver_find(const Craton__Approvals *approvals, struct bytes key);

/*
 * Asks the cluster whether `key` belongs to an approver that is not revoked. If the node's release
 * has no approvers, the call succeeds and sets `*is_approver` to false.
 */
enum err approver_check_key(struct admin *admin, EVP_PKEY *key, bool *is_approver,
                            struct complaint *complaint);

/*
 * Moves an approver's vote from `present`, the key with which the command is connected, to the key
 * of the certificate `successor`. Does nothing if `present` is not an approver's key.
 *
 * Call this after the new key is on disk and before the present key is replaced, so that an
 * interrupted command can be repeated.
 */
enum err approver_hand_over(struct admin *admin, EVP_PKEY *present, const X509 *successor,
                            struct complaint *complaint);

/*
 * Keeps `craton certificate issue --force` from replacing an approver's key. If the output folder
 * holds such a key, it becomes issuance->key and is certified again. Prints a warning if an
 * approver gets a new key, which has no vote.
 *
 * `cluster_err` is the result of issue_connect. If the cluster cannot be asked, for example because
 * a certificate has expired, the command's own key counts as an approver's unless the cluster has
 * refused it as revoked.
 */
void approver_keep_key(struct issuance *issuance, enum err cluster_err);
