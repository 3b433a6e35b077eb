/* cratond domain check: whether a token can be a member's. A worker calls the module, so that a
 * crash or a call that hangs is a finding; the next worker goes on behind it. */
#include "backend/key/held.h"
#include "backend/survey/pair_trial.h"
#include "backend/survey/requirements.h"
#include "backend/survey/survey_worker.h"
#include "backend/token/answer.h"
#include "backend/worker/worker.h"
#include "common/base/revealing.h"
#include "common/base/terminal/progress.h"
#include "tools/commands/domain/domain_private.h"
#include "tools/commands/domain/domain_report.h"
#include "common/status/call_note.h"
#include "common/cryptoki/key/parameter_set.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <unistd.h>

#define INDENT 9 /* of what follows a result */

struct token_check {
	struct requirements_task task;
	struct requirements_report *report; /* shared with the worker */
	struct survey_progress survey;
	int64_t limit_ms; /* for one step */
	size_t shown;     /* requirements on stdout */
	struct progress_lines progress;
	bool is_json, was_killed;
};

/* ---- findings */

/* What could not be tried has none. */
static const char *finding_consequence(const struct requirement *requirement,
                                       const struct finding *finding)
{
	if (finding->result != FINDING_MISSED && finding->result != FINDING_LIMITED)
		return "";
	return finding->consequence ? finding->consequence : requirement->consequence;
}

static const char *finding_advice(const struct requirement *requirement,
                                  const struct finding *finding)
{
	const char *advice = finding->result == FINDING_UNKNOWN || finding->advice
	                             ? finding->advice
	                             : requirement->advice;
	return finding->result == FINDING_MET || !advice ? "" : advice;
}

/* On a terminal, a long line goes on under its text. */
static void show_line(const char *line)
{
	struct winsize terminal;
	size_t width = ioctl(STDOUT_FILENO, TIOCGWINSZ, &terminal) == 0 ? terminal.ws_col : 0;
	while (width > 2 * INDENT && strlen(line) > width) {
		size_t end = width;
		while (end > 0 && line[end] != ' ')
			end--;
		if (end == 0)
			break;
		printf("%.*s\n%*s", (int)end, line, INDENT, "");
		line += end + 1;
		width = terminal.ws_col - INDENT;
	}
	puts(line);
}

static void show_finding(const struct requirement *requirement, const struct finding *finding)
{
	char line[2048];
	const char *consequence = finding_consequence(requirement, finding),
		   *advice = finding_advice(requirement, finding);
	snprintf(line, sizeof line, "%-*s%s%s%s%s%s%s%s%s", INDENT, finding_name(finding->result),
	         requirement->text, *finding->text ? ": " : "", finding->text,
	         finding->result == FINDING_MET ? "" : ".", *consequence ? " " : "", consequence,
	         *advice ? " " : "", advice);
	show_line(line);
}

static void show_findings(struct token_check *check)
{
	while (!check->is_json && check->shown < REQUIREMENT_COUNT &&
	       check->report->findings[check->shown].result != FINDING_NONE) {
		const struct finding *finding = &check->report->findings[check->shown];
		if (finding->result != FINDING_SKIPPED)
			show_finding(requirement_get((enum requirement_id)check->shown), finding);
		check->shown++;
	}
	fflush(stdout);
}

/* ---- the worker */

static void try_requirements(void *context)
{
	const struct token_check *check = context;
	requirements_try(&check->task, check->report);
}

static void receive_step(void *context, struct cursor message)
{
	struct token_check *check = context;
	survey_progress_update(&check->survey, message);
	show_findings(check);
}

/* Called several times a second, also during a long step. */
static bool show_progress(void *context)
{
	struct token_check *check = context;
	struct survey_text survey = survey_describe_part(&check->survey.part);
	const char *text = check->survey.part.number ? survey.text
	                                             : requirement_get(check->report->at)->text;
	if ((!check->is_json || isatty(STDERR_FILENO)) &&
	    progress_take_line(&check->progress, text))
		fprintf(stderr, "%-*s%s\n", INDENT, "...", text);
	return true;
}

static bool is_complete(const struct requirements_report *report)
{
	return report->findings[REQUIREMENT_COUNT - 1].result != FINDING_NONE;
}

