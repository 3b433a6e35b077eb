/* The cluster level from which each feature is used. A level is a version of the formats that nodes
 * write for each other. The cluster stays at a level that all of its nodes know, and the version
 * gate raises it only after every node has been upgraded. store/level.h describes the gate, and how
 * to add a feature.
 *
 * A number never changes once it is released. The levels of Raft's own messages are in
 * raft/types/message.h. */
#pragma once

/* The highest level (format version) that this program can read and write. */
#define LEVEL_KNOWN 7

/* The level of the previous release, which is the lowest at which a node serves, and the lowest
 * that a peer's program must know. */
#define LEVEL_FLOOR 6
#define RELEASE_FLOOR "0.6.0"

/* ---- Features of release 0.2.0 */

/* From this cluster level (format version) on, the cluster records the time of its last backup. */
#define BACKUP_LEVEL 2

/* From this cluster level (format version) on, wrong PINs are counted separately for each client,
 * and a login stays valid when its PIN is changed. */
#define LOGINS_LEVEL 2

/* From this cluster level (format version) on, the directory has a record for each member
 * (store/cluster/members.h). */
#define MEMBERS_LEVEL 2

/* From this cluster level (format version) on, every node can continue an object search from a
 * given position in the order in which the objects were created. */
#define PLACES_LEVEL 2

/* From this cluster level (format version) on, members publish records of their tokens, which show
 * whether the tokens can load each other's keys (node/proof/proof_view.h). */
#define PROOF_LEVEL 2

/* From this cluster level (format version) on, a secret key may be stored wrapped with RSA-OAEP,
 * under the cluster's RSA key pair (the format SEAL_OAEP). */
#define SEAL_OAEP_LEVEL 2

/* From this cluster level (format version) on, the cluster keeps records of its spare tokens, which
 * belong to no node and hold the cluster's shared wrapping keys for a recovery. */
#define SPARE_LEVEL 2

/* From this cluster level (format version) on, tickets (proofs of a login) are authenticated with a
 * key from the token instead of the secret that all nodes keep outside their tokens
 * (node/request/ticket.h). */
#define TICKET_LEVEL 2

/* From this cluster level (format version) on, nodes report their state, load and resources to each
 * other (common/status/vitals.h). */
#define VITALS_LEVEL 2

/* ---- Features of release 0.3.0 */

/* From this cluster level (format version) on, a single client can be added to a slot's access list
 * or removed from it. */
#define ACCESS_EDIT_LEVEL 3

/* From this cluster level (format version) on, the directory has the tables for the audit trail,
 * for destroyed objects and for the history of objects. */
#define ADDED_TABLES_LEVEL 3

/* From this cluster level (format version) on, members publish the results of their tests of what
 * their tokens can do (node/agreement/view.h). */
#define AGREEMENT_LEVEL 3

/* From this cluster level (format version) on, the cluster keeps an audit trail (store/audit.h). */
#define AUDIT_LEVEL 3

/* From this cluster level (format version) on, every node can restore a backup in the format
 * BACKUP_FORMAT (common/backup/file.h). */
#define BACKUP_FORMAT_LEVEL 3

/* From this cluster level (format version) on, the cluster can record and revoke certificates
 * (store/cluster/certificates.h). */
#define CERTIFICATES_LEVEL 3

/* From this cluster level (format version) on, a secret session key may be created without its
 * CKA_CHECK_VALUE, because every node can compute that value when it is needed. */
#define DEFERRED_CHECK_LEVEL 3

/* From this cluster level (format version) on, destroyed objects can be kept for a while, so that
 * an administrator can undelete them (store/object/destroyed.h). */
#define DESTROYED_LEVEL 3

/* From this cluster level (format version) on, every node can load a key whatever form its
 * CKA_EC_PARAMS has, so the attribute is always stored as the application gave it. */
#define GIVEN_CURVE_LEVEL 3

/* From this cluster level (format version) on, nodes record whether their token is hardware
 * (TokenRecord.is_hardware). */
#define HARDWARE_LEVEL 3

