/* Brings the domain keys into the token of a further node. The operator authenticates its host by
 * the join code, or by the fingerprint of the transport key. Both come from the host's own screen,
 * and neither is shown here. */
#include "common/base/crypto/fingerprint.h"
#include "common/base/path.h"
#include "common/base/pin/pin_input.h"
#include "common/base/terminal/prompt.h"
#include "common/base/file.h"
#include "tools/admin/member_status.h"
#include "tools/cli/member/member.h"
#include "common/messages/bytes.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* CRATON_SO_PIN is a virtual slot's, and a token may lock itself for good after a few wrong ones */
#define SO_PIN_VARIABLE "CRATON_TOKEN_SO_PIN"

/* ---- the sponsor's PIN */

/* `cratond init --softhsm` leaves it there. Only the folder of the settings in use counts: any
 * other may be another cluster's. */
static bool find_stored_pin(const struct admin *admin, const char *node, struct path *out)
{
	*out = path_format("%s/token-%s.so-pin", path_parent(admin->config.file).text, node);
	return path_exists(*out);
}

static struct path locate_serial(const struct admin *admin, const char *node)
{
	return path_format("%s/token-%s.serial", path_parent(admin->config.file).text, node);
}

/* The file may have the only copy of another token's PIN, so it replaces no earlier one. */
static void retire_stored_pin(struct admin *admin, const char *node)
{
	struct path path;
	if (!find_stored_pin(admin, node, &path))
		return;
	unlink(locate_serial(admin, node).text);
	struct path aside = path_format("%s.old-%lld", path.text, (long long)clock_wall_ms());
	if (file_rename(path.text, aside.text) == ERR_OK)
		fprintf(stderr,
		        "The SO PIN in %s is not that of the present token of %s; the file is now "
		        "%s.\n",
		        path.text, node, aside.text);
	else
		fprintf(stderr,
		        "craton: warning: %s has the SO PIN of the former token of %s; remove it\n",
		        path.text, node);
}

/* A PIN that release 0.3.0 or earlier has stored has no serial number. */
static bool is_of_other_token(const struct admin *admin, const struct path *stored,
                              const struct sponsor_token *token)
{
	char serial[32];
	struct path file = locate_serial(admin, token->node);
	bool is_other = *token->serial &&
	                config_find(file.text, "token", "serial", serial, sizeof serial) &&
	                strcmp(serial, token->serial) != 0;
	if (is_other)
		fprintf(stderr,
		        "The SO PIN in %s is not tried: it is for the token with serial %s, and %s "
		        "has %s.\n",
		        stored->text, serial, token->node, token->serial);
	return is_other;
}

/* A token that is enrolled beside its old domain keeps its SO PIN. */
static bool has_same_token(const struct admin *admin, const char *node,
                           const Craton__MemberMeetReply *met)
{
	char serial[32];
	if (met->is_enrolled)
		return !met->is_witness;

	return *met->host_serial &&
	       config_find(locate_serial(admin, node).text, "token", "serial", serial,
	                   sizeof serial) &&
	       strcmp(serial, met->host_serial) == 0;
}

static bool needs_so_pin(const struct sponsor_token *token)
{
	return !*token->level || strcmp(token->level, "trusted") == 0;
}

static bool is_pin_given(const struct options *options)
{
	return options->so_pin_file || options->pin_file || getenv(SO_PIN_VARIABLE);
}

static bool equals_stored_pin(const struct admin *admin, const char *node, const struct secret *pin)
{
	struct path file;
	struct secret *stored = NULL;
	struct complaint ignored;
	if (!find_stored_pin(admin, node, &file))
		return false;

	struct pin_input input = { .file = file.text, .form = PIN_FORM_EXACT };
	bool is_equal = pin_input_read(&input, &stored, &ignored) == ERR_OK &&
	                secret_equal(stored->data, stored->size, pin->data, pin->size);
	secret_destroy(stored);
	return is_equal;
}

/* The sponsor's host would learn the PIN, and its token would count a wrong one. */
static enum err refuse_other_pin(const struct admin *admin, const struct sponsor_token *token,
                                 const struct secret *pin, struct complaint *complaint)
{
	if (equals_stored_pin(admin, token->node, pin))
		return ERR_OK;

	for (size_t i = 0; i < admin->config.member_count; i++) {
		const char *other = admin->config.members[i].name;
		if (equals_stored_pin(admin, other, pin))
			return complain(complaint, ERR_CONFIG,
			                "the given PIN is that of the token of %s, but node %s "
			                "would hand over the keys; it was not sent. Name the node "
			                "whose token has this PIN with --through",
			                other, token->node);
	}
	return ERR_OK;
}

