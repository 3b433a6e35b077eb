/* The parts of `craton member replace` on a node (store/cluster/replacement.h), and the steps that
 * admissions and the other changes of members share. A function that takes a `context` reports a
 * fault by setting it in the request's reply. */
#pragma once
#include "node/enrol/sponsor.h"
#include "node/reconcile/membership.h"
#include "node/request/context.h"

/* ---- admission.c */

/* Sets the fault for an error of a call to a joining host. */
CK_RV admission_fail(struct context *context, enum err err, const struct complaint *why);

/* Copies a request's join code to *out, which the caller destroys. It stays NULL without a code. */
CK_RV admission_copy_code(struct context *context, const ProtobufCBinaryData *code,
                          struct secret **out);

/* Describes the host of the open `call`, and this node's token. Returns false without memory. */
bool admission_describe_host(const struct sponsor_call *call, Craton__MemberMeetReply *reply);

/* Copies the label and serial number of this node's token, and the folder of its settings file. The
 * command needs them to find the token's SO PIN, or to prompt for it. Returns false if memory runs
 * out. */
bool admission_describe_token(struct node *node, char **label, char **serial, char **folder);

/* Returns a copy of the name of the new token's protection level if that is lower than this node's,
 * and otherwise a copy of "". */
char *admission_copy_lower_level(const struct node *node, const struct enrol_request *request);

/* ---- export_approval.c */

/* The name of the action in the error texts of contact_confirm_caller. */
#define EXPORT_ACT "export the domain keys"

/* The recipient to which this node is about to give the domain keys or the cluster secret. */
struct export
{
	const char *name;
	const struct enrol_request *request; /* NULL if the recipient needs no domain keys */
	const struct sponsor_call *call;     /* NULL if the recipient is `spare` */
	Craton__SpareToken *spare;
};

/* Returns the fault to report if this node has no majority. An invited member cannot join without a
 * majority anyway, so its command gets a fault after which it goes on waiting. All others are
 * refused. `member` may be NULL. */
Craton__Fault admission_choose_fault(const Craton__Member *member);

/* Uses up the administrators' approval of the export, or sets a fault if votes are missing. The
 * request for approval names the host's TLS key rather than its certificate, because a repeated
 * command issues a new certificate. */
CK_RV admission_approve_export(struct context *context, const struct export *export);

/* Decides whether the export may be sent, and records it in the audit trail. A local administrator
 * may go on if the record cannot be committed, and needs no approval while the node has no
 * majority. Any other caller may have been revoked while the token worked, so its certificate is
 * checked last. */
CK_RV admission_permit_export(struct context *context, const struct export *export);

/* ---- member_change.c */

/* Makes the checks of `member remove` for `old`, and those of `member add` for a member of the same
 * name at `given_address`. Writes that address in its usual form to `address`. */
CK_RV member_check_replacement(struct context *context, const struct membership_state *state,
                               const Craton__Member *old, const char *given_address,
                               char address[ADDRESS_TEXT_SIZE]);

/* ---- spare.c */

/* Refuses `token` if the cluster has a spare token with the same label and serial number, but only
 * under another name. */
CK_RV spare_refuse_second_name(struct context *context, const Craton__SpareToken *token);

/* ---- replacement_event.c */

/* A joining host as an act names it. `message` points into the struct and into the call's member,
 * so the struct must not be copied. */
struct replacing_host {
	Craton__Replacement message;
	uint8_t tls_key[SHA256_SIZE], transport_key[SHA256_SIZE], code_hash[SHA256_SIZE];
};

/* Computes the hash by which a record names a join code. */
void replacement_hash_code(const struct secret *code, uint8_t hash[SHA256_SIZE]);

/* Describes the host of the open `call`. */
void replacing_host_init(struct replacing_host *host, const struct sponsor_call *call);

/* Returns true if the votes for a replacement cover the admission of the host of the open `call`.
 * Returns false if this node cannot confirm that with the majority. */
bool replacement_covers_call(struct context *context, const struct sponsor_call *call);

/* Checks the certificate for the host of the open `call`, and replaces `old` by that host. The
 * request is a MemberReplace. */
CK_RV replacement_commit(struct context *context, const struct membership_state *state,
                         const Craton__MemberRecord *old, const struct sponsor_call *call);
