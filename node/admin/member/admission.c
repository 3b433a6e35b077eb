/* Handlers that admit a new host, for `craton member add` and `craton member admit`. The node that
 * gets the request is the sponsor: it hands out the domain keys (node/enrol/sponsor.h). */
#include "common/base/crypto/join_code.h"
#include "common/base/path.h"
#include "node/admin/member/member_replace.h"
#include "node/reconcile/member.h"
#include "node/request/audit.h"
#include "node/request/contact.h"
#include "node/request/source.h"
#include "common/wire/transport/tls_group.h"
#include "common/token/choice.h"
#include <string.h>

/* Fails the request with `err` and the text in `why`. A transient error becomes FAULT_NOT_SERVING,
 * after which the `craton` command repeats its request. Any other error is a final refusal. */
CK_RV admission_fail(struct context *context, enum err err, const struct complaint *why)
{
	bool may_pass = err == ERR_CLOSED || err == ERR_TIMEOUT || err == ERR_BUSY;
	return context_fail(
		context, may_pass ? CRATON__FAULT__FAULT_NOT_SERVING : CRATON__FAULT__FAULT_REFUSED,
		"%s", *why->text ? why->text : err_name(err));
}

bool admission_describe_token(struct node *node, char **label, char **serial, char **folder)
{
	CK_TOKEN_INFO info = token_info(node->token);
	*label = strndup((const char *)info.label, token_text_size(info.label, sizeof info.label));
	*serial = strndup((const char *)info.serialNumber,
	                  token_text_size(info.serialNumber, sizeof info.serialNumber));
	*folder = strdup(path_absolute(path_parent(node->config->file).text).text);
	return *label && *serial && *folder;
}

char *admission_copy_lower_level(const struct node *node, const struct enrol_request *request)
{
	bool is_lower = enrol_request_needs_consent(request, domain_level(node->domain));
	return strdup(is_lower ? enrol_request_name_level(request) : "");
}

/* Reads the members' records. If `name` is missing, the leader may have added it a moment ago, so
 * this node catches up and reads them again. Without a majority it uses the records that it has. */
static enum err read_members(struct context *context, const char *name,
                             struct membership_state *state)
{
	struct node *node = context->node;
	enum err err = membership_look(node, state);
	if (err != ERR_OK || members_find_name(&state->records, name))
		return err;

	membership_state_release(state);
	/* The directory checks the change again. */
	(void)context_catch_up(context, node->config->catch_up_ms);
	return membership_look(node, state);
}

/* Returns a description of the member `name`, which the caller frees. Sets a fault and returns NULL
 * if there is no such member, or if the client may not export the domain keys now. */
static Craton__Member *find_member(struct context *context, const char *name)
{
	struct membership_state state;
	enum err err = read_members(context, name, &state);
	if (err != ERR_OK) {
		context_fail_err(context, err, "reading the members' records");
		return NULL;
	}

	const Craton__MemberRecord *record = members_find_name(&state.records, name);
	Craton__Member *member = record ? member_describe(context->node, &state, record->member->id)
	                                : NULL;
	membership_state_release(&state);

	if (!record)
		context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		             "the cluster has no member %.64s: craton member add %.64s --address "
		             "HOST:PORT",
		             name, name);
	else if (!member)
		context_fail_err(context, ERR_NO_MEMORY, "reading the members' records");
	else if (contact_confirm_caller(context, admission_choose_fault(member), EXPORT_ACT) ==
	         CKR_OK)
		return member;

	craton__member__free_unpacked(member, NULL);
	return NULL;
}

CK_RV answer_member_probe(struct context *context)
{
	struct complaint why = { "" };
	bool needs_code = false;
	Craton__Member *member = find_member(context, context->request->member_probe->name);
	if (!member)
		return CKR_FUNCTION_FAILED;

	enum err err = sponsor_probe_host(context->node, member, &needs_code, &why);
	craton__member__free_unpacked(member, NULL);
	if (err != ERR_OK)
		return admission_fail(context, err, &why);

	Craton__MemberProbeReply *reply = REPLY_BODY(context->reply, MEMBER_PROBE, member_probe);
	if (!reply)
		return CKR_HOST_MEMORY;
	reply->needs_code = needs_code;
	return CKR_OK;
}

/* The state of one request: its call to the joining host, and the memory that the call borrows. */
struct admission {
	struct context *context;
	Craton__Member *member;
	struct secret *code;
	struct sponsor_call call;
	bool is_approved; /* true once the export, and with it the admission, is approved */
};

/* Checks the role of the joining host. A witness is a member that votes but has no token. A member
 * that was admitted as a witness is refused here, because it keeps that role and never gets the
 * domain keys. */