static enum err read_given_pin(const struct admin *admin, const struct options *options,
                               const struct sponsor_token *token, const struct pin_input *input,
                               struct secret **pin, struct complaint *complaint)
{
	enum err err = pin_input_read(input, pin, complaint);
	if (err != ERR_OK || options->through)
		return err;

	err = refuse_other_pin(admin, token, *pin, complaint);
	if (err != ERR_OK) {
		secret_destroy(*pin);
		*pin = NULL;
	} else if (strcmp(token->node, admin->config.members[0].name) != 0) {
		fprintf(stderr,
		        "%s is the first member that serves, so its token gets the given PIN; "
		        "--through names another node.\n",
		        token->node);
	}
	return err;
}

static enum err ask_pin(const struct sponsor_token *token, struct secret **pin,
                        struct complaint *complaint)
{
	struct path folder = *token->folder ? path_format("%s", token->folder)
	                                    : path_format("/etc/craton/%s", token->node);
	struct path question = path_format("%s PIN of token %.32s (node %.64s)",
	                                   needs_so_pin(token) ? "SO" : "User", token->label,
	                                   token->node);
	const char *kind = needs_so_pin(token) ? "so-pin" : "pin";
	if (strcmp(token->label, path_format("craton-%.25s", token->node).text) == 0)
		fprintf(stderr,
		        "If --softhsm has chosen this PIN, it is in %s/token.%s on the host of "
		        "%s.\n",
		        folder.text, kind, token->node);
	enum err err = pin_input_read(&(struct pin_input){ .question = question.text }, pin,
	                              complaint);
	return err == ERR_OK
	               ? ERR_OK
	               : complain(complaint, err, "%s. Repeat the command with --%s-file FILE",
	                          complaint->text, kind);
}

enum err sponsor_token_prepare(struct admin *admin, const struct options *options,
                               struct sponsor_token *token, struct secret **pin,
                               struct complaint *complaint)
{
	const struct lower_level lower = { token->applicant, token->lower_level, token->level };
	const char *file = !needs_so_pin(token) && options->pin_file ? options->pin_file
	                                                             : options->so_pin_file;
	struct path stored;
	enum err err = *token->lower_level
	                       ? accept_level_confirm(options->accept_level, &lower, complaint)
	                       : ERR_OK;
	if (err != ERR_OK)
		return err;
	if (token->classical_peer)
		fprintf(stderr,
		        "craton: warning: node %s sends the domain keys to %s over TLS without "
		        "ML-KEM, so a future quantum computer could read them from a "
		        "recording. ML-KEM needs OpenSSL 3.5 at both ends\n",
		        token->node, token->classical_peer);

	struct pin_input input = { .file = file,
		                   .variable = SO_PIN_VARIABLE,
		                   .form = PIN_FORM_EXACT };
	if (file || getenv(SO_PIN_VARIABLE))
		return read_given_pin(admin, options, token, &input, pin, complaint);

	token->is_pin_stored = needs_so_pin(token) &&
	                       find_stored_pin(admin, token->node, &stored) &&
	                       !is_of_other_token(admin, &stored, token);
	input.file = stored.text;
	return token->is_pin_stored ? pin_input_read(&input, pin, complaint)
	                            : ask_pin(token, pin, complaint);
}

/* The reply has no code for a wrong PIN, but all releases use these words. */
bool sponsor_token_replace_pin(struct admin *admin, struct sponsor_token *token,
                               struct secret **pin, enum err *err, struct complaint *complaint)
{
	struct secret *typed = NULL;
	if (*err != ERR_REFUSED ||
	    !strstr(complaint->text, needs_so_pin(token) ? "SO PIN is wrong" : "user PIN is wrong"))
		return false;
	complaint_set(complaint, "%s%s", complaint->text, secret_name_origin(*pin).text);
	if (!token->is_pin_stored && admin->config.member_count > 1)
		complaint_set(complaint, "%s. It was sent to node %s; --through names another",
		              complaint->text, token->node);
	if (!token->is_pin_stored)
		return false;
	token->is_pin_stored = false;
	fprintf(stderr, "craton: %s\n", complaint->text);
	retire_stored_pin(admin, token->node);
	*err = ask_pin(token, &typed, complaint);
	if (*err == ERR_OK && secret_equal(typed->data, typed->size, (*pin)->data, (*pin)->size))
		*err = complain(complaint, ERR_REFUSED,
		                "the token has just refused that PIN, so it was not tried again");
	secret_destroy(*pin);
	*pin = typed;
	return *err == ERR_OK;
}

/* ---- one attempt */

