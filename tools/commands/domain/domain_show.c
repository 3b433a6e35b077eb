/* `cratond domain show`. `create`, `adopt` and `renew` print the same report when they finish. */
#include "backend/domain/domain_list.h"
#include "backend/worker/worker.h"
#include "common/base/revealing.h"
#include "common/base/text/format.h"
#include "common/base/text/shell_word.h"
#include "tools/commands/backup_check.h"
#include "tools/commands/domain/domain_private.h"
#include <string.h>

#define LESS_THAN_TRUSTED "less than level trusted: "

static void show_fact(const char *title, const char *field, const char *text)
{
	printf("%-8s%s\n", title, text);
	json_put_text(json_result(), field, text);
}

/* The lines `safety`, `risk` and `remedy`. An empty text is not shown. */
struct safety_report {
	struct path safety, remedy;
	const char *risk;
};

static void add_clause(struct path *to, const char *opening, const char *clause)
{
	*to = path_format("%s%s%s", to->text, *to->text ? "; " : opening, clause);
}

static enum err report_exposure(struct domain_invocation *task, struct domain *domain,
                                struct safety_report *report)
{
	enum err err = domain_search_exposure(domain, &task->complaint);
	struct exposure exposure = domain_exposure(domain);
	if (err != ERR_OK || !exposure_describe(&exposure))
		return err;

	add_clause(&report->safety, LESS_THAN_TRUSTED, exposure_describe(&exposure));
	report->risk = EXPOSURE_RISK;
	if (*exposure.by_pair.text)
		report->remedy = path_format("cratond -c %s domain renew",
		                             shell_word_quote(task->config->file).text);
	else
		report->remedy = path_format("see \"Exposed keys\" in protection.md");
	return ERR_OK;
}

/* The risk of an exposure includes that of a disclosure. */
static void report_disclosure(const struct disclosure *disclosure, struct safety_report *report)
{
	if (!disclosure->flags)
		return;

	bool is_found = disclosure_is_found(disclosure);
	add_clause(&report->safety, is_found ? LESS_THAN_TRUSTED : "unknown: ",
	           disclosure_describe(disclosure).text);
	add_clause(&report->remedy, "", disclosure_advise(disclosure));
	if (is_found && !*report->risk)
		report->risk = DISCLOSURE_RISK;
}

static enum err show_safety(struct domain_invocation *task, struct domain *domain, const char *lack,
                            const struct disclosure *disclosure)
{
	struct safety_report report = { .risk = "" };
	if (lack && *lack)
		add_clause(&report.safety, LESS_THAN_TRUSTED, lack);
	enum err err = report_exposure(task, domain, &report);
	if (err != ERR_OK)
		return err;
	report_disclosure(disclosure, &report);

	if (*report.safety.text)
		show_fact("safety:", "safety", report.safety.text);
	else if (lack || domain_level(domain) == DOMAIN_TRUSTED)
		show_fact("safety:", "safety", "as level trusted");

	if (*report.risk)
		show_fact("risk:", "risk", report.risk);
	if (*report.remedy.text)
		show_fact("remedy:", "remedy", report.remedy.text);
	return ERR_OK;
}

static const char *name_level(enum domain_level level, const struct disclosure *disclosure)
{
	if (level == DOMAIN_TRUSTED && disclosure_is_found(disclosure))
		return REVEALING_NAME;
	return domain_level_name(level);
}

static void show_entry(const struct domain_entry *entry, const struct domain *shown,
                       const struct disclosure *disclosure)
{
	const char *level = name_level(entry->level, disclosure);
	struct path id = path_format("%s", hex_format(entry->id, DOMAIN_ID_SIZE).text);
	json_t *row = json_append(json_result_list("domains"), json_object());
	json_put(row, "domain", entry->has_id ? json_from_text(id.text) : json_null());
	json_put_unsigned(row, "number", entry->number);
	json_put_text(row, "protection_level", level);
	json_put_bool(row, "complete", entry->is_complete);
	if (entry->number == domain_number(shown))
		return;

	printf("also:   %s (%s, level %s, labelled \"%s\"%s)\n", entry->has_id ? id.text : "no id",
	       entry->number < domain_number(shown) ? "earlier" : "later", level,
	       domain_key_labels(entry->level, entry->number).text,
	       entry->is_complete ? "" : ", incomplete");
}