static void note_end(const struct token_check *check, const struct worker_end *end)
{
	char how[80];
	if (end->outcome == WORKER_HUNG)
		snprintf(how, sizeof how, "gave no answer for %lld s",
		         (long long)check->limit_ms / 1000);
	else if (end->signal)
		snprintf(how, sizeof how, "crashed (%s)", strsignal(end->signal));
	else
		snprintf(how, sizeof how, "crashed or exited");
	requirements_note_end(
		check->report, how,
		end->outcome == WORKER_HUNG
			? "If it is only slow, set a longer generate_limit in [token]."
			: "Tell the maker; a later version of the module may work.");
}

/* Each worker adds a finding or an exclusion. One kill from outside says nothing about the module:
 * the next worker repeats that trial, and so removes its objects. */
static bool resume_check(void *context, const struct worker_end *end)
{
	struct token_check *check = context;
	bool is_repeated = end->outcome == WORKER_KILLED && !check->was_killed;
	check->was_killed = check->was_killed || is_repeated;
	if (!is_repeated && (end->outcome != WORKER_DONE || !is_complete(check->report)) &&
	    !survey_progress_exclude(&check->survey))
		note_end(check, end);
	show_findings(check);
	return !is_complete(check->report);
}

static enum err run_check(struct token_check *check, struct complaint *complaint)
{
	const struct worker_job job = {
		.run = try_requirements,
		.limits_ms = { [TOKEN_WORK_SHORT] = check->limit_ms,
		               [TOKEN_WORK_LONG] = check->limit_ms },
		.receive = receive_step,
		.is_wanted = show_progress,
		.resume = resume_check,
		.context = check,
	};
	struct worker_end end;
	return worker_run(&job, &end, complaint);
}

/* ---- the result */

static bool can_be_member(const struct requirements_report *report)
{
	bool can = false;
	for (int level = 0; level < DOMAIN_LEVEL_COUNT; level++)
		can = can || requirements_level(report, (enum domain_level)level) == FINDING_MET;
	return can;
}

static void show_names(const char *title, const char *const names[], size_t count)
{
	printf("%s", title);
	for (size_t i = 0; i < count; i++)
		printf("%s%s", i ? ", " : "", names[i]);
	puts(count ? "" : "none");
}

static bool reveals_keys(const struct requirements_report *report)
{
	return report->findings[REQUIREMENT_NO_PIECES].result == FINDING_LIMITED;
}

/* A token that reveals keys reaches REVEALING_NAME in place of trusted. */
static const char *name_level(const struct requirements_report *report, enum domain_level level)
{
	return level == DOMAIN_TRUSTED && reveals_keys(report) ? REVEALING_NAME
	                                                       : domain_level_name(level);
}

static void show_levels(const struct requirements_report *report)
{
	static const char *const words[] = { [FINDING_MET] = "yes",
		                             [FINDING_MISSED] = "no",
		                             [FINDING_UNKNOWN] = "unknown" };
	printf("levels:   ");
	for (int level = DOMAIN_LEVEL_COUNT - 1; level >= 0; level--)
		printf("%s %s%s", name_level(report, (enum domain_level)level),
		       words[requirements_level(report, (enum domain_level)level)],
		       level ? ", " : "");
	putchar('\n');
}

static void show_token(const CK_TOKEN_INFO *token)
{
	printf("\ntoken:    \"%s\", model %s, maker %s, firmware %u.%u, serial %s\n",
	       TOKEN_TEXT(token->label), TOKEN_TEXT(token->model),
	       TOKEN_TEXT(token->manufacturerID), token->firmwareVersion.major,
	       token->firmwareVersion.minor, TOKEN_TEXT(token->serialNumber));
}

static void show_next_step(const struct requirements_report *report)
{
	enum finding_result trusted = requirements_level(report, DOMAIN_TRUSTED),
			    user = requirements_level(report, DOMAIN_USER);
	const char *level = trusted == FINDING_MET ? "" : " --level user";
	if (report->has_domain)
		printf("result:   can be a member, and holds a domain's keys at level %s\n",
		       name_level(report, report->level));
	else if (trusted == FINDING_UNKNOWN)
		puts("result:   can be a member; to test level trusted too, check again with "
		     "--so-pin-file FILE");
	else if (trusted == FINDING_MET && reveals_keys(report))
		puts("result:   can be a member, if you consent with "
		     "--accept-level " REVEALING_NAME);
	else if (trusted == FINDING_MET || user == FINDING_MET)
		printf("result:   can be a member: `domain create%s` for the first token of a new "
		       "cluster, `domain enroll%s` for a further one\n",
		       level, level);
	else
		puts("result:   can be a member at level adopted: make the domain keys with the "
		     "maker's tool, then run `domain adopt`");
}