static enum err check_role(const struct admission *admission, struct complaint *complaint)
{
	const Craton__Member *member = admission->member;
	if (member->stage == CRATON__MEMBER_STAGE__MEMBER_INVITED || !member->is_witness)
		return ERR_OK;
	return complain(complaint, ERR_REFUSED,
	                "%s is a witness, and takes no keys. To give its host a token, run `craton "
	                "member remove %s`, and let it join again",
	                member->name, member->name);
}

CK_RV admission_copy_code(struct context *context, const ProtobufCBinaryData *code,
                          struct secret **out)
{
	if (!code->len)
		return CKR_OK;
	if (code->len != JOIN_CODE_SIZE)
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		                    "the code has an unknown form: upgrade this node");

	*out = secret_create(code->data, code->len);
	return *out ? CKR_OK : CKR_HOST_MEMORY;
}

/* Finds the member `name`, and connects to its host. The caller must call end_admission, also after
 * a failure. */
static CK_RV begin_admission(struct admission *admission, struct context *context, const char *name,
                             const ProtobufCBinaryData *code)
{
	struct complaint why = { "" };
	*admission = (struct admission){ .context = context, .member = find_member(context, name) };
	if (!admission->member)
		return CKR_FUNCTION_FAILED;

	CK_RV rv = admission_copy_code(context, code, &admission->code);
	if (rv != CKR_OK)
		return rv;

	admission->call = (struct sponsor_call){ .node = context->node,
		                                 .member = admission->member,
		                                 .code = admission->code };
	enum err err = sponsor_call_open(&admission->call, &why);
	if (err == ERR_OK)
		err = check_role(admission, &why);
	if (err != ERR_OK)
		return admission_fail(context, err, &why);

	if (admission->call.is_running &&
	    admission->member->stage != CRATON__MEMBER_STAGE__MEMBER_INVITED)
		return context_fail(
			context, CRATON__FAULT__FAULT_REFUSED,
			"%s runs, and a running node takes no keys. If its token was replaced: "
			"stop it, and run there: cratond -c FILE domain enroll",
			admission->member->name);
	return CKR_OK;
}

static void end_admission(struct admission *admission)
{
	sponsor_call_close(&admission->call);
	secret_destroy(admission->code);
	craton__member__free_unpacked(admission->member, NULL);
}

/* Returns true if the host needs neither the domain keys nor any files from this node. A host that
 * joins with a one-time code (call->code) always needs files, such as the cluster secret. */
static bool needs_nothing(const struct sponsor_call *call)
{
	return !call->code && (call->is_running || call->reply.is_enrolled);
}

/* Records an invited member as admitted, so that the leader may add it to the Raft configuration.
 * Its host has the domain keys by now, and has stored its member id. The administrators' approval
 * for sending keys or files to the host covers this step too. If nothing was sent, the approval is
 * obtained here. */
static CK_RV record_admission(struct admission *admission)
{
	struct context *context = admission->context;
	struct request_source source;
	bool is_invited = admission->member->stage == CRATON__MEMBER_STAGE__MEMBER_INVITED;
	const struct export nothing = { .name = admission->member->name, .call = &admission->call };
	CK_RV rv = is_invited && !admission->is_approved
	                   ? admission_approve_export(context, &nothing)
	                   : CKR_OK;
	if (rv != CKR_OK)
		return rv;

	bool is_witness = admission->call.is_witness;
	enum err err = is_invited ? member_admitted(context->node, admission->member->id,
	                                            is_witness, source_describe(context, &source),
	                                            context->deadline)
	                          : ERR_OK;
	if (err == ERR_OK && is_invited) {
		admission->member->stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
		admission->member->is_witness = is_witness;
	}
	return context_fail_err(context, err, "recording that the member holds the domain's keys");
}

static bool describe_request(const struct node *node, const struct sponsor_call *call,
                             Craton__MemberMeetReply *reply)
{
	reply->level = strdup(enrol_request_name_level(&call->request));
	reply->lower_level = admission_copy_lower_level(node, &call->request);
	reply->host_serial = strdup(call->request.serial);
	return reply->level && reply->lower_level && reply->host_serial &&
	       wire_set_bytes(&reply->transport_key, call->request.fingerprint, SHA256_SIZE);
}

static bool describe_credentials(const struct sponsor_call *call, Craton__MemberMeetReply *reply)
{
	struct complaint why = { "" };
	struct buf chain;
	buf_init(&chain, ENROL_TEXT_SIZE_MAX);

	bool is_refused = call->reply.certificate.size &&
	                  sponsor_call_check_certificate(call, &call->reply.certificate, &chain,
	                                                 &why) != ERR_OK;
	reply->certificate_refusal = strdup(is_refused ? why.text : "");
	bool is_copied = reply->certificate_refusal &&
	                 wire_set_bytes(&reply->certificate, chain.data,
	                                is_refused ? 0 : chain.size) &&
	                 wire_set_bytes(&reply->csr, call->reply.csr.data, call->reply.csr.size);

	buf_finish(&chain);
	return is_copied;
}

