#include "cli/member/member_removal.h"
#include <string.h>

void member_removal_warn(FILE *out, const Craton__Status *status, const char *name)
{
	for (size_t i = 0; i < status->n_tokens; i++) {
		const Craton__MemberToken *token = status->tokens[i];
		if (strcmp(token->node, name) != 0 || !token->n_sole_kinds)
			continue;
		fprintf(out, "craton: warning: %s has the last token in the cluster that is known to open keys of type ", name);
		for (size_t j = 0; j < token->n_sole_kinds; j++)
			fprintf(out, "%s%s", j ? ", " : "", token->sole_kinds[j]);
		fprintf(out, ". Without it, such keys cannot be used. Keep this token until another one passes `cratond -c FILE domain show BACKUP`.\n");
	}
}

void member_removal_check(struct member_task *task, const char *name)
{
	Craton__StatusRequest body = CRATON__STATUS_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply *reply = NULL;
	struct complaint why = { "" };
	request.body_case = CRATON__REQUEST__BODY_STATUS;
	request.status = &body;
	if (ask_next(&task->cursor, &request, &reply, &why) != ERR_OK || reply_check(&reply, CRATON__REPLY__BODY_STATUS, &why) != ERR_OK) {
		fprintf(stderr, "craton: warning: it is not known whether other tokens open all keys that the token of %s opens: %s\n", name, why.text);
		return;
	}
	member_removal_warn(stderr, reply->status, name);
	craton__reply__free_unpacked(reply, NULL);
}

void member_removal_advise(const char *name, bool is_revoked)
{
	fprintf(stderr, "craton: the token of %s keeps the domain keys, and with its PIN opens every backup: erase it, unless it joins again or becomes a spare\n", name);
	if (!is_revoked)
		fprintf(stderr, "craton: the certificate of %s stays valid; if its host was lost or captured, run `craton certificate revoke node:%s`\n", name, name);
}
