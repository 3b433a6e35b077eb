#include "backend/survey/survey_worker.h"
#include "backend/survey/sample.h"
#include "backend/survey/survey_private.h"
#include "backend/worker/worker.h"
#include "common/base/crypto/digest.h"
#include "common/base/log/log.h"
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sysexits.h>

#define WORKER_VERB "probe" /* the worker's only argument */

/* The first byte of a worker's message gives its kind. Both processes run the same program, so
 * structures are sent as raw bytes. */
enum survey_message_kind { MESSAGE_STEP = 1, MESSAGE_FINDINGS, MESSAGE_FAILURE, MESSAGE_PART };

struct survey_failure {
	enum err err;
	struct complaint why;
};

static bool read_struct(struct cursor *cursor, void *out, size_t size)
{
	const uint8_t *data = cursor_bytes(cursor, size);
	if (data)
		memcpy(out, data, size);
	return data;
}

/* ---- in the worker */

static bool send_struct(enum token_work work, enum survey_message_kind kind, const void *data,
                        size_t size)
{
	/* A struct survey_failure is the largest structure that is sent. */
	uint8_t message[1 + sizeof(struct survey_failure)] = { (uint8_t)kind };
	memcpy(message + 1, data, size);
	return worker_try_send(work, message, 1 + size);
}

void survey_begin_part(struct survey *survey, uint32_t key)
{
	survey->part.number++;
	survey->part.key = key;
	survey->is_abandoned = survey->is_abandoned ||
	                       !send_struct(TOKEN_WORK_LONG, MESSAGE_PART, &survey->part,
	                                    sizeof survey->part);
}

bool survey_begin_step(struct survey *survey, const struct survey_step *step, enum token_work work)
{
	if (capabilities_exclude(survey->out, step))
		return false;
	if (survey->is_self_test)
		return true;

	survey->is_abandoned = survey->is_abandoned ||
	                       !send_struct(work, MESSAGE_STEP, step, sizeof *step);
	return !survey->is_abandoned;
}

void survey_save(struct survey *survey)
{
	struct buf message;
	buf_init(&message, WORKER_MESSAGE_SIZE_MAX);
	buf_add_u8(&message, MESSAGE_FINDINGS);
	capabilities_write(survey->out, &message);

	survey->is_abandoned = survey->is_abandoned ||
	                       !worker_try_send(TOKEN_WORK_LONG, message.data, message.size);
	buf_finish(&message);
}

static enum err serve_request(struct cursor request, struct complaint *why)
{
	struct token_config token;
	struct survey_settings settings;
	struct capabilities found;

	log_to_stderr((enum log_level)cursor_u8(&request));
	log_drop_when_stuck();
	enum err err = cursor_u8(&request) == CRYPTO_POLICY_HOST ? digest_follow_host(why) : ERR_OK;
	if (err != ERR_OK)
		return err;

	struct secret *pin = worker_read_token(&request, &token);
	read_struct(&request, &settings, sizeof settings);
	err = capabilities_read(&request, &found);
	if (err == ERR_OK)
		err = survey_open_and_run(&token, true, &settings, &found, why);

	capabilities_finish(&found);
	secret_destroy(pin);
	return err;
}

bool survey_is_worker(int argc, char *const argv[])
{
	return argc == 2 && strcmp(argv[1], WORKER_VERB) == 0;
}

int survey_worker_main(void)
{
	struct survey_failure failure = { .why = { "" } };
	struct buf request;
	prctl(PR_SET_NAME, "cratond-probe");
	worker_outlive_supervisor();

	buf_init(&request, WORKER_MESSAGE_SIZE_MAX);
	failure.err = worker_attach(&request);
	if (failure.err == ERR_OK)
		failure.err = serve_request(cursor_over(request.data, request.size), &failure.why);
	buf_finish(&request);

	if (failure.err != ERR_OK)
		send_struct(TOKEN_WORK_LONG, MESSAGE_FAILURE, &failure, sizeof failure);
	return failure.err == ERR_OK ? EX_OK : EX_UNAVAILABLE;
}

/* ---- in any supervisor */

void survey_progress_update(struct survey_progress *progress, struct cursor message)
{
	struct capabilities found;
	uint8_t kind = cursor_u8(&message);
	progress->is_in_step = kind == MESSAGE_STEP &&
	                       read_struct(&message, &progress->step, sizeof progress->step);
	if (kind == MESSAGE_PART)
		read_struct(&message, &progress->part, sizeof progress->part);

	if (kind != MESSAGE_FINDINGS || capabilities_read(&message, &found) != ERR_OK)
		return;

	capabilities_finish(&progress->found);
	progress->found = found;
}

struct survey_text survey_describe_part(const struct survey_part *part)
{
	struct survey_text out = { "the survey begins, which takes minutes on some tokens" };
	bool has_key = part->key != NO_TRIAL_KEY;
	if (part->number)
		snprintf(out.text, sizeof out.text, "the survey is at part %u of %u (%s %s)",
		         part->number, part->count,
		         has_key ? sample_kind_name(part->key) : "domain",
		         has_key ? "keys" : "parameters");
	return out;
}