struct admission_task {
	struct member_task *task;
	const char *name;
	const struct client_member *through; /* the only sponsor; NULL: any member */
	size_t preferred;                    /* the member that is asked first */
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
	task->admin->member = admission->preferred;
	task->admin->only = admission->through;
	enum err err = choose_authentication(admission, complaint);
	if (err != ERR_OK)
		return err;
	body.name = wire_text(admission->name);
	body.code = make_code_field(admission);
	return admin_read(task->admin, REQUEST_FOR(member_meet, &body), out, complaint);
}

/* The host may have begun to answer just after the preferred member called it. That member gets
 * another turn, because the operator has its token's PIN in mind. */
static enum err meet_host(struct admission_task *admission, Craton__Reply **out,
                          struct complaint *complaint)
{
	enum err err = meet_once(admission, out, complaint);
	if (err != ERR_OK || admission->through ||
	    admission->task->admin->member == admission->preferred)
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

/* Sent once for each PIN, and only to the member that met the host: a wrong PIN counts against its
 * token. */
static enum err request_admission(struct admission_task *admission,
                                  const Craton__MemberMeetReply *met, const struct buf *certificate,
                                  struct complaint *complaint)
{
	struct member_task *task = admission->task;
	const struct client_member *sponsor = &task->admin->config.members[task->admin->member];
	const char *classical_peer = met->is_enrolled || met->is_post_quantum ? NULL
	                                                                      : admission->name;
	struct sponsor_token token = { sponsor->name,     met->token_label, met->token_level,
		                       admission->name,   met->lower_level, classical_peer,
		                       met->token_serial, met->node_folder, false };
	Craton__MemberAdmit body = CRATON__MEMBER_ADMIT__INIT;
	Craton__Request *request = REQUEST_FOR(member_admit, &body);
	struct secret *pin = NULL;
	if (strcmp(task->accepted_level, met->lower_level) == 0)
		token.lower_level = "";

	enum err err = sponsor_token_prepare(task->admin, task->options, &token, &pin, complaint);
	if (err != ERR_OK)
		return err;
	body.name = wire_text(admission->name);
	body.transport_key = met->transport_key;
	body.accept_level = met->lower_level;
	body.code = make_code_field(admission);
	body.certificate = (ProtobufCBinaryData){ certificate->size, certificate->data };
	do {
		struct id request_id = id_random();
		request->request_id = (ProtobufCBinaryData){ ID_SIZE, request_id.bytes };
		body.so_pin = (ProtobufCBinaryData){ pin->size, pin->data };
		err = admin_call_member(task->admin, sponsor, request,
		                        task->admin->config.command_ms, NULL, complaint);
	} while (sponsor_token_replace_pin(task->admin, &token, &pin, &err, complaint));
	secret_destroy(pin);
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
	if (err == ERR_OK && admission->needs_code &&
	    !has_same_token(admission->task->admin, admission->name, met))
		retire_stored_pin(admission->task->admin, admission->name);
	if (err == ERR_OK)
		err = request_admission(admission, met, &certificate, complaint);
	buf_finish(&certificate);
	return err;
}

static const struct client_member *find_serving_sponsor(struct admin *admin)
{
	static struct member_status answers[MEMBERS_MAX];
	const struct client_member *sponsor = NULL;
	size_t count = admin->config.member_count;
	member_status_fetch(admin, answers);

	for (size_t i = 0; i < count && !sponsor; i++)
		if (member_is_serving(&answers[i]) && !member_status(&answers[i])->is_witness)
			sponsor = &admin->config.members[i];
	member_status_release(answers, count);
	return sponsor;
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
	if (admission->through || !is_pin_given(task->options))
		return ERR_OK;

	if (*task->sponsor.name) {
		admission->through = admin_member(task->admin, task->sponsor.name, complaint);
		return admission->through ? ERR_OK : ERR_NOT_FOUND;
	}

	admission->through = find_serving_sponsor(task->admin);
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

/* The first member of the settings; if no PIN was given, the first one whose PIN is stored. */
static size_t choose_sponsor(const struct member_task *task)
{
	const struct client_config *config = &task->admin->config;
	struct path path;
	if (is_pin_given(task->options))
		return 0;
	for (size_t i = 0; i < config->member_count; i++)
		if (find_stored_pin(task->admin, config->members[i].name, &path))
			return i;
	return 0;
}

enum err member_admit(struct member_task *task, const char *name, struct complaint *complaint)
{
	const char *through = task->options->through;
	struct admission_task admission = { .task = task,
		                            .name = name,
		                            .preferred = choose_sponsor(task) };
	if (through && !(admission.through = admin_member(task->admin, through, complaint)))
		return ERR_NOT_FOUND;
	enum err err =
		retry_run(&(struct retry){ .count = 1, .deadline = member_task_get_deadline(task) },
	                  attempt_admission, &admission, complaint);
	task->admin->only = NULL;
	return err;
}
