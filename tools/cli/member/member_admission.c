/* Brings the domain keys into the token of a further node. The operator authenticates its host by
 * the join code, or by the fingerprint of the transport key. Both come from the host's own screen,
 * and neither is shown here. */
#include "common/base/crypto/fingerprint.h"
#include "common/base/terminal/prompt.h"
#include "tools/cli/member/member.h"
#include "common/messages/bytes.h"
#include <assert.h>
#include <stdio.h>
#include <string.h>

/* ---- the sponsor's token */

struct sponsor_token sponsor_token_describe(const char *sponsor, const char *applicant,
                                            const Craton__MemberMeetReply *met)
{
	return (struct sponsor_token){
		.node = sponsor,
		.label = met->token_label,
		.level = met->token_level,
		.applicant = applicant,
		.lower_level = met->lower_level,
		.classical_peer = met->is_enrolled || met->is_post_quantum ? nullptr : applicant,
		.folder = met->node_folder,
	};
}

enum err sponsor_token_confirm(const struct options *options, const struct sponsor_token *token,
                               struct complaint *complaint)
{
	const struct lower_level lower = { token->applicant, token->lower_level, token->level };
	enum err err = *token->lower_level
	                       ? accept_level_confirm(options->accept_level, &lower, complaint)
	                       : ERR_OK;
	if (err == ERR_OK && token->classical_peer)
		fprintf(stderr,
		        "craton: warning: node %s sends the domain keys to %s over TLS without "
		        "ML-KEM, so a future quantum computer could read them from a "
		        "recording. ML-KEM needs OpenSSL 3.5 at both ends\n",
		        token->node, token->classical_peer);
	return err;
}

/* ---- one attempt */

struct admission_task {
	struct member_task *task;
	const char *name;
	const struct client_member *through; /* the only sponsor; NULL: any member */
	bool needs_code;
};

static ProtobufCBinaryData make_code_field(const struct admission_task *admission)
{
	const struct secret *code = admission->task->code;
	return admission->needs_code ? (ProtobufCBinaryData){ code->size, code->data }
	                             : (ProtobufCBinaryData){ 0, NULL };
}

enum err member_probe(struct member_task *task, const char *name, bool *needs_code,
                      struct complaint *complaint)
{
	Craton__MemberProbe body = CRATON__MEMBER_PROBE__INIT;
	Craton__Reply *reply = NULL;
	body.name = wire_text(name);
	enum err err = admin_read(task->admin, REQUEST_FOR(member_probe, &body), &reply, complaint);
	*needs_code = err == ERR_OK && reply->member_probe->needs_code;
	reply_free(reply);
	return err;
}

/* A code goes only to the member that has seen the host wait for one. */
static enum err choose_authentication(struct admission_task *admission, struct complaint *complaint)
{
	struct member_task *task = admission->task;
	enum err err = task->options->fingerprint ? ERR_OK
	                                          : member_probe(task, admission->name,
	                                                         &admission->needs_code, complaint);
	if (err != ERR_OK || !admission->needs_code)
		return err;
	task->admin->only = &task->admin->config.members[task->admin->member];
	return member_code_read(task, admission->name, complaint);
}

static enum err meet_once(struct admission_task *admission, Craton__Reply **out,
                          struct complaint *complaint)
{
	struct member_task *task = admission->task;
	Craton__MemberMeet body = CRATON__MEMBER_MEET__INIT;
	task->admin->member = 0;
	task->admin->only = admission->through;
	enum err err = choose_authentication(admission, complaint);
	if (err != ERR_OK)
		return err;
	body.name = wire_text(admission->name);
	body.code = make_code_field(admission);
	return admin_read(task->admin, REQUEST_FOR(member_meet, &body), out, complaint);
}

/* The host may have begun to answer just after the first member called it. That member gets
 * another turn, because the operator has its token's PIN in mind. */
static enum err meet_host(struct admission_task *admission, Craton__Reply **out,
                          struct complaint *complaint)
{
	enum err err = meet_once(admission, out, complaint);
	if (err != ERR_OK || admission->through || admission->task->admin->member == 0)
		return err;
	reply_free(*out);
	*out = NULL;
	return meet_once(admission, out, complaint);
}

enum err member_confirm_fingerprint(struct member_task *task, const char *name,
                                    const ProtobufCBinaryData *key, struct complaint *complaint)
{
	if (task->options->code_file)
		return complain(
			complaint, ERR_REFUSED,
			"the host at the address of %s does not wait with a code; nothing was "
			"given to it. Check the address. If that host "
			"shows a fingerprint, give it with --fingerprint in place of --code-file",
			name);
	if (task->has_confirmed &&
	    secret_equal(task->confirmed, sizeof task->confirmed, key->data, key->len))
		return ERR_OK;
	enum err err = fingerprint_confirm(task->options->fingerprint, FINGERPRINT_DIGITS_MIN, name,
	                                   key->data, key->len, complaint);
	if (err != ERR_OK)
		return err;
	/* a hash that matches is as long */
	memcpy(task->confirmed, key->data, sizeof task->confirmed);
	task->has_confirmed = true;
	return ERR_OK;
}

