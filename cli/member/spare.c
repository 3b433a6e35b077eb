/* craton spare list | add | passed | remove (spare_admission.c: admit), and what `craton status` says of spare tokens. */
#include "cli/member/spare.h"
#include "cli/print.h"
#include "cli/status.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define SPARE_LEVEL 2 /* clusters of an earlier one know none (store/level.h) */
#define SPARE_PASSED_LEVEL 3 /* clusters of an earlier one keep no date of a check */
#define DAY_MS (INT64_C(24) * 60 * 60 * 1000)
#define CHECK_AGE_MAX_MS (400 * DAY_MS) /* yearly checks need no reminder */

/* What the best informed member says; NULL if none answers, or if it can't know. */
static const Craton__Status *find_knowing(const struct member_status *statuses, size_t count)
{
	size_t informed = status_find_informed(statuses, count);
	const Craton__Status *body = informed < count ? member_status(&statuses[informed]) : NULL;
	return body && body->level >= SPARE_LEVEL ? body : NULL;
}

static void format_date(int64_t wall_ms, char text[16])
{
	time_t seconds = (time_t)(wall_ms / 1000);
	struct tm date;
	if (!gmtime_r(&seconds, &date) || !strftime(text, 16, "%Y-%m-%d", &date))
		snprintf(text, 16, "-");
}

/* The node that uses the token by now, as after a disaster; NULL: it is spare. */
static const char *find_user(const struct member_status *statuses, size_t count, const Craton__SpareToken *spare)
{
	for (size_t i = 0; i < count; i++) {
		const Craton__Status *body = member_status(&statuses[i]);
		if (body && *spare->serial && strcmp(body->token_serial, spare->serial) == 0 && strcmp(body->token_label, spare->label) == 0)
			return statuses[i].name;
	}
	return NULL;
}

static bool is_check_due(const Craton__SpareToken *spare)
{
	return spare->passed_ms < clock_wall_ms() - CHECK_AGE_MAX_MS;
}

static void print_check(FILE *out, const Craton__SpareToken *spare)
{
	char date[16];
	format_date(spare->passed_ms, date);
	if (spare->passed_ms)
		fprintf(out, "cluster: %s last passed its check on %s", spare->name, date);
	else
		fprintf(out, "cluster: %s has never passed a recorded check", spare->name);
	fprintf(out, "%s\n", is_check_due(spare) ? "; run `cratond -c FILE domain show BACKUP` with it" : "");
}

/* Lines begin with a word and a colon, as all below the table do. */
void spares_print_status(FILE *out, const struct member_status *statuses, size_t count)
{
	const Craton__Status *body = find_knowing(statuses, count);
	size_t spare_count = 0;
	char date[16];
	for (size_t i = 0; body && i < body->n_spares; i++) {
		const Craton__SpareToken *spare = body->spares[i];
		const char *user = find_user(statuses, count, spare);
		format_date(spare->enrolled_ms, date);
		if (user)
			fprintf(out, "cluster: token %s is spare no longer, node %s uses it: craton spare remove %s\n", spare->name, user, spare->name);
		else
			fprintf(out, "cluster: spare token %s, label %s, serial %s, since %s\n", spare->name, spare->label, spare->serial, date);
		if (!user && body->level >= SPARE_PASSED_LEVEL)
			print_check(out, spare);
		spare_count += !user;
	}
	if (body && !spare_count)
		fprintf(out, "cluster: has no spare token: if the tokens of all nodes are lost, so is every key, backups included; see A SPARE TOKEN in cratond(8)\n");
}

static void add_list(FILE *out, const Craton__Status *body)
{
	fputc('[', out);
	for (size_t i = 0; body && i < body->n_spares; i++) {
		json_member(out, i ? ",{" : "{", "name", body->spares[i]->name);
		json_member(out, ",", "label", body->spares[i]->label);
		json_member(out, ",", "serial", body->spares[i]->serial);
		json_number(out, ",", "enrolled_ms", (uint64_t)body->spares[i]->enrolled_ms);
		if (body->level >= SPARE_PASSED_LEVEL) {
			json_number(out, ",", "passed_ms", (uint64_t)body->spares[i]->passed_ms);
			fprintf(out, ",\"is_check_due\":%s", is_check_due(body->spares[i]) ? "true" : "false");
		}
		fputc('}', out);
	}
	fputc(']', out);
}

void spares_add_json(FILE *out, const struct member_status *statuses, size_t count)
{
	const Craton__Status *body = find_knowing(statuses, count);
	fprintf(out, ",\"domain\":\"");
	for (size_t i = 0; body && i < body->domain.len; i++)
		fprintf(out, "%02x", body->domain.data[i]);
	fprintf(out, "\",\"spares\":");
	add_list(out, body);
}

/* ------------------------------------------------------------------ commands */

static void print_table(const Craton__Status *body)
{
	static struct table table;
	char date[16];
	table_init(&table, "NAME LABEL SERIAL SINCE");
	for (size_t i = 0; i < body->n_spares; i++) {
		format_date(body->spares[i]->enrolled_ms, date);
		table_add(&table, "%s", body->spares[i]->name);
		table_add(&table, "%s", body->spares[i]->label);
		table_add(&table, "%s", body->spares[i]->serial);
		table_add(&table, "%s", date);
	}
	table_print(&table, stdout);
}

