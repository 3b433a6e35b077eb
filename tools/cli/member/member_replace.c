/* craton member replace, up to the moment when the new member is invited
 * (store/cluster/replacement.h).
 *
 * Each attempt begins with a trial, in which a node says how far the replacement has come. So the
 * command keeps no state of its own, and continues an interrupted run. */
#include "common/base/terminal/advice.h"
#include "common/base/terminal/prompt.h"
#include "common/messages/bytes.h"
#include "common/status/view.h"
#include "tools/admin/member_status.h"
#include "tools/cli/member/former_holder.h"
#include "tools/cli/member/member.h"
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

struct replace_job {
	struct member_task *task;
	const char *name;

	/* The member that had the name when the command began. It belongs to task->list. */
	const Craton__Member *old;

	/* True if the command waits for the votes, and does not end to be repeated. */
	bool waits_for_votes;

	/* These are set once the operator has seen the warnings about each side. */
	bool is_loss_confirmed, is_host_confirmed;

	/* The member that has answered the last trial. */
	const struct client_member *sponsor;

	/* The id of the new member, once a node has reported it. */
	uint64_t new_id;
};

/* ---- the old member */

/* A holder that has failed may only need a repair. After the replacement it cannot return. */
static enum err confirm_loss(struct replace_job *job, struct complaint *complaint)
{
	if (job->is_loss_confirmed || job->old->stage != CRATON__MEMBER_STAGE__MEMBER_ADMITTED)
		return ERR_OK;

	former_holder_print(job->task->admin, job->name);

	enum err err = ERR_OK;
	if (member_removal_check(job->task, job->name) && !job->task->options->yes)
		err = prompt_yes(
			"The keys work again only if the new host offers them. Replace the "
			"member? (yes/no)",
			complaint);

	job->is_loss_confirmed = err == ERR_OK;
	return err;
}

static bool hears_member(const Craton__Status *status, const char *name)
{
	for (size_t i = 0; i < status->n_peers; i++) {
		const Craton__PeerStatus *peer = status->peers[i];
		if (strcmp(peer->name, name) == 0)
			return view_is_heard(peer->connected, peer->heard_ms_ago);
	}
	return false;
}

/* The node that replaces the member may be cut off from it. So this asks the member itself and all
 * others. One other member's claim does not count, or a captured one could block the command. */
static enum err check_silence(const struct replace_job *job, struct complaint *complaint)
{
	struct admin *admin = job->task->admin;
	struct member_status statuses[MEMBERS_MAX] = { 0 };
	bool has_replied = false;
	size_t claims = 0;
	if (job->old->stage != CRATON__MEMBER_STAGE__MEMBER_ADMITTED || job->old->is_revoked)
		return ERR_OK;

	member_status_fetch(admin, statuses);
	for (size_t i = 0; i < admin->config.member_count; i++) {
		const Craton__Status *status = member_status(&statuses[i]);
		if (!status || statuses[i].is_excluded)
			continue;

		has_replied |= strcmp(statuses[i].name, job->name) == 0;
		claims += hears_member(status, job->name);
	}
	member_status_release(statuses, admin->config.member_count);

	if (!has_replied && claims <= 1)
		return ERR_OK;
	return complain(complaint, ERR_REFUSED,
	                "%s still answers, though not to every node" ADVICE_STOP_OLD_MEMBER,
	                job->name, job->name);
}

/* ---- the new host */

static void warn_of_host(const struct replace_job *job, const Craton__MemberReplaceReply *trial)
{
	if (trial->has_old_key)
		fprintf(stderr,
		        "craton: warning: the new host has the TLS key of the old %s, so that key "
		        "is not revoked. If the old disk may be in other hands, join with a new "
		        "key\n",
		        job->name);

	bool had_token = job->old->stage != CRATON__MEMBER_STAGE__MEMBER_INVITED &&
	                 !job->old->is_witness;
	if (had_token && trial->host->is_witness)
		fprintf(stderr, "craton: warning: %s had a token, but the new host is a witness\n",
		        job->name);
}

/* A witness's place may not be meant for the domain keys. */
static enum err confirm_token(const struct replace_job *job, const Craton__MemberMeetReply *host,
                              struct complaint *complaint)
{
	if (!job->old->is_witness || host->is_witness)
		return ERR_OK;