/* The request is sent once, and only to the member that met the host, because a wrong PIN counts
 * against its token. */
static enum err request_admission(struct admission_task *admission,
                                  const Craton__MemberMeetReply *met, const struct buf *certificate,
                                  struct complaint *complaint)
{
	struct member_task *task = admission->task;
	const struct client_member *sponsor = &task->admin->config.members[task->admin->member];
	struct sponsor_token token = sponsor_token_describe(sponsor->name, admission->name, met);
	if (strcmp(task->accepted_level, met->lower_level) == 0)
		token.lower_level = "";

	struct secret *own_pin = nullptr;
	enum err err = sponsor_token_confirm(task->options, &token, complaint);
	if (err == ERR_OK && !task->sponsor_pin)
		err = sponsor_pin_read(task->admin, task->options, &token, &own_pin, complaint);
	if (err != ERR_OK)
		return err;

	struct secret *pin = own_pin ? own_pin : task->sponsor_pin;
	assert(pin);

	Craton__MemberAdmit body = CRATON__MEMBER_ADMIT__INIT;
	body.name = wire_text(admission->name);
	body.transport_key = met->transport_key;
	body.accept_level = met->lower_level;
	body.code = make_code_field(admission);
	body.certificate = (ProtobufCBinaryData){ certificate->size, certificate->data };
	body.so_pin = (ProtobufCBinaryData){ pin->size, pin->data };

	struct id request_id = id_random();
	Craton__Request *request = REQUEST_FOR(member_admit, &body);
	request->request_id = (ProtobufCBinaryData){ ID_SIZE, request_id.bytes };
	err = admin_call_member(task->admin, sponsor, request, task->admin->config.command_ms,
	                        nullptr, complaint);
	if (err == ERR_REFUSED)
		sponsor_pin_explain(task->admin, &token, pin, complaint);

	secret_destroy(own_pin);
	return err;
}

static enum err admit_host(struct admission_task *admission, const Craton__MemberMeetReply *met,
                           struct complaint *complaint)
{
	struct buf certificate;
	admission->task->was_enrolled = met->is_enrolled;
	if (met->is_enrolled && !admission->needs_code)
		return ERR_OK;
	buf_init(&certificate, PKI_CERTIFICATES_SIZE_MAX);
	enum err err = admission->needs_code
	                       ? member_code_certify(admission->task, admission->name, met,
	                                             &certificate, complaint)
	                       : member_confirm_fingerprint(admission->task, admission->name,
	                                                    &met->transport_key, complaint);
	if (err == ERR_OK)
		err = request_admission(admission, met, &certificate, complaint);
	buf_finish(&certificate);
	return err;
}

/* Returns ERR_BUSY, so that the command waits for a member with a working token. But it first sends
 * a request without a PIN. If the cluster refuses that for good, waiting is useless, and the
 * refusal is returned. */
static enum err explain_missing_sponsor(struct admission_task *admission,
                                        struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = meet_host(admission, &reply, complaint);
	reply_free(reply);

	if (err != ERR_OK && !retry_is_transient(err))
		return err;
	return complain(complaint, ERR_BUSY, "no member with a token serves");
}

/* A PIN from a file is meant for one token. So the sponsor is chosen once for the whole command,
 * and no other member takes over if it fails. */
static enum err bind_sponsor(struct admission_task *admission, struct complaint *complaint)
{
	struct member_task *task = admission->task;
	if (admission->through)
		return ERR_OK;

	if (*task->sponsor.name) {
		admission->through = admin_member(task->admin, task->sponsor.name, complaint);
		return admission->through ? ERR_OK : ERR_NOT_FOUND;
	}

	admission->through = sponsor_choose(task->admin, task->options, admission->name);
	if (!admission->through && !sponsor_pin_is_given(task->options))
		return ERR_OK;
	if (!admission->through)
		return explain_missing_sponsor(admission, complaint);

	snprintf(task->sponsor.name, sizeof task->sponsor.name, "%s", admission->through->name);
	return ERR_OK;
}

static struct retry_result attempt_admission(void *data, size_t unused, struct complaint *complaint)
{
	struct admission_task *admission = data;
	Craton__Reply *reply = NULL;
	(void)unused;
	enum err err = bind_sponsor(admission, complaint);
	if (err == ERR_OK)
		err = meet_host(admission, &reply, complaint);
	if (err == ERR_OK)
		err = admit_host(admission, reply->member_meet, complaint);
	reply_free(reply);
	if (retry_is_transient(err))
		member_task_show(admission->task, admission->name, complaint->text);
	return (struct retry_result){ err, !retry_is_transient(err) };
}

enum err member_admit(struct member_task *task, const char *name, struct complaint *complaint)
{
	const char *through = task->options->through;
	struct admission_task admission = { .task = task, .name = name };
	if (through && !(admission.through = admin_member(task->admin, through, complaint)))
		return ERR_NOT_FOUND;
	enum err err =
		retry_run(&(struct retry){ .count = 1, .deadline = member_task_get_deadline(task) },
	                  attempt_admission, &admission, complaint);
	task->admin->only = NULL;
	return err;
}
