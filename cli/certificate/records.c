#include "cli/certificate/records.h"
#include <stdlib.h>

static enum err send_mutation(struct ask_cursor *cursor, Craton__Request *request, struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = ask_until_answered(cursor, request, &reply, complaint);
	reply_free(reply);
	return err;
}

enum err records_add(struct admin *admin, const X509 *certificate, struct complaint *complaint)
{
	struct ask_cursor cursor = { .admin = admin };
	struct certificate_summary summary;
	Craton__Request request = CRATON__REQUEST__INIT;
	if (!certificate_summarise(certificate, &summary))
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	Craton__CertificateInfo entry = certificate_summary_message(&summary);
	request.body_case = CRATON__REQUEST__BODY_CERTIFICATE_RECORD;
	request.certificate_record = &entry;
	enum err err = send_mutation(&cursor, &request, complaint);
	return cursor.codes.is_unknown_request ? ERR_OK : err;
}

static enum err make_empty_list(Craton__Reply **out, struct complaint *complaint)
{
	Craton__Reply *reply = malloc(sizeof *reply);
	Craton__CertificateListReply *list = malloc(sizeof *list);
	if (!reply || !list) {
		free(reply);
		free(list);
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	}
	craton__reply__init(reply);
	craton__certificate_list_reply__init(list);
	reply->body_case = CRATON__REPLY__BODY_CERTIFICATE_LIST;
	reply->certificate_list = list;
	*out = reply;
	return ERR_OK;
}

Craton__Request records_make_list_request(Craton__CertificateListRequest *body)
{
	Craton__Request request = CRATON__REQUEST__INIT;
	craton__certificate_list_request__init(body);
	request.body_case = CRATON__REQUEST__BODY_CERTIFICATE_LIST;
	request.certificate_list = body;
	return request;
}

enum err records_fetch(struct admin *admin, Craton__Reply **out, struct complaint *complaint)
{
	struct ask_cursor cursor = { .admin = admin };
	Craton__CertificateListRequest body;
	Craton__Request request = records_make_list_request(&body);
	enum err err = ask_until_answered(&cursor, &request, out, complaint);
	if (cursor.codes.is_unknown_request)
		return make_empty_list(out, complaint);
	return err == ERR_OK ? reply_check(out, CRATON__REPLY__BODY_CERTIFICATE_LIST, complaint) : err;
}

enum err records_require(const Craton__CertificateListReply *list, struct complaint *complaint)
{
	if (list->keeps_entries)
		return ERR_OK;
	return complain(complaint, ERR_REFUSED, "the cluster keeps no list of certificates yet: upgrade every node, then run `craton cluster upgrade`");
}

enum err records_revoke(struct ask_cursor *cursor, const Craton__CertificateInfo *target, struct complaint *complaint)
{
	Craton__CertificateInfo body = *target;
	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = CRATON__REQUEST__BODY_CERTIFICATE_REVOKE;
	request.certificate_revoke = &body;
	return send_mutation(cursor, &request, complaint);
}

enum err records_revoke_identity(struct admin *admin, const char *identity, struct complaint *complaint)
{
	Craton__CertificateInfo target = CRATON__CERTIFICATE_INFO__INIT;
	target.identity = (char *)(uintptr_t)identity; /* packing only reads it */
	return records_revoke(&(struct ask_cursor){ .admin = admin }, &target, complaint);
}
