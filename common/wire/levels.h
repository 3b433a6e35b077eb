/* The cluster's level from which on each feature of the version gate is used. store/level.h
 * describes the gate, and how to add a feature. A released number never changes. The levels of
 * Raft's own messages are in raft/types/message.h. */
#pragma once

/* Release 0.2.0 */
#define BACKUP_LEVEL 2 /* the cluster keeps the time of its last backup */
/* wrong PINs are counted by client, and logins outlive a change of their PIN */
#define LOGINS_LEVEL 2
#define MEMBERS_LEVEL 2   /* members have records (store/members.h) */
#define PLACES_LEVEL 2    /* every node continues a search by place */
#define PROOF_LEVEL 2     /* members publish records of their tokens (node/proof/proof_view.h) */
#define SEAL_OAEP_LEVEL 2 /* every node knows the format SEAL_OAEP */
#define SPARE_LEVEL 2     /* the cluster keeps records of spare tokens */
#define TICKET_LEVEL 2 /* tickets are issued under a key from the token (node/request/ticket.h) */
#define VITALS_LEVEL 2 /* nodes report their vitals (common/status/vitals.h) */

/* Release 0.3.0 */
#define ACCESS_EDIT_LEVEL 3 /* single names can be added to an access list, and removed */
/* the tables of the audit trail, of destroyed objects and of the objects' history exist */
#define ADDED_TABLES_LEVEL 3
/* members publish their answers to the survey (node/agreement/view.h) */
#define AGREEMENT_LEVEL 3
#define AUDIT_LEVEL 3          /* the audit trail is kept (store/audit.h) */
#define BACKUP_FORMAT_LEVEL 3  /* every node restores BACKUP_FORMAT (common/backup/file.h) */
#define CERTIFICATES_LEVEL 3   /* certificates are recorded and revoked (store/certificates.h) */
#define DEFERRED_CHECK_LEVEL 3 /* every node computes a deferred check value */
#define DESTROYED_LEVEL 3      /* destroyed objects can be kept (store/destroyed.h) */
#define GIVEN_CURVE_LEVEL 3    /* every node loads a key whose curve has any form */
#define HARDWARE_LEVEL 3       /* TokenRecord.is_hardware is written */
#define HISTORY_LEVEL 3        /* objects have a history (store/history.h) */
/* TokenInitialised has OUTCOME_CONFLICT if it would give a slot the label of another */
#define LABELS_LEVEL 3
/* an era hands out no slot id or count of logins that a history lost in a restore may have used */
#define NUMBERS_LEVEL 3
/* the tickets of release 0.1.0 can be ended: every node then heeds the setting */
#define OLD_TICKETS_LEVEL 3
#define QUANTITY_SETTINGS_LEVEL 3      /* the settings of store/cluster_setting.h are stored */
#define QUOTA_LEVEL 3                  /* slots have limits (store/quota.h) */
#define RETENTION_LEVEL 3              /* the clock of retention runs (store/retention.h) */
#define SEAL_ENCRYPTED_LEVEL 3         /* every node knows the format SEAL_ENCRYPTED */
#define SEAL_KEY_WRAP_AND_OAEP_LEVEL 3 /* every node knows the format SEAL_KEY_WRAP_AND_OAEP */
#define SPARE_PASSED_LEVEL 3           /* every node keeps SpareToken.passed_ms */
#define TIME_LEVEL 3 /* the directory's time follows the leader's clock back, too */

/* The release after 0.3.0 */
/* acts can need the votes of several administrators (store/approvals.h) */
#define APPROVALS_LEVEL 4
/* the directory knows which changes are in the latest backup (store/backup_mark.h) */
#define BACKUP_MARK_LEVEL 4
/* entries of certificates have authors, and root can forget them (store/certificates.h) */
#define CERTIFICATE_AUTHORS_LEVEL 4
/* events and entries of certificates know the other forms of a key (common/cryptoki/key_forms.h) */
#define KEY_FORMS_LEVEL 4
/* objects can have a KMIP record, and their names are unique (common/cryptoki/kmip_head.h) */
#define KMIP_LEVEL 4
#define COPY_SOURCE_LEVEL 4 /* a session copy names its source (common/cryptoki/key_state.h) */
/* certificates are renewed through the cluster (store/renewals.h), and their entries name their
 * issuers */
#define RENEWALS_LEVEL 4
#define RIGHTS_LEVEL 4  /* entries of access lists can name rights (common/wire/access_list.h) */
#define WITNESS_LEVEL 4 /* a member can be a witness (node/witness.h) */
