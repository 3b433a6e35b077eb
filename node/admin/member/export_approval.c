/* Approves and audits an export of the domain keys or the cluster secret to a new host or a spare
 * token. That happens after the token has wrapped the domain keys, and before they are sent. */
#include "common/base/log/log_text.h"
#include "common/base/text/format.h"
#include "node/admin/member/member_replace.h"
#include "node/request/approval.h"
#include "node/request/audit.h"
#include "node/request/contact.h"
#include "node/usage/usage.h"
#include "store/approvals.h"
#include <inttypes.h>
#include <stdio.h>

Craton__Fault admission_choose_fault(const Craton__Member *member)
{
	return member && member->stage == CRATON__MEMBER_STAGE__MEMBER_INVITED
	               ? CRATON__FAULT__FAULT_NO_MAJORITY
	               : CRATON__FAULT__FAULT_REFUSED;
}

static struct hex_text format_tls_key(const struct sponsor_call *call)
{
	return hex_format(call->introduction.key.hashes[0], SHA256_SIZE);
}

static void describe_recipient(const struct export *export, struct buf *words)
{
	buf_add_format(words, "admit the %s ",
	               !export->call              ? "spare token"
	               : export->call->is_witness ? "witness"
	                                          : "member");
	act_add_quoted(words, export->name);

	if (export->call) {
		buf_add_format(words, " (id %" PRIu64 ") at ", export->call->member->id);
		act_add_quoted(words, export->call->member->address);
		return;
	}

	buf_add_format(words, " with the label ");
	act_add_quoted(words, export->spare->label);
	buf_add_format(words, " and the serial ");
	act_add_quoted(words, export->spare->serial);
}

CK_RV admission_approve_export(struct context *context, const struct export *export)
{
	char fingerprint[ENROL_FINGERPRINT_TEXT_SIZE];
	struct buf words;
	if (export->call && replacement_covers_call(context, export->call))
		return CKR_OK;

	buf_init(&words, ACT_WORDS_MAX);
	describe_recipient(export, &words);
	if (export->request) {
		enrol_format_fingerprint(export->request, fingerprint);
		buf_add_format(&words,
		               ", and give the domain keys at level %s to the transport key %s",
		               enrol_request_name_level(export->request), fingerprint);
	}
	if (export->call && export->call->code)
		buf_add_format(&words, ", and give the cluster secret to the TLS key %s",
		               format_tls_key(export->call).text);
	buf_add_u8(&words, 0);

	CK_RV rv = words.failed
	                   ? CKR_HOST_MEMORY
	                   : approval_take(context, (const char *)words.data, false, export->spare);
	buf_finish(&words);
	return rv;
}

/* Writes the audit records of the export to this node's disk: one for the domain keys, and one for
 * the cluster secret if the host joins with a code. */
static CK_RV record_export(struct context *context, const struct export *export)
{
	char detail[LOG_TEXT_SIZE];
	CK_RV rv = CKR_OK;
	if (export->request) {
		snprintf(detail, sizeof detail, "fingerprint=%s",
		         hex_format(export->request->fingerprint, SHA256_SIZE).text);
		rv = audit_record_first(context, CRATON__FAULT__FAULT_REFUSED, "token.admit",
		                        export->name, detail);
	}
	if (rv != CKR_OK || !export->call || !export->call->code)
		return rv;

	snprintf(detail, sizeof detail, "key_hash=%s address=%s", format_tls_key(export->call).text,
	         export->call->member->address);
	return audit_record_first(context, CRATON__FAULT__FAULT_REFUSED, "member.secret",
	                          export->name, detail);
}

CK_RV admission_permit_export(struct context *context, const struct export *export)
{
	Craton__Fault fault = admission_choose_fault(export->call ? export->call->member : NULL);
	bool is_root = context->client->identity.kind == IDENTITY_LOCAL_USER;
	if (is_root && !contact_catch_up(context))
		return record_export(context, export);

	CK_RV rv = admission_approve_export(context, export);
	if (rv == CKR_OK)
		rv = record_export(context, export);
	if (rv != CKR_OK)
		return rv;

	enum err err = usage_flush(context->node->usage, context->deadline);
	if (err != ERR_OK && !is_root)
		return context_fail(context, fault,
		                    "the audit record cannot be committed (%s), so nothing was "
		                    "sent; see craton status",
		                    err_name(err));

	return contact_confirm_caller(context, fault, EXPORT_ACT);
}