	fprintf(stderr,
	        "craton: warning: %s was a witness, but the new host has a token, which will hold "
	        "the domain keys\n",
	        job->name);
	return job->task->options->yes ? ERR_OK : prompt_yes("Admit it? (yes/no)", complaint);
}

/* Asks all questions of the admission now, while a refusal still leaves the cluster unchanged. */
static enum err confirm_host(struct replace_job *job, const Craton__MemberReplaceReply *trial,
                             struct complaint *complaint)
{
	struct member_task *task = job->task;
	const Craton__MemberMeetReply *host = trial->host;
	enum err err = ERR_OK;

	if (!trial->needs_code && (!host->is_enrolled || task->options->code_file))
		err = member_confirm_fingerprint(task, job->name, &host->transport_key, complaint);
	if (err != ERR_OK || job->is_host_confirmed)
		return err;

	warn_of_host(job, trial);
	err = confirm_token(job, host, complaint);
	if (err == ERR_OK && !trial->needs_code && host->is_enrolled && !task->options->yes)
		err = prompt_yes(
			"The host shows neither a code nor a fingerprint, so it could be a "
			"copy of the old one. Is it yours? (yes/no)",
			complaint);

	const struct lower_level lower = { job->name, host->lower_level, host->token_level };
	if (err == ERR_OK && *lower.level)
		err = accept_level_confirm(task->options->accept_level, &lower, complaint);
	if (err != ERR_OK)
		return err;

	snprintf(task->accepted_level, sizeof task->accepted_level, "%s", lower.level);
	job->is_host_confirmed = true;
	return ERR_OK;
}

/* Reads the PIN that the admission will need, and binds the command to the sponsor. */
static enum err read_sponsor_pin(struct replace_job *job, const struct sponsor_token *token,
                                 struct complaint *complaint)
{
	struct member_task *task = job->task;
	if (task->sponsor_pin)
		return ERR_OK;

	enum err err = sponsor_pin_read(task->admin, task->options, token, &task->sponsor_pin,
	                                complaint);
	if (err != ERR_OK)
		return err;

	task->admin->only = job->sponsor;
	snprintf(task->sponsor.name, sizeof task->sponsor.name, "%s", job->sponsor->name);
	return ERR_OK;
}

/* ---- the requests */

/* Completes `body`, and sends it. */
static enum err send_replacement(const struct replace_job *job, Craton__MemberReplace *body,
                                 Craton__Reply **out, struct complaint *complaint)
{
	const struct member_task *task = job->task;
	body->name = wire_text(job->name);
	body->old_id = job->old->id;
	body->learner = task->options->learner;
	body->address = job->old->address;
	if (task->options->address)
		body->address = wire_text(task->options->address);
	if (task->code)
		body->code = (ProtobufCBinaryData){ task->code->size, task->code->data };

	struct secret *pin = task->sponsor_pin;
	if (pin && !body->is_trial)
		body->so_pin = (ProtobufCBinaryData){ pin->size, pin->data };

	return admin_read(task->admin, REQUEST_FOR(member_replace, body), out, complaint);
}

static enum err commit_replacement(struct replace_job *job, const Craton__MemberReplaceReply *trial,
                                   struct complaint *complaint)
{
	struct admin *admin = job->task->admin;
	struct buf certificate;
	buf_init(&certificate, PKI_CERTIFICATES_SIZE_MAX);

	enum err err = check_silence(job, complaint);
	if (err == ERR_OK)
		err = confirm_host(job, trial, complaint);
	if (err == ERR_OK && trial->needs_code)
		err = member_code_certify(job->task, job->name, trial->host, &certificate,
		                          complaint);

	struct sponsor_token token = sponsor_token_describe(job->sponsor->name, job->name,
	                                                    trial->host);
	if (err == ERR_OK && (trial->needs_code || !trial->host->is_enrolled))
		err = read_sponsor_pin(job, &token, complaint);

	Craton__MemberReplace body = CRATON__MEMBER_REPLACE__INIT;
	body.tls_key = trial->tls_key;
	body.transport_key = trial->host->transport_key;
	body.certificate = (ProtobufCBinaryData){ certificate.size, certificate.data };
	if (err == ERR_OK)
		err = send_replacement(job, &body, NULL, complaint);
	buf_finish(&certificate);

