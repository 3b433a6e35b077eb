#include "backend/survey/disclosure_trial.h"
#include "backend/domain/ceremony.h"
#include "backend/worker/worker.h"
#include "common/base/revealing.h"
#include "common/base/terminal/prompt.h"
#include <stdio.h>
#include <string.h>

static struct disclosure test_token(struct ceremony *ceremony)
{
	struct complaint unheeded;
	struct domain_keys keys;
	const struct disclosure_test test = { &ceremony->module, ceremony->session, &keys, 0 };
	if (ceremony_find_keys(ceremony, &keys, &unheeded) == ERR_OK &&
	    domain_keys_check(test.module, test.session, &keys, false, &unheeded) == ERR_OK)
		return disclosure_test_run(&test);

	keys = (struct domain_keys){ .level = DOMAIN_USER, .number = 1, .is_trial = true };
	if (ceremony_make_keys(ceremony, &keys, &unheeded) != ERR_OK)
		return (struct disclosure){ .flags = DISCLOSURE_UNTESTED };

	struct disclosure result = disclosure_test_run(&test);
	domain_keys_destroy(test.module, test.session, &keys);
	return result;
}

enum err disclosure_trial_run(const struct token_config *config, struct disclosure *out,
                              struct complaint *complaint)
{
	struct ceremony ceremony;
	struct complaint why = { "" };
	*out = (struct disclosure){ .flags = DISCLOSURE_UNTESTED };

	enum err err = ceremony_begin_as_user(config, nullptr, &ceremony, &why);
	if (err == ERR_OK)
		*out = test_token(&ceremony);

	bool is_pin_refused = err == ERR_CONFIG && ceremony.is_pin_refused;
	ceremony_end(&ceremony);
	return is_pin_refused ? complain(complaint, ERR_CONFIG, "%s", why.text) : ERR_OK;
}

/* ---- In a worker */

/* The worker sends this structure back as it is, because both sides are the same program. */
struct disclosure_trial_job {
	const struct token_config *config;
	struct disclosure result;
	enum err err;
	struct complaint complaint;
};

static void run_in_worker(void *context)
{
	struct disclosure_trial_job *job = context;
	job->err = disclosure_trial_run(job->config, &job->result, &job->complaint);
	worker_send(TOKEN_WORK_SHORT, job, sizeof *job);
}

static void receive_result(void *context, struct cursor message)
{
	if (message.size == sizeof(struct disclosure_trial_job))
		memcpy(context, message.data, message.size);
}

enum err disclosure_trial_run_apart(const struct token_config *config, int64_t limit_ms,
                                    struct disclosure *out, struct complaint *complaint)
{
	struct disclosure_trial_job job = { .config = config, .result.flags = DISCLOSURE_UNTESTED };
	const struct worker_job worker = { .run = run_in_worker,
		                           .limits_ms = { limit_ms, limit_ms },
		                           .receive = receive_result,
		                           .context = &job };
	struct worker_end end;

	enum err err = worker_run(&worker, &end, complaint);
	*out = job.result;
	return job.err == ERR_OK ? err : complain(complaint, job.err, "%s", job.complaint.text);
}

/* ---- The operator */

void disclosure_trial_report(const struct disclosure *found)
{
	fprintf(stderr,
	        "cratond: the token reveals keys: %s. %s Otherwise it gets the domain keys only "
	        "with consent to the protection level " REVEALING_NAME ".\n",
	        disclosure_describe(found).text, disclosure_advise(found));
}

enum err disclosure_trial_confirm(const char *name, const char *accepted,
                                  struct complaint *complaint)
{
	const struct lower_level lower = { .applicant = name,
		                           .level = REVEALING_NAME,
		                           .giver = "" };
	return accept_level_confirm(accepted, &lower, complaint);
}