/* With the reason, where the token has such keys. */
static void show_unserved(const struct requirements_report *report)
{
	printf("unserved: ");
	for (size_t i = 0; i < report->unserved_count; i++) {
		printf("%s%s", i ? ", " : "", report->unserved[i]);
		if (report->why[i] != CKR_OK)
			printf(" (%s)", answer_name(report->why[i]).text);
	}
	puts(report->unserved_count ? "" : "none");
}

static void show_held_kinds(const char *title, unsigned kinds)
{
	const char *names[REPORT_KINDS_MAX];
	size_t count = 0;
	for (unsigned kind = 1; kind <= kinds; kind <<= 1)
		if (kinds & kind)
			names[count++] = held_name(kind);
	if (count)
		show_names(title, names, count);
}

static void show_kinds(const struct requirements_report *report)
{
	unsigned held = 0;
	show_names("keys:     ", report->served, report->served_count);
	show_unserved(report);
	for (size_t i = 0; i < report->unserved_count; i++)
		/* most tokens have no post-quantum keys at all */
		if (report->why[i] != CKR_OK || !parameter_set_find_name(report->unserved[i]))
			held |= held_named(report->unserved[i]);
	unsigned lacking = held_find_lacking(held);
	show_held_kinds("          If the token can use them, the node makes these itself with "
	                "node_generated in [token]: ",
	                held & ~lacking);
	show_held_kinds("          For these, node_generated in [token] needs OpenSSL 3.5 or "
	                "later, and this one lacks them: ",
	                lacking);
}

static void show_skipped(const struct requirements_report *report)
{
	size_t skipped = 0;
	for (int i = 0; i < REQUIREMENT_COUNT; i++)
		skipped += report->findings[i].result == FINDING_SKIPPED;
	if (skipped)
		printf("%-8s %zu other requirements, which need what is missing above\n",
		       finding_name(FINDING_SKIPPED), skipped);
}

static void show_resident_advice(const struct requirements_report *report)
{
	bool is_unfit = report->findings[REQUIREMENT_LOGIN].result == FINDING_MET &&
	                requirements_level(report, DOMAIN_ADOPTED) == FINDING_MISSED;

	if (can_be_member(report) && requirements_lack_pairs(report))
		show_line("resident: " PAIR_TRIAL_ADVICE ".");
	else if (!can_be_member(report) && is_unfit)
		show_line(
			"resident: The keys that are in it can still be served, if it is a node's "
			"second token: see `cratond init --resident-module FILE` and resident.md.");
}

static void show_result(const struct requirements_report *report, const Craton__Status *calls)
{
	show_skipped(report);
	if (report->findings[REQUIREMENT_MODULE].result == FINDING_MET)
		show_token(&report->token);
	if (report->sessions)
		printf("sessions: %zu\n", report->sessions);
	if (report->served_count)
		show_kinds(report);
	domain_calls_show(calls);
	if (report->findings[REQUIREMENT_STORAGE].result != FINDING_SKIPPED)
		show_levels(report);
	if (can_be_member(report))
		show_next_step(report);
	show_resident_advice(report);
}

/* ---- for programs */

static void add_finding(json_t *object, const struct requirement *requirement,
                        const struct finding *finding)
{
	json_put_text(object, "name", requirement->name);
	json_put_text(object, "requirement", requirement->text);
	json_put_text(object, "result", finding_name(finding->result));
	json_put_text(object, "found", finding->text);
	json_put_text(object, "consequence", finding_consequence(requirement, finding));
	json_put_text(object, "advice", finding_advice(requirement, finding));
}

