/* The level from which each rule of the directory applies, up to LEVEL_FLOOR (store/level.h). This
 * header is private to store/, because no node serves below the floor. The directory still needs
 * these levels: every cluster begins at LEVEL_FIRST, a joining node applies the entries from then,
 * and each must have the outcome that it had. A number never changes once it is released. */
#pragma once

/* ---- Features of release 0.2.0 */

/* From this level on, the cluster records the time of its last backup. */
#define BACKUP_LEVEL 2

/* From this level on, wrong PINs are counted separately for each client,
 * and a login stays valid when its PIN is changed. */
#define LOGINS_LEVEL 2

/* From this level on, the directory has a record for each member
 * (store/cluster/members.h). */
#define MEMBERS_LEVEL 2

/* ---- Features of release 0.3.0 */

/* From this level on, a single client can be added to a slot's access list
 * or removed from it. */
#define ACCESS_EDIT_LEVEL 3

/* From this level on, the directory has the tables for the audit trail,
 * for destroyed objects and for the history of objects. */
#define ADDED_TABLES_LEVEL 3

/* From this level on, the cluster keeps an audit trail (store/audit.h). */
#define AUDIT_LEVEL 3

/* From this level on, the cluster can record and revoke certificates
 * (store/cluster/certificates.h). */
#define CERTIFICATES_LEVEL 3

/* From this level on, destroyed objects can be kept for a while, so that
 * an administrator can undelete them (store/object/destroyed.h). */
#define DESTROYED_LEVEL 3

/* From this level on, the directory records each object's creation, last
 * use and retirement (store/object/history.h). A key is retired when it loses its last permission
 * to encrypt, wrap, sign or encapsulate. */
#define HISTORY_LEVEL 3

/* From this level on, C_InitToken cannot give a slot the label of another
 * slot. Such a TokenInitialised event has the result OUTCOME_CONFLICT. */
#define LABELS_LEVEL 3

/* From this level on, a restored or recovered cluster avoids the slot ids
 * and login counter values that it may have given out in the log entries that were lost, such as
 * those after the backup. */
#define NUMBERS_LEVEL 3

/* From this level on, an administrator can set limits for a slot
 * (store/slot/quota.h). */
#define QUOTA_LEVEL 3

/* From this level on, the cluster runs the clock by which destroyed
 * objects and audit records expire (store/object/retention.h). */
#define RETENTION_LEVEL 3

/* From this level on, the time that the directory takes from log entries
 * follows the leader's clock even if that clock is set back. Below this level, that time never goes
 * back. */
#define TIME_LEVEL 3

/* ---- Features of release 0.4.0 */

/* From this level on, an administrative change can require the votes of
 * several administrators (store/approvals.h). */
#define APPROVALS_LEVEL 4

/* From this level on, the directory records which changes the latest
 * backup contains (store/cluster/backup_mark.h). */
#define BACKUP_MARK_LEVEL 4

/* From this level on, each entry in the cluster's list of certificates
 * names the administrator who made it, and root on a node can delete entries
 * (store/cluster/certificates.h). */
#define CERTIFICATE_AUTHORS_LEVEL 4

/* From this level on, log entries and certificate records identify a
 * public key by the hashes of all its common encodings, instead of by one hash
 * (common/cryptoki/key/key_forms.h). */
#define KEY_FORMS_LEVEL 4

/* From this level on, objects can have a KMIP record, and their KMIP names
 * must be unique (common/cryptoki/key/kmip_head.h). */
#define KMIP_LEVEL 4

/* From this level on, certificates can be renewed through the cluster
 * (store/cluster/renewals.h), and certificate entries name their issuers. */
#define RENEWALS_LEVEL 4

/* From this level on, an entry of a slot's access list can name the
 * client's rights (common/wire/access_list.h). */
#define RIGHTS_LEVEL 4

/* From this level on, a member can be a witness, which votes but has no
 * token (node/witness.h). */
#define WITNESS_LEVEL 4

/* ---- Features of release 0.5.0 */

/* From this level on, a slot can have resident keys, which stay in their
 * owner's tokens, and members publish which of them they hold (store/object/resident.h). */
#define RESIDENT_LEVEL 5

/* From this level on, a change of a slot's access list ends only the
 * logins of the clients that lose access, and its act names those clients. */
#define ACCESS_LOSS_LEVEL 5

/* From this level on, renewing the certificate of a member or an approver
 * needs no votes, and cancels none. */
#define ROUTINE_RENEWAL_LEVEL 5

/* From this level on, the directory keeps a renewal from being answered
 * while two hosts ask for different successors of one key (store/cluster/renewals.h). */
#define CONTEST_LEVEL 5

/* From this level on, one approval covers all steps of a member's
 * replacement. */
#define REPLACEMENT_LEVEL 5

/* From this level on, root on a node can set a slot's SO PIN without the
 * old one (store/slot/so_pin_reset.h). */
#define SO_PIN_RESET_LEVEL 5

/* From this level on, objects can have an extended KMIP record and an
 * imported identifier, and KMIP names are unique for each owner (common/cryptoki/key/kmip_head.h).
 */
#define KMIP_EXTENDED_LEVEL 5

/* From this level on, the audit record of a change names the KMIP client
 * that a KMIP server claims for it (common/audit/claim.h). */
#define KMIP_CLAIM_LEVEL 5

/* From this level on, a master key can have a period
 * (common/cryptoki/key/key_period.h), and a rotation has its own audit record. */
#define PERIOD_LEVEL 5

/* ---- Features of release 0.6.0 */

/* From this level on, every node refuses the copying mechanisms for a
 * closed secret that has gained CKA_DERIVE, and a slot can refuse those mechanisms for
 * all closed keys (node/rules/derivation.h). */
#define COPYING_LEVEL 6

/* From this level on, the cluster stores the setting `layout`, and members
 * publish their second tokens and offers, for the host that may replace them. */
#define LAYOUT_LEVEL 6

/* From this level on, revocations and an administrator's settings count as
 * changes that a backup should contain, and votes do not (store/cluster/backup_mark.h). */
#define BACKUP_CHANGES_LEVEL 6