/* From this cluster level (format version) on, the directory records each object's creation, last
 * use and retirement (store/object/history.h). A key is retired when it loses its last permission
 * to encrypt, wrap, sign or encapsulate. */
#define HISTORY_LEVEL 3

/* From this cluster level (format version) on, C_InitToken cannot give a slot the label of another
 * slot. Such a TokenInitialised event has the result OUTCOME_CONFLICT. */
#define LABELS_LEVEL 3

/* From this cluster level (format version) on, a restored or recovered cluster avoids the slot ids
 * and login counter values that it may have given out in the log entries that were lost, such as
 * those after the backup. */
#define NUMBERS_LEVEL 3

/* From this cluster level (format version) on, every node obeys the setting that refuses tickets
 * (proofs of a login) in the format of release 0.1.0, so an administrator may turn that setting
 * on. */
#define OLD_TICKETS_LEVEL 3

/* From this cluster level (format version) on, the cluster stores the settings that are durations
 * or sizes, such as `keep-destroyed` (store/cluster/cluster_setting.h). */
#define QUANTITY_SETTINGS_LEVEL 3

/* From this cluster level (format version) on, an administrator can set limits for a slot
 * (store/slot/quota.h). */
#define QUOTA_LEVEL 3

/* From this cluster level (format version) on, the cluster runs the clock by which destroyed
 * objects and audit records expire (store/object/retention.h). */
#define RETENTION_LEVEL 3

/* From this cluster level (format version) on, the value of a private data object may be stored
 * encrypted by the node, instead of wrapped by the token (the format SEAL_ENCRYPTED). */
#define SEAL_ENCRYPTED_LEVEL 3

/* From this cluster level (format version) on, a short secret key may be stored as two wrapped
 * copies, one made with AES key wrap and one with RSA-OAEP (the format SEAL_KEY_WRAP_AND_OAEP). */
#define SEAL_KEY_WRAP_AND_OAEP_LEVEL 3

/* From this cluster level (format version) on, the record of a spare token (a token that is kept
 * for recovery and belongs to no node) has the day on which that token last passed the test of
 * opening a backup (SpareToken.passed_ms). */
#define SPARE_PASSED_LEVEL 3

/* From this cluster level (format version) on, the time that the directory takes from log entries
 * follows the leader's clock even if that clock is set back. Below this level, that time never goes
 * back. */
#define TIME_LEVEL 3

/* ---- Features of release 0.4.0 */

/* From this cluster level (format version) on, an administrative change can require the votes of
 * several administrators (store/approvals.h). */
#define APPROVALS_LEVEL 4

/* From this cluster level (format version) on, the directory records which changes the latest
 * backup contains (store/cluster/backup_mark.h). */
#define BACKUP_MARK_LEVEL 4

/* From this cluster level (format version) on, each entry in the cluster's list of certificates
 * names the administrator who made it, and root on a node can delete entries
 * (store/cluster/certificates.h). */
#define CERTIFICATE_AUTHORS_LEVEL 4

/* From this cluster level (format version) on, log entries and certificate records identify a
 * public key by the hashes of all its common encodings, instead of by one hash
 * (common/cryptoki/key/key_forms.h). */
#define KEY_FORMS_LEVEL 4

/* From this cluster level (format version) on, objects can have a KMIP record, and their KMIP names
 * must be unique (common/cryptoki/key/kmip_head.h). */
#define KMIP_LEVEL 4

/* From this cluster level (format version) on, a session object that is a copy of a token object
 * records which token object it was copied from (common/cryptoki/key/key_state.h). */
#define COPY_SOURCE_LEVEL 4

/* From this cluster level (format version) on, certificates can be renewed through the cluster
 * (store/cluster/renewals.h), and certificate entries name their issuers. */
#define RENEWALS_LEVEL 4

/* From this cluster level (format version) on, an entry of a slot's access list can name the
 * client's rights (common/wire/access_list.h). */
#define RIGHTS_LEVEL 4