int spare_list_run(const struct options *options)
{
	struct member_status statuses[MEMBERS_MAX] = { 0 };
	struct complaint complaint = { "" };
	struct asker asker;
	if (asker_open(options->conf, &asker, &complaint) != ERR_OK)
		return command_failed(&complaint);
	ask_status(&asker, statuses);
	const Craton__Status *body = find_knowing(statuses, asker.config.member_count);
	if (!body)
		complain(&complaint, ERR_CLOSED, "no reachable member supports spare tokens; see `craton status`, and run `craton cluster upgrade` after an upgrade");
	else if (options->json)
		add_list(stdout, body);
	else
		print_table(body);
	if (body && options->json)
		putchar('\n');
	member_status_release(statuses, asker.config.member_count);
	asker_close(&asker);
	return body ? COMMAND_OK : command_failed(&complaint);
}

/* protobuf-c's strings are not const; packing only reads them. */
static char *as_field(const char *text)
{
	return (char *)(uintptr_t)(text ? text : "");
}

enum err spare_set(const struct asker *asker, Craton__SpareToken *token, bool is_removed, struct complaint *complaint)
{
	Craton__SpareSet body = CRATON__SPARE_SET__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.token = token;
	body.is_removed = is_removed;
	request.body_case = CRATON__REQUEST__BODY_SPARE_SET;
	request.spare_set = &body;
	return ask_deed(asker, &request, complaint);
}

static int set_named(const struct options *options, bool is_removed)
{
	Craton__SpareToken token = CRATON__SPARE_TOKEN__INIT;
	struct complaint complaint = { "" };
	struct asker asker;
	token.name = as_field(options->operand);
	token.label = as_field(options->label);
	token.serial = as_field(options->serial);
	enum err err = asker_open(options->conf, &asker, &complaint);
	if (err == ERR_OK) {
		err = spare_set(&asker, &token, is_removed, &complaint);
		asker_close(&asker);
	}
	return err == ERR_OK ? COMMAND_OK : command_failed(&complaint);
}

int spare_add_run(const struct options *options)
{
	struct complaint complaint;
	if (options->label && options->serial)
		return set_named(options, false);
	complain(&complaint, ERR_CONFIG, "spare add: --label TEXT and --serial TEXT are required; `cratond -c FILE domain show` shows them");
	return command_failed(&complaint);
}

/* NULL: today. */
static enum err parse_day(const char *text, int64_t *day_ms, struct complaint *complaint)
{
	struct tm date = { 0 };
	char again[16];
	int64_t now_ms = clock_wall_ms();
	*day_ms = text && strptime(text, "%Y-%m-%d", &date) ? (int64_t)timegm(&date) * 1000 : now_ms - now_ms % DAY_MS;
	format_date(*day_ms, again);
	if (text && (strcmp(text, again) != 0 || *day_ms <= 0 || *day_ms > now_ms + DAY_MS))
		return complain(complaint, ERR_CONFIG, "--date %s: must be the day of the check as YYYY-MM-DD, and not in the future", text);
	return ERR_OK;
}

static enum err record_check(const struct asker *asker, const Craton__Status *body, const struct options *options, struct complaint *complaint)
{
	size_t at = 0;
	if (!body || body->level < SPARE_PASSED_LEVEL)
		return complain(complaint, ERR_CLOSED, "no reachable member can record a check; see `craton status`, and run `craton cluster upgrade` after an upgrade");
	while (at < body->n_spares && strcmp(body->spares[at]->name, options->operand) != 0)
		at++;
	if (at == body->n_spares)
		return complain(complaint, ERR_NOT_FOUND, "the cluster knows no spare token %s; see craton spare list", options->operand);
	Craton__SpareToken token = *body->spares[at];
	if (!options->serial || strcmp(options->serial, token.serial) != 0)
		return complain(complaint, ERR_CONFIG, "spare token %s has serial %s; give the --serial that `cratond -c FILE domain show BACKUP` printed. "
		                "If they differ, another token was checked", token.name, token.serial);
	enum err err = parse_day(options->date, &token.passed_ms, complaint);
	return err == ERR_OK ? spare_set(asker, &token, false, complaint) : err;
}

int spare_passed_run(const struct options *options)
{
	struct member_status statuses[MEMBERS_MAX] = { 0 };
	struct complaint complaint = { "" };
	struct asker asker;
	if (asker_open(options->conf, &asker, &complaint) != ERR_OK)
		return command_failed(&complaint);
	ask_status(&asker, statuses);
	enum err err = record_check(&asker, find_knowing(statuses, asker.config.member_count), options, &complaint);
	member_status_release(statuses, asker.config.member_count);
	asker_close(&asker);
	return err == ERR_OK ? COMMAND_OK : command_failed(&complaint);
}

int spare_remove_run(const struct options *options)
{
	int status = set_named(options, true);
	if (status == COMMAND_OK)
		printf("Spare token %s is no longer registered. The keys in that token stay valid: with it and its PINs every backup can be opened.\n", options->operand);
	return status;
}