bool survey_progress_exclude(struct survey_progress *progress)
{
	struct capabilities *found = &progress->found;
	bool is_excluded = progress->is_in_step && found->exclusion_count < EXCLUSIONS_MAX;
	if (is_excluded)
		found->exclusions[found->exclusion_count++] = progress->step;
	progress->is_in_step = false;
	return is_excluded;
}

/* ---- in a node */

struct survey_supervisor {
	const struct survey_job *job;
	struct survey_progress progress;
	struct survey_failure failure; /* the failure that the worker has reported, if any */
};

struct step_names {
	char mechanism[48];
	const char *key;
};

static struct step_names name_step(const struct survey_step *step)
{
	struct step_names names = { .key = step->key == NO_TRIAL_KEY
		                                   ? "none"
		                                   : sample_kind_name(step->key) };
	if (mechanism_name(step->mechanism))
		snprintf(names.mechanism, sizeof names.mechanism, "%s",
		         mechanism_name(step->mechanism));
	else
		snprintf(names.mechanism, sizeof names.mechanism, "0x%lx", step->mechanism);
	return names;
}

static void write_request(void *context, struct buf *out)
{
	const struct survey_supervisor *supervisor = context;
	buf_add_u8(out, (uint8_t)log_level());
	buf_add_u8(out, digest_host_policy() ? CRYPTO_POLICY_HOST : CRYPTO_POLICY_OWN);
	worker_write_token(supervisor->job->token, out);
	buf_add(out, supervisor->job->settings, sizeof *supervisor->job->settings);
	capabilities_write(&supervisor->progress.found, out);
}

static void receive_message(void *context, struct cursor message)
{
	struct survey_supervisor *supervisor = context;
	survey_progress_update(&supervisor->progress, message);
	if (supervisor->progress.is_in_step)
		supervisor->job->tell(supervisor->job->context, &supervisor->progress);
	else if (cursor_u8(&message) == MESSAGE_FAILURE)
		read_struct(&message, &supervisor->failure, sizeof supervisor->failure);
}

static bool is_wanted(void *context)
{
	const struct survey_job *job = ((const struct survey_supervisor *)context)->job;
	return job->is_wanted(job->context);
}

/* Called when a worker has ended. If the module has crashed or hung in a step, this excludes that
 * step and returns true, so that a new worker continues the survey. */
static bool resume_survey(void *context, const struct worker_end *end)
{
	struct survey_progress *progress = &((struct survey_supervisor *)context)->progress;
	if (end->outcome == WORKER_CANCELLED || end->outcome == WORKER_KILLED ||
	    !survey_progress_exclude(progress))
		return false;

	struct step_names names = name_step(&progress->step);
	if (end->outcome == WORKER_HUNG)
		log_error("backend",
		          "token module hung in probe mechanism=%s uses=0x%lx key=\"%s\" do=\"if "
		          "it is only slow, raise answer_limit and "
		          "generate_limit in [token]\"",
		          names.mechanism, progress->step.uses, names.key);
	else
		log_error("backend",
		          "token module crashed in probe mechanism=%s uses=0x%lx key=\"%s\" "
		          "ended_by=\"%s\"",
		          names.mechanism, progress->step.uses, names.key, end->text);
	return true;
}

static enum err explain_failure(const struct survey_supervisor *supervisor,
                                const struct worker_end *end, struct complaint *why)
{
	const struct survey_failure *failure = &supervisor->failure;
	if (end->outcome == WORKER_CANCELLED)
		return ERR_CLOSED;
	if (failure->err != ERR_OK)
		return complain(why, failure->err, "%.*s", (int)sizeof failure->why.text,
		                *failure->why.text ? failure->why.text : err_name(failure->err));

	if (supervisor->progress.found.exclusion_count == EXCLUSIONS_MAX)
		return complain(why, ERR_TOKEN,
		                "its module crashed or hung %d times during the probe; the log "
		                "names the mechanisms",
		                EXCLUSIONS_MAX);
	if (end->outcome == WORKER_HUNG)
		return complain(why, ERR_TOKEN,
		                "its module hangs when a second process opens the token");
	return complain(why, ERR_TOKEN, "the process that probes the token ended with %s",
	                end->text);
}

enum err survey_run(const struct survey_job *job, struct capabilities *found, struct complaint *why)
{
	char *arguments[] = { "cratond", WORKER_VERB, NULL };
	struct survey_supervisor supervisor = { .job = job, .progress.found = *found };
	struct worker_job worker = {
		.arguments = arguments,
		.write_request = write_request,
		.receive = receive_message,
		.is_wanted = is_wanted,
		.resume = resume_survey,
		.context = &supervisor,
	};
	struct worker_end end;
	memcpy(worker.limits_ms, job->settings->limits_ms, sizeof worker.limits_ms);

	enum err err = worker_run(&worker, &end, why);
	*found = supervisor.progress.found;

	return err != ERR_OK || found->keys_tried == TRIED_ALL
	               ? err
	               : explain_failure(&supervisor, &end, why);
}