	if (err == ERR_REFUSED && job->task->sponsor_pin)
		sponsor_pin_explain(admin, &token, job->task->sponsor_pin, complaint);
	if (err == ERR_REFUSED && admin->codes.waiting_act && job->waits_for_votes)
		return act_await(admin, admin->codes.waiting_act, "nothing was changed",
		                 member_task_get_deadline(job->task), complaint);
	return err;
}

static void announce_successor(struct replace_job *job, const Craton__MemberReplaceReply *trial)
{
	FILE *out = job->task->options->json ? stderr : stdout;
	job->new_id = trial->new_id;

	fprintf(out, "%s has id %" PRIu64 "%s. The old member, id %" PRIu64 ", is removed.\n",
	        job->name, trial->new_id, trial->new_id == job->old->id ? " already" : "",
	        trial->old_id);
	fflush(out);

	bool had_token = job->old->stage == CRATON__MEMBER_STAGE__MEMBER_ADMITTED &&
	                 !job->old->is_witness;
	if (had_token && job->old->id == trial->old_id)
		fprintf(stderr,
		        "craton: the old token of %s keeps the domain keys. If it still exists and "
		        "is not used again, see \"Clearing a token\" in tokens.md\n",
		        job->name);
}

static enum err follow_trial(struct replace_job *job, const Craton__MemberReplaceReply *trial,
                             struct complaint *complaint)
{
	if (trial->new_id) {
		announce_successor(job, trial);
		return ERR_OK;
	}

	if (trial->host)
		return commit_replacement(job, trial, complaint);

	if (job->task->code || job->task->options->fingerprint)
		return complain(complaint, ERR_REFUSED,
		                "the new host of %s waits with a code; repeat the command without "
		                "--fingerprint",
		                job->name);

	/* A code from the terminal or from a pipe cannot be read a second time. */
	job->waits_for_votes = true;
	return member_code_read(job->task, job->name, complaint);
}

/* The question about the old member's keys does not wait until the new host answers. */
static enum err run_trial(struct replace_job *job, Craton__Reply **out, struct complaint *complaint)
{
	Craton__MemberReplace body = CRATON__MEMBER_REPLACE__INIT;
	body.is_trial = true;

	enum err err = send_replacement(job, &body, out, complaint);
	job->sponsor = &job->task->admin->config.members[job->task->admin->member];

	bool is_pending = err == ERR_OK ? !(*out)->member_replace->new_id : retry_is_transient(err);
	if (!is_pending)
		return err;

	enum err refusal = confirm_loss(job, complaint);
	return refusal == ERR_OK ? err : refusal;
}

static struct retry_result attempt_step(void *data, size_t unused, struct complaint *complaint)
{
	struct replace_job *job = data;
	Craton__Reply *reply = NULL;
	(void)unused;

	struct admin *admin = job->task->admin;
	if (!job->task->options->through && !job->task->sponsor_pin) {
		admin->only = nullptr;
		admin->only = sponsor_choose(admin, job->task->options, job->name);
	}

	enum err err = run_trial(job, &reply, complaint);
	if (err == ERR_OK)
		err = follow_trial(job, reply->member_replace, complaint);
	reply_free(reply);

	if (retry_is_transient(err))
		member_task_show(job->task, job->name, complaint->text);
	return (struct retry_result){ err, !retry_is_transient(err) };
}

enum err member_replace(struct member_task *task, const Craton__Member *old, uint64_t *id,
                        struct complaint *complaint)
{
	struct replace_job job = {
		.task = task, .name = old->name, .old = old, .waits_for_votes = isatty(STDIN_FILENO)
	};
	const char *through = task->options->through;
	if (through && !(task->admin->only = admin_member(task->admin, through, complaint)))
		return ERR_NOT_FOUND;

	task->is_replacing = true;
	enum err err = ERR_OK;
	while (err == ERR_OK && !job.new_id)
		err = retry_run(
			&(struct retry){ .count = 1, .deadline = member_task_get_deadline(task) },
			attempt_step, &job, complaint);

	task->is_replacing = false;
	task->admin->only = NULL;
	*id = job.new_id;
	return err;
}
