/* The handler for `craton spare admit`. The node that gets the request is the sponsor: it gives the
 * domain keys to the spare token (node/enrol/sponsor.h). */
#include "common/base/log/log_text.h"
#include "node/admin/member/member_replace.h"
#include "node/request/audit.h"
#include "node/request/contact.h"
#include <stdio.h>
#include <string.h>

static bool describe_spare(struct node *node, const struct enrol_request *request,
                           Craton__SpareAdmitReply *reply)
{
	Craton__SpareToken *token = reply->token = message_create(&craton__spare_token__descriptor);
	if (!token)
		return false;

	token->name = strdup(request->name);
	token->label = strdup(request->label);
	token->serial = strdup(request->serial);
	bool has_token = admission_describe_token(node, &reply->token_label, &reply->token_serial,
	                                          &reply->node_folder);
	reply->token_level = strdup(domain_level_name(domain_level(node->domain)));
	reply->lower_level = admission_copy_lower_level(node, request);

	return token->name && token->label && token->serial && has_token && reply->token_level &&
	       reply->lower_level &&
	       wire_set_bytes(&reply->transport_key, request->fingerprint, SHA256_SIZE);
}

static CK_RV answer_spare(struct context *context, const struct enrol_request *request,
                          Craton__SpareAdmitReply *reply)
{
	const Craton__SpareAdmit *body = context->request->spare_admit;
	const struct sponsor_terms terms = { { body->so_pin.data, body->so_pin.len },
		                             body->accept_level,
		                             context->deadline };
	struct complaint why = { "" };
	struct buf answer;
	buf_init(&answer, ENROL_TEXT_SIZE_MAX);

	enum err err = sponsor_answer_by_worker(context->node, request, &terms, &answer, &why);
	CK_RV rv = err == ERR_OK ? admission_permit_export(context,
	                                                   &(struct export){ request->name, request,
	                                                                     NULL, reply->token })
	                         : admission_fail(context, err, &why);
	if (rv == CKR_OK && !wire_set_bytes(&reply->answer, answer.data, answer.size))
		rv = CKR_HOST_MEMORY;

	buf_finish(&answer);
	return rv;
}

CK_RV answer_spare_admit(struct context *context)
{
	const Craton__SpareAdmit *body = context->request->spare_admit;
	struct complaint why = { "" };
	struct enrol_request request;
	Craton__SpareAdmitReply *reply = REPLY_BODY(context->reply, SPARE_ADMIT, spare_admit);
	if (!reply)
		return CKR_HOST_MEMORY;

	enum err err = enrol_request_read(context->node->tls,
	                                  &(struct bytes){ body->request.data, body->request.len },
	                                  &request, &why);
	if (err == ERR_OK && (request.is_signed || !request.is_spare))
		err = complain(
			&why, ERR_REFUSED,
			"this request is a node's, not a spare token's: use craton member admit");
	if (err == ERR_OK && !describe_spare(context->node, &request, reply))
		err = ERR_NO_MEMORY;
	if (err != ERR_OK)
		return admission_fail(context, err, &why);

	CK_RV rv = contact_confirm_caller(context, CRATON__FAULT__FAULT_REFUSED, EXPORT_ACT);
	if (rv == CKR_OK)
		rv = spare_refuse_second_name(context, reply->token);
	return rv == CKR_OK && body->so_pin.len ? answer_spare(context, &request, reply) : rv;
}

/* Logs a request to give the domain keys to a spare token. A request without an SO PIN only asks
 * for the transport key's fingerprint, and its reply has no `answer`. It exports nothing, so it is
 * logged only if it fails. */
void audit_spare_admit(struct audit *audit)
{
	const Craton__SpareAdmitReply *spare = audit->reply->body_case ==
	                                                       CRATON__REPLY__BODY_SPARE_ADMIT
	                                               ? audit->reply->spare_admit
	                                               : NULL;
	char fingerprint[2 * SHA256_SIZE + 1] = "", detail[LOG_TEXT_SIZE];
	if (audit->result == AUDIT_OK && spare && !spare->answer.len)
		return;

	if (spare)
		audit_format_hex(fingerprint, sizeof fingerprint, &spare->transport_key);
	const char *name = spare && spare->token && spare->token->name ? spare->token->name : "";
	log_audit(audit, "admit spare token name=%s fingerprint=%s accept_level=%s", name,
	          fingerprint, audit->request->spare_admit->accept_level);

	snprintf(detail, sizeof detail, "fingerprint=%s", fingerprint);
	audit_note_change(audit, "spare.admit", name, detail);
}
