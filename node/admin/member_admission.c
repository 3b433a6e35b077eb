/* craton member add | admit: the node that is asked calls the host of a member, where `cratond join` or `cratond domain enroll` waits, and gives its
 * token the domain's keys. */
#include "base/digest.h"
#include "node/admin/admission.h"
#include "node/admin/enrolment_call.h"
#include "node/reconcile/member.h"
#include "node/request/context.h"
#include <stdlib.h>
#include <string.h>

#define CONNECT_MS 3000
#define REPLY_MS 10000

/* One call, from the member's record to the host's reply. */
struct visit {
	struct context *context;
	Craton__Member *member;
	struct introduction introduction;
	bool is_open;                      /* and so is the reply */
	bool is_running;                   /* its node runs: nothing is to be said */
	struct enrolment_reply reply;
	struct buf transport_key;
	enum domain_level level;           /* at which the host asks for the keys */
	uint8_t key_digest[SHA256_SIZE];
};

/* What may pass by itself is asked for again. */
static CK_RV fail(struct context *context, enum err err, const struct complaint *why)
{
	bool may_pass = err == ERR_CLOSED || err == ERR_TIMEOUT || err == ERR_BUSY;
	return context_fail(context, may_pass ? CRATON__FAULT__FAULT_NOT_SERVING : CRATON__FAULT__FAULT_REFUSED, "%s", *why->text ? why->text : err_name(err));
}

static CK_RV find_member(struct context *context, const char *name, Craton__Member **out)
{
	struct membership_state state;
	enum err err = membership_look(context->node, &state);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the members' records");
	const Craton__MemberRecord *record = members_find_name(&state.records, name);
	*out = record ? member_describe(context->node, &state, record->member->id) : NULL;
	membership_state_release(&state);
	if (!record)
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED, "the cluster has no member %.64s: craton member add %.64s "
		                    "--address HOST:PORT", name, name);
	return CKR_OK;
}

/* The host's certificate is the member's, and has signed the key. */
static enum err read_request(struct visit *visit, struct complaint *why)
{
	struct voucher *voucher = NULL;
	struct identity who;
	struct enrolment_asker asker = { .level = DOMAIN_TRUSTED };
	enum err err = voucher_open(visit->context->node->config, &voucher, why);
	if (err == ERR_OK)
		err = enrolment_unsigned_read(visit->reply.request.data, visit->reply.request.size, &asker, &visit->transport_key, why);
	visit->level = asker.level;
	buf_reset(&visit->transport_key);
	if (err == ERR_OK || err == ERR_NOT_FOUND)
		err = enrolment_request_read(voucher, visit->reply.request.data, visit->reply.request.size, &who, &visit->transport_key, why);
	if (err == ERR_OK && strcmp(who.name, visit->member->name) != 0)
		err = complain(why, ERR_REFUSED, "the transport key is signed by %s, not by %s", who.name, visit->member->name);
	voucher_close(voucher);
	sha256(&(struct bytes){ visit->transport_key.data, visit->transport_key.size }, 1, visit->key_digest);
	return err;
}

static enum err talk(struct visit *visit, struct complaint *why)
{
	const struct node *node = visit->context->node;
	struct enrolment_call call = { .id = visit->member->id, .is_member = visit->member->stage == CRATON__MEMBER_STAGE__MEMBER_ADMITTED };
	memcpy(call.domain, domain_id(node->domain), DOMAIN_ID_SIZE);
	enum err err = enrolment_call_send(&visit->introduction, &call);
	if (err == ERR_OK)
		err = enrolment_reply_receive(&visit->introduction, deadline_in(REPLY_MS), &visit->reply);
	if (err != ERR_OK)
		return complain(why, err, "%s closed the connection (%s); see the output of cratond on that host", visit->member->name, err_name(err));
	if (*visit->reply.complaint.text)
		return complain(why, ERR_REFUSED, "%s", visit->reply.complaint.text);
	return visit->reply.is_enrolled ? ERR_OK : read_request(visit, why);
}

static enum err open_visit(struct visit *visit, struct complaint *why)
{
	const struct node *node = visit->context->node;
	const struct introducer introducer = {
		.self = (uint64_t)node->config->id, .tls = node->tls, .secret = node->cluster_secret, .age_ms_max = node->config->message_age_ms_max,
	};
	struct address address;
	enum err err = address_parse(&address, visit->member->address, why);
	if (err == ERR_OK)
		err = introduction_open(&introducer, &address, visit->member->id, visit->member->name, deadline_in(CONNECT_MS), &visit->introduction, why);
	if (err != ERR_OK)
		return err;
	visit->is_open = true;
	visit->is_running = visit->introduction.side == INTRODUCTION_RUNS;
	return visit->is_running ? ERR_OK : talk(visit, why);
}

/* A member whose node runs was introduced before; one that belongs already may have a new token all the same, which its node can't be given. */
static CK_RV judge_running(struct visit *visit)
{
	if (!visit->is_running || visit->member->stage == CRATON__MEMBER_STAGE__MEMBER_INVITED)
		return CKR_OK;
	return context_fail(visit->context, CRATON__FAULT__FAULT_REFUSED, "%s runs, and a running node takes no keys. If its token was replaced: "
	                    "stop it, initialise the token, and run there: cratond -c FILE domain enroll", visit->member->name);
}

