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

/* Prints a warning if approvals are on, and the loss of one more approver would stop all acts. */
void approvers_warn_if_few(struct admin *admin);

/* The part that an administrator's key has in approvals. */
struct key_standing {
	/* The key is that of an approver that is not revoked. */
	bool is_approver;

	/* The id of a waiting act that a change of the key would cancel, or 0 if there is none. An
	 * approver's acts pass to its new key. */
	uint32_t act_at_stake;
};

/*
 * Asks the cluster whether `key` is an approver's, and whether pending acts depend on it. An act
 * that each node carries out separately is ignored once all `member_count` members have done so. If
 * `member_count` is 0, no act is ignored.
 */
enum err approver_check_key(struct admin *admin, EVP_PKEY *key, size_t member_count,
                            struct key_standing *out, struct complaint *complaint);

/*
 * Checks that `craton client renew` may renew the administrator's certificate with which `admin`
 * connects. Returns ERR_NOT_FOUND if it is not an approver's.
 */
enum err approver_check_timer(struct admin *admin, struct complaint *complaint);

/*
 * Keeps `craton certificate issue --force` from replacing an approver's key, or one whose act
 * waits. If the output folder holds such a key, it becomes issuance->key and is certified again.
 * Prints a warning if an approver gets a new key, which has no vote.
 *
 * `cluster_err` is the result of issue_connect. If the cluster cannot be asked, for example because
 * a certificate has expired, the command's own key counts as an approver's unless the cluster has
 * refused it as revoked.
 */
void approver_keep_key(struct issuance *issuance, enum err cluster_err);
