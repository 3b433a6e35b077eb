/* Handlers that record and list certificates (store/certificates.h). */
#include "node/request/change.h"
#include "store/certificates.h"
#include <stdlib.h>

CK_RV answer_certificate_record(struct context *context)
{
	Craton__CertificateInfo *entry = context->request->certificate_record;
	Craton__Event event = CRATON__EVENT__INIT;
	struct request_record record;
	if (!certificate_entry_is_well_formed(entry) || !entry->key.len)
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED, "the certificate must have exactly one subjectAltName URI:craton:KIND:NAME");
	if (directory_level(context->node->directory) < CERTIFICATES_LEVEL)
		return context_set_done(context);
	event.level = CERTIFICATES_LEVEL;
	event.change_case = CRATON__EVENT__CHANGE_CERTIFICATE_RECORDED;
	event.certificate_recorded = entry;
	CK_RV rv = change_once(context, &event, CKR_FUNCTION_FAILED, &record);
	if (record.outcome == OUTCOME_CONFLICT)
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED, "the key of this certificate for %s is revoked; make a new key", entry->identity);
	if (record.outcome == OUTCOME_OVER_QUOTA)
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		                    "the cluster's list of certificates is full (%d entries); records leave it when they expire, so renew with the same key "
		                    "or let hosts share a certificate",
		                    CERTIFICATES_RECORDED_MAX);
	return rv;
}

CK_RV answer_certificate_list(struct context *context)
{
	struct node *node = context->node;
	Craton__CertificateListReply *list = malloc(sizeof *list);
	if (!list)
		return CKR_HOST_MEMORY;
	craton__certificate_list_reply__init(list);
	context->reply->body_case = CRATON__REPLY__BODY_CERTIFICATE_LIST;
	context->reply->certificate_list = list;
	list->keeps_entries = directory_level(node->directory) >= CERTIFICATES_LEVEL;
	return context_fail_err(context, certificates_read(node->directory, list), "reading the certificates");
}