static enum err show_all_domains(struct domain_invocation *task, struct domain *shown,
                                 const struct disclosure *disclosure)
{
	struct domain_list list;
	enum err err = domain_list_read(domain_token(shown), &list, &task->complaint);
	for (size_t i = 0; err == ERR_OK && i < list.count; i++)
		show_entry(&list.entries[i], shown, disclosure);

	if (err == ERR_OK && list.count > 1)
		show_fact("note:", "note",
		          "a holder of the user PIN can wrap the keys of one domain for another; "
		          "see \"Retiring the old keys\" in domain.md");
	return err;
}

static enum err open_shown_domain(struct domain_invocation *task, struct token *token,
                                  struct domain **out)
{
	if (task->options->backup)
		return backup_open_domain(token, task->backup, out, &task->complaint);
	return domain_open_preferred(token, task->token.preferred_domain, out, &task->complaint);
}

/* The worker sends this structure as it is, because both sides are the same program. */
struct disclosure_job {
	struct domain_invocation *task;
	struct disclosure result;

	/* The outcome of opening the token. */
	enum err err;
	struct complaint complaint;
};

static void run_disclosure_job(void *context)
{
	struct disclosure_job *job = context;
	struct token *token;
	struct domain *domain;

	job->err = token_open(&job->task->token, &token, &job->complaint);
	if (job->err == ERR_OK) {
		if (open_shown_domain(job->task, token, &domain) == ERR_OK) {
			job->result = domain_test_disclosure(domain, 0);
			domain_close(domain);
		}
		token_close(token);
	}
	worker_send(TOKEN_WORK_SHORT, job, sizeof *job);
}

static void receive_disclosure_job(void *context, struct cursor message)
{
	if (message.size == sizeof(struct disclosure_job))
		memcpy(context, message.data, message.size);
}

/* The test calls mechanisms that may crash the module, so a worker runs it. If the worker cannot
 * open the token, the command fails without sending the PIN again. */
static enum err test_disclosure(struct domain_invocation *task, struct disclosure *out)
{
	struct disclosure_job job = { .task = task, .result.flags = DISCLOSURE_UNTESTED };
	int64_t limit_ms = task->config->generate_limit_ms;
	const struct worker_job worker = {
		.run = run_disclosure_job,
		.limits_ms = { limit_ms, limit_ms },
		.receive = receive_disclosure_job,
		.context = &job,
	};
	struct worker_end end;

	enum err err = worker_run(&worker, &end, &task->complaint);
	*out = job.result;
	if (job.err == ERR_OK)
		return err;

	task->complaint = job.complaint;
	return job.err;
}

static enum err verify_backup(struct domain_invocation *task, struct domain *domain)
{
	uint8_t hash[SHA256_SIZE];
	enum err err = backup_verify(domain, task->backup, task->options->backup, hash,
	                             &task->complaint);
	if (err == ERR_OK)
		backup_warn_of_later_domain(domain);
	if (err != ERR_CONFIG || !task->config->is_spare)
		return err;

	return complain(&task->complaint, err,
	                "%s. If that is the cluster's latest backup, run `craton spare create %s "
	                "--dir DIR --new-domain`",
	                task->complaint.text, task->config->name);
}

enum err domain_show(struct domain_invocation *task, const char *lack)
{
	struct token *token = NULL;
	struct domain *domain = NULL;
	struct disclosure disclosure;

	enum err err = test_disclosure(task, &disclosure);
	if (err == ERR_OK)
		err = token_open(&task->token, &token, &task->complaint);
	if (err != ERR_OK)
		return err;

	CK_TOKEN_INFO info = token_info(token);
	err = open_shown_domain(task, token, &domain);
	if (err == ERR_OK) {
		show_fact("domain:", "domain", hex_format(domain_id(domain), DOMAIN_ID_SIZE).text);
		show_fact("token:", "label", TOKEN_TEXT(info.label));
		show_fact("serial:", "serial", TOKEN_TEXT(info.serialNumber));
		show_fact("level:", "protection_level",
		          name_level(domain_level(domain), &disclosure));
		err = show_safety(task, domain, lack, &disclosure);
		if (err == ERR_OK)
			err = show_all_domains(task, domain, &disclosure);
		if (err == ERR_OK && task->options->backup)
			err = verify_backup(task, domain);
		domain_close(domain);
	}
	token_close(token);
	return err == ERR_OK && task->options->backup ? domain_try_backup(task, &info) : err;
}
