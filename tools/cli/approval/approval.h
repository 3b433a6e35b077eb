/* Approval by several administrators (store/approvals.h): the list of approvers, and their new
 * keys. */
#pragma once
#include "tools/cli/certificate/issue.h"

/* The reply (approvals) is the caller's, also after an error. */
enum err approvals_fetch(struct admin *admin, Craton__Reply **out, struct complaint *complaint);
/* The approver who has this key, by its usual hash, and is not revoked; NULL if there is none. */
const Craton__Approver *approver_find(const Craton__Approvals *approvals, struct bytes key);

/* Whether the command's own key is an approver's. */
enum err approver_check_key(struct admin *admin, EVP_PKEY *key, bool *is_approver,
                            struct complaint *complaint);
/* If `present`, the command's own key, is an approver's, it names the key of `successor` in its
 * place. Call it when that key is on disk, and before the present one is replaced, so that an
 * interrupted command can be repeated. */
enum err approver_hand_over(struct admin *admin, EVP_PKEY *present, const X509 *successor,
                            struct complaint *complaint);
/* Sets issuance->key to the key in the output folder if that is an approver's. If the cluster does
 * not tell, as after a certificate has expired, the command's own key may be one, unless it is
 * revoked. Warns if an approver gets another key. `cluster_err` is the result of issue_connect. */
void approver_keep_key(struct issuance *issuance, enum err cluster_err);