bool admission_describe_host(const struct sponsor_call *call, Craton__MemberMeetReply *reply)
{
	reply->is_enrolled = call->is_running || call->reply.is_enrolled;
	reply->is_witness = call->is_witness;
	reply->is_post_quantum = !tls_is_classical(call->introduction.stream.ssl);
	bool has_token = admission_describe_token(call->node, &reply->token_label,
	                                          &reply->token_serial, &reply->node_folder);
	reply->token_level = strdup(domain_level_name(domain_level(call->node->domain)));

	return has_token && reply->token_level &&
	       (reply->is_enrolled || describe_request(call->node, call, reply)) &&
	       (!call->code || describe_credentials(call, reply));
}

static CK_RV set_meet_reply(struct admission *admission)
{
	struct context *context = admission->context;
	const struct sponsor_call *call = &admission->call;
	Craton__MemberMeetReply *reply = REPLY_BODY(context->reply, MEMBER_MEET, member_meet);
	if (!reply)
		return CKR_HOST_MEMORY;

	reply->member = admission->member;
	admission->member = NULL;
	return admission_describe_host(call, reply) ? CKR_OK : CKR_HOST_MEMORY;
}

CK_RV answer_member_meet(struct context *context)
{
	const Craton__MemberMeet *body = context->request->member_meet;
	struct admission admission;
	CK_RV rv = begin_admission(&admission, context, body->name, &body->code);
	if (rv == CKR_OK && needs_nothing(&admission.call))
		rv = record_admission(&admission);
	if (rv == CKR_OK)
		rv = set_meet_reply(&admission);
	end_admission(&admission);
	return rv;
}

/* The command repeats this request until the new host answers. So only a success or a refusal is
 * logged. */
void audit_member_meet(struct audit *audit)
{
	if (audit->result == AUDIT_OK || audit->reply->fault == CRATON__FAULT__FAULT_REFUSED)
		log_audit(audit, "contact joining member name=%s",
		          audit->request->member_meet->name);
}

/* Sends the host the domain keys and the files that it lacks. The domain keys are wrapped under the
 * host's public transport key, so that key must be authentic. Without a join code, it must have the
 * fingerprint that the administrator has confirmed. With a code, sponsor_call_open has checked it
 * already. */
static CK_RV admit_host(struct admission *admission)
{
	struct context *context = admission->context;
	struct sponsor_call *call = &admission->call;
	const Craton__MemberAdmit *body = context->request->member_admit;
	const struct sponsor_terms terms = { { body->so_pin.data, body->so_pin.len },
		                             body->accept_level,
		                             context->deadline };
	struct complaint why = { "" };

	if (!call->code && !secret_equal(body->transport_key.data, body->transport_key.len,
	                                 call->request.fingerprint, SHA256_SIZE))
		return context_fail(
			context, CRATON__FAULT__FAULT_NOT_SERVING,
			"%s has another transport key than before: its command was repeated. "
			"Compare the fingerprint again",
			body->name);

	enum err err = sponsor_call_prepare(
		call, &terms, &(struct bytes){ body->certificate.data, body->certificate.len },
		&why);
	if (err != ERR_OK)
		return admission_fail(context, err, &why);

	CK_RV rv = admission_permit_export(
		context,
		&(struct export){ call->member->name,
	                          call->reply.is_enrolled ? NULL : &call->request, call, NULL });
	if (rv != CKR_OK)
		return rv;

	admission->is_approved = true;
	err = sponsor_call_send(call, context->deadline, &why);
	return err == ERR_OK ? CKR_OK : admission_fail(context, err, &why);
}

static CK_RV set_member_reply(struct admission *admission)
{
	Craton__MemberReply *reply = REPLY_BODY(admission->context->reply, MEMBER, member);
	if (!reply)
		return CKR_HOST_MEMORY;
	reply->member = admission->member;
	admission->member = NULL;
	return CKR_OK;
}

CK_RV answer_member_admit(struct context *context)
{
	const Craton__MemberAdmit *body = context->request->member_admit;
	struct admission admission;
	CK_RV rv = begin_admission(&admission, context, body->name, &body->code);
	if (rv == CKR_OK && !needs_nothing(&admission.call))
		rv = admit_host(&admission);
	if (rv == CKR_OK)
		rv = record_admission(&admission);
	if (rv == CKR_OK)
		rv = set_member_reply(&admission);

	end_admission(&admission);
	return rv;
}

void audit_member_admit(struct audit *audit)
{
	const Craton__MemberAdmit *body = audit->request->member_admit;
	char fingerprint[2 * SHA256_SIZE + 1];
	audit_format_hex(fingerprint, sizeof fingerprint, &body->transport_key);
	log_audit(audit, "admit member token name=%s fingerprint=%s accept_level=%s", body->name,
	          fingerprint, body->accept_level);
}
