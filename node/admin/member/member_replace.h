/* The parts of `craton member replace` on a node (store/cluster/replacement.h), and the steps that
 * it shares with the other changes of members. A function that takes a `context` reports a fault by
 * setting it in the request's reply. */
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

/* ---- member_change.c */

/* Makes the checks of `member remove` for `old`, and those of `member add` for a member of the same
 * name at `given_address`. Writes that address in its usual form to `address`. */
CK_RV member_check_replacement(struct context *context, const struct membership_state *state,
                               const Craton__Member *old, const char *given_address,
                               char address[ADDRESS_TEXT_SIZE]);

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
