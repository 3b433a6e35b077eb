/* The log's record of who changed or exported what, and with which result (docs/log.md, "Who did it"). The table of requests names an
 * auditor, or NOT_AUDITED, for each kind. Auditors read no PIN and no key material. For a change that does not go through the Raft log they also
 * write the audit trail's record. */
#pragma once
#include "node/request/context.h"

struct audit;
typedef void auditor(struct audit *audit);
#define NOT_AUDITED NULL

/* Answers the request with `handler`, sets the reply's rv, and logs it. */
void audit_answer(struct context *context, request_handler *handler, auditor *log_request);
/* Logs a request that was refused before its handler. */
void audit_refusal(struct context *context, auditor *log_request);

auditor audit_destroy_object, audit_set_attributes, audit_init_token, audit_init_pin, audit_set_pin, audit_slot_pin;
auditor audit_slot_create, audit_slot_access, audit_slot_access_edit, audit_slot_remove, audit_slot_unlock, audit_slot_logout, audit_slot_set;
auditor audit_undelete, audit_purge;
auditor audit_snapshot, audit_transfer, audit_cluster_set, audit_cluster_upgrade;
auditor audit_member_set, audit_member_add, audit_member_promote, audit_member_move, audit_member_remove, audit_member_meet, audit_member_admit;
auditor audit_tls_request, audit_tls_install, audit_tls_trust;
auditor audit_spare_admit, audit_spare_set, audit_backup_begin, audit_backup_read, audit_backup_end;
auditor audit_certificate_record, audit_certificate_revoke;