static CK_RV visit_begin(struct visit *visit, struct context *context, const char *name)
{
	struct complaint why = { "" };
	*visit = (struct visit){ .context = context };
	buf_init(&visit->transport_key, ENROLMENT_TEXT_MAX);
	CK_RV rv = find_member(context, name, &visit->member);
	if (!visit->member)
		return rv == CKR_OK ? CKR_HOST_MEMORY : rv;
	enum err err = open_visit(visit, &why);
	return err == ERR_OK ? judge_running(visit) : fail(context, err, &why);
}

static void visit_end(struct visit *visit)
{
	if (visit->is_open)
		introduction_end(&visit->introduction);
	enrolment_reply_finish(&visit->reply);
	buf_finish(&visit->transport_key);
	if (visit->member)
		craton__member__free_unpacked(visit->member, NULL);
}

/* Its token holds the keys, and it has kept its id: the leader may add it. */
static CK_RV note_admission(struct visit *visit)
{
	struct context *context = visit->context;
	bool is_invited = visit->member->stage == CRATON__MEMBER_STAGE__MEMBER_INVITED;
	enum err err = is_invited ? member_admitted(context->node, visit->member->id, context->deadline) : ERR_OK;
	if (err == ERR_OK)
		visit->member->stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	return context_fail_err(context, err, "recording that the member holds the domain's keys");
}

static CK_RV reply_met(struct visit *visit)
{
	struct context *context = visit->context;
	Craton__MemberMeetReply *reply = malloc(sizeof *reply);
	if (!reply)
		return CKR_HOST_MEMORY;
	craton__member_meet_reply__init(reply);
	context->reply->body_case = CRATON__REPLY__BODY_MEMBER_MEET;
	context->reply->member_meet = reply;
	reply->is_enrolled = visit->is_running || visit->reply.is_enrolled;
	reply->member = visit->member;
	visit->member = NULL;
	reply->token_label = admission_token_label(context->node);
	if (!reply->token_label)
		return CKR_HOST_MEMORY;
	if (reply->is_enrolled)
		return CKR_OK;
	enum domain_level own = domain_level(context->node->domain);
	reply->token_level = strdup(domain_level_name(own));
	reply->lower_level = strdup(visit->level < own ? domain_level_name(visit->level) : "");
	if (!reply->token_level || !reply->lower_level)
		return CKR_HOST_MEMORY;
	reply->transport_key.data = malloc(SHA256_SIZE);
	if (!reply->transport_key.data)
		return CKR_HOST_MEMORY;
	memcpy(reply->transport_key.data, visit->key_digest, SHA256_SIZE);
	reply->transport_key.len = SHA256_SIZE;
	return CKR_OK;
}

CK_RV answer_member_meet(struct context *context)
{
	struct visit visit;
	CK_RV rv = visit_begin(&visit, context, context->request->member_meet->name);
	if (rv == CKR_OK && (visit.is_running || visit.reply.is_enrolled))
		rv = note_admission(&visit);
	if (rv == CKR_OK)
		rv = reply_met(&visit);
	visit_end(&visit);
	return rv;
}

/* The host says when its token holds the keys. */
static enum err give_keys(struct visit *visit, const struct buf *answer, struct complaint *why)
{
	struct enrolment_reply reply;
	enum err err = introduction_send(&visit->introduction, answer->data, answer->size);
	if (err == ERR_OK)
		err = enrolment_reply_receive(&visit->introduction, visit->context->deadline, &reply);
	if (err != ERR_OK)
		return complain(why, err, "%s closed the connection while it imported the keys (%s); see the output of cratond on that host",
		                visit->member->name, err_name(err));
	if (!reply.is_enrolled)
		err = complain(why, ERR_REFUSED, "%s", reply.complaint.text);
	enrolment_reply_finish(&reply);
	return err;
}

static CK_RV admit(struct visit *visit)
{
	struct context *context = visit->context;
	const Craton__MemberAdmit *body = context->request->member_admit;
	const struct admission_terms terms = { .pin = { body->so_pin.data, body->so_pin.len }, .accept_level = body->accept_level };
	struct complaint why = { "" };
	struct buf answer;
	if (body->transport_key.len != SHA256_SIZE || !secret_equal(body->transport_key.data, SHA256_SIZE, visit->key_digest, SHA256_SIZE))
		return context_fail(context, CRATON__FAULT__FAULT_NOT_SERVING, "%s has another transport key than before: its command was repeated. "
		                    "Compare the fingerprint again", visit->member->name);
	buf_init(&answer, ENROLMENT_TEXT_MAX);
	enum err err = admission_run(context->node, &terms, &visit->reply.request, context->deadline, &answer, &why);
	if (err == ERR_OK)
		err = give_keys(visit, &answer, &why);
	buf_finish(&answer);
	return err == ERR_OK ? CKR_OK : fail(context, err, &why);
}

static CK_RV reply_member(struct visit *visit)
{
	Craton__MemberReply *reply = malloc(sizeof *reply);
	if (!reply)
		return CKR_HOST_MEMORY;
	craton__member_reply__init(reply);
	reply->member = visit->member;
	visit->member = NULL;
	visit->context->reply->body_case = CRATON__REPLY__BODY_MEMBER;
	visit->context->reply->member = reply;
	return CKR_OK;
}

CK_RV answer_member_admit(struct context *context)
{
	struct visit visit;
	CK_RV rv = visit_begin(&visit, context, context->request->member_admit->name);
	if (rv == CKR_OK && !visit.is_running && !visit.reply.is_enrolled)
		rv = admit(&visit);
	if (rv == CKR_OK)
		rv = note_admission(&visit);
	if (rv == CKR_OK)
		rv = reply_member(&visit);
	visit_end(&visit);
	return rv;
}