/* From this cluster level (format version) on, a member can be a witness, which votes but has no
 * token (node/witness.h). */
#define WITNESS_LEVEL 4

/* ---- Features of release 0.5.0 */

/* From this cluster level (format version) on, a slot can have resident keys, which stay in their
 * owner's tokens, and members publish which of them they hold (store/object/resident.h). */
#define RESIDENT_LEVEL 5

/* From this cluster level (format version) on, a change of a slot's access list ends only the
 * logins of the clients that lose access, and its act names those clients. */
#define ACCESS_LOSS_LEVEL 5

/* From this cluster level (format version) on, renewing the certificate of a member or an approver
 * needs no votes, and cancels none. */
#define ROUTINE_RENEWAL_LEVEL 5

/* From this cluster level (format version) on, the directory keeps a renewal from being answered
 * while two hosts ask for different successors of one key (store/cluster/renewals.h). */
#define CONTEST_LEVEL 5

/* From this cluster level (format version) on, one approval covers all steps of a member's
 * replacement. */
#define REPLACEMENT_LEVEL 5

/* From this cluster level (format version) on, a member publishes how many other domains its token
 * holds. */
#define OTHER_DOMAINS_LEVEL 5

/* From this cluster level (format version) on, root on a node can set a slot's SO PIN without the
 * old one (store/slot/so_pin_reset.h). */
#define SO_PIN_RESET_LEVEL 5

/* From this cluster level (format version) on, objects can have an extended KMIP record and an
 * imported identifier, and KMIP names are unique for each owner (common/cryptoki/key/kmip_head.h).
 */
#define KMIP_EXTENDED_LEVEL 5

/* From this cluster level (format version) on, the audit record of a change names the KMIP client
 * that a KMIP server claims for it (common/audit/claim.h). */
#define KMIP_CLAIM_LEVEL 5

/* From this cluster level (format version) on, a master key can have a period
 * (common/cryptoki/key/key_period.h), and a rotation has its own audit record. */
#define PERIOD_LEVEL 5

/* ---- Features of release 0.6.0 */

/* From this cluster level (format version) on, every node refuses the copying mechanisms for a
 * closed secret that has gained CKA_DERIVE, and a slot can refuse those mechanisms for
 * all closed keys (node/rules/derivation.h). */
#define COPYING_LEVEL 6

/* From this cluster level (format version) on, the members that obey an option of OAEP serve it
 * beside those that open a release's ciphertexts without it (node/agreement/obedience.h). */
#define OLD_FORMAT_LEVEL 6

/* From this cluster level (format version) on, the record of a resident secret key may name a test
 * after KEY_TEST_HMAC_SHA1 (common/cryptoki/proof/proof_call.h). */
#define KEY_TESTS_LEVEL 6

/* From this cluster level (format version) on, the directory records the last result of `craton
 * cluster verify`. A program that knows this level also checks each backup that it writes. */
#define VERIFY_LEVEL 6

/* From this cluster level (format version) on, a master key can be marked as never to be rotated
 * (common/cryptoki/key/key_period.h). */
#define ROTATION_MARK_LEVEL 6

/* From this cluster level (format version) on, removing a spare token succeeds if it is removed
 * already. */
#define SPARE_REMOVAL_LEVEL 6

/* From this cluster level (format version) on, the cluster stores the setting `layout`, and members
 * publish their second tokens and offers, for the host that may replace them. */
#define LAYOUT_LEVEL 6

/* From this cluster level (format version) on, revocations and an administrator's settings count as
 * changes that a backup should contain, and votes do not (store/cluster/backup_mark.h). */
#define BACKUP_CHANGES_LEVEL 6

/* From this cluster level (format version) on, the directory records the failures that backup jobs
 * report (node/admin/backup_failures.h). */
#define BACKUP_FAILURE_LEVEL 6

/* ---- Features since release 0.6.0 */

/* From this cluster level (format version) on, the outcome of a request is recorded under a key
 * that also depends on the request's content and client (store/bound_key.h). */
#define BOUND_KEY_LEVEL 7