static void write_result(const struct requirements_report *report, const Craton__Status *calls)
{
	json_t *document = json_object();
	json_put_bool(document, "member", can_be_member(report));
	json_t *requirements = json_put(document, "requirements", json_array()),
	       *levels = json_put(document, "levels", json_object());
	for (int i = 0; i < REQUIREMENT_COUNT; i++)
		add_finding(json_append(requirements, json_object()),
		            requirement_get((enum requirement_id)i), &report->findings[i]);
	for (int level = 0; level < DOMAIN_LEVEL_COUNT; level++)
		json_put_text(levels, domain_level_name((enum domain_level)level),
		              finding_name(requirements_level(report, (enum domain_level)level)));
	if (reveals_keys(report)) {
		json_put_text(levels, REVEALING_NAME,
		              finding_name(requirements_level(report, DOMAIN_TRUSTED)));
		json_put_text(levels, domain_level_name(DOMAIN_TRUSTED),
		              finding_name(FINDING_MISSED));
	}
	json_put_unsigned(document, "sessions", report->sessions);
	json_put(document, "keys",
	         json_from_texts((char *const *)report->served, report->served_count));
	json_put(document, "unserved",
	         json_from_texts((char *const *)report->unserved, report->unserved_count));
	json_put(document, "calls",
	         call_notes_to_json(calls ? calls->call_notes : NULL,
	                            calls ? calls->n_call_notes : 0));
	json_print(document);
}

/* ---- the command */

/* Only one that was given: it is never asked for. */
static enum err take_so_pin(struct domain_invocation *task)
{
	struct so_pin_source *source = task->options->so_pin;
	so_pin_hold(source);
	bool is_given = source->fd >= 0 || source->held || source->file;
	return is_given ? so_pin_load(task->config, source, &task->so_pin, &task->complaint)
	                : ERR_OK;
}

/* The first of this result that costs the membership; NULL: none does. */
static const struct finding *find_obstacle(const struct requirements_report *report,
                                           enum finding_result result, const char **text)
{
	for (int i = 0; i < REQUIREMENT_COUNT; i++) {
		const struct requirement *requirement = requirement_get((enum requirement_id)i);
		*text = requirement->text;
		if (requirement->is_needed && report->findings[i].result == result)
			return &report->findings[i];
	}
	return NULL;
}

static enum err judge(const struct requirements_report *report, struct complaint *complaint)
{
	const char *text;
	char gap[256];
	if (can_be_member(report))
		return requirements_find_gap(report, gap, sizeof gap)
		               ? complain(complaint, ERR_CONFIG,
		                          "the token can be a member only in part: %s", gap)
		               : ERR_OK;
	const struct finding *missed = find_obstacle(report, FINDING_MISSED, &text);
	if (missed)
		return complain(complaint, ERR_CONFIG, "the token can't be a member. %s: %s", text,
		                missed->text);
	const struct finding *unknown = find_obstacle(report, FINDING_UNKNOWN, &text);
	if (unknown && unknown->err != ERR_OK)
		return complain(complaint, unknown->err, "the token can't be checked now. %s: %s",
		                text, unknown->text);
	return complain(complaint, ERR_CONFIG,
	                "the token can't be a member at any level, as far as could be tried");
}

enum err domain_check_token(struct domain_invocation *task)
{
	struct token_check check = { .limit_ms = task->config->generate_limit_ms,
		                     .is_json = task->options->is_json };
	enum err err = take_so_pin(task);
	if (err != ERR_OK)
		return err;
	check.task = (struct requirements_task){ &task->token, task->so_pin, &task->config->wishes,
		                                 &check.survey.found };
	check.report = mmap(NULL, sizeof *check.report, PROT_READ | PROT_WRITE,
	                    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (check.report == MAP_FAILED)
		return complain(&task->complaint, ERR_NO_MEMORY, "out of memory");
	err = run_check(&check, &task->complaint);
	if (err == ERR_OK) {
		Craton__Status *calls = domain_calls_find(task->config,
		                                          &check.survey.found.answers);
		(check.is_json ? write_result : show_result)(check.report, calls);
		craton__status__free_unpacked(calls, NULL);
		fflush(stdout);
		err = task->report ? domain_report_write(task->report, check.report,
		                                         &check.survey.found, &task->complaint)
		                   : ERR_OK;
	}
	if (err == ERR_OK)
		err = judge(check.report, &task->complaint);
	capabilities_finish(&check.survey.found);
	munmap(check.report, sizeof *check.report);
	return err;
}
