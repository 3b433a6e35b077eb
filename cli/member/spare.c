/* craton spare list | add | passed | remove (spare_admission.c: admit). */
#include "cli/member/spare.h"
#include "cli/print.h"
#include "cli/status.h"
#include "wire/levels.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define DAY_MS (INT64_C(24) * 60 * 60 * 1000)

static void print_table(const Craton__Status *body)
{
	static struct table table;
	table_init(&table, "NAME LABEL SERIAL SINCE");
	for (size_t i = 0; i < body->n_spares; i++) {
		table_add(&table, "%s", body->spares[i]->name);
		table_add(&table, "%s", body->spares[i]->label);
		table_add(&table, "%s", body->spares[i]->serial);
		table_add(&table, "%s", status_format_date(body->spares[i]->enrolled_ms).text);
	}
	table_print(&table, stdout);
}

COMMAND(spare_list_run)(const struct options *options)
{
	struct complaint complaint = { "" };
	struct cluster_status status;
	struct admin admin;
	if (admin_conf_open(options->conf, IDENTITY_ADMIN, &admin, &complaint) != ERR_OK)
		return command_failed(&complaint);
	enum err err = cluster_status_fetch(&admin, &status, &complaint);
	const Craton__Status *facts = status.view.facts;
	if (err == ERR_OK && (!facts || facts->level < SPARE_LEVEL))
		err = complain(&complaint, ERR_CLOSED, "no reachable member supports spare tokens; see `craton status`, and run `craton cluster upgrade` after an upgrade");
	else if (err == ERR_OK && options->json)
		json_print(status_spares_to_json(facts, status.view.wall_ms));
	else if (err == ERR_OK)
		print_table(facts);
	cluster_status_release(&status);
	admin_close(&admin);
	return err == ERR_OK ? COMMAND_OK : command_failed(&complaint);
}

/* protobuf-c's strings are not const; packing only reads them. */
static char *as_field(const char *text)
{
	return (char *)(uintptr_t)(text ? text : "");
}

enum err spare_set(struct admin *admin, Craton__SpareToken *token, bool is_removed, struct complaint *complaint)
{
	Craton__SpareSet body = CRATON__SPARE_SET__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.token = token;
	body.is_removed = is_removed;
	request.body_case = CRATON__REQUEST__BODY_SPARE_SET;
	request.spare_set = &body;
	return ask_mutation(admin, &request, complaint);
}

static int set_named(const struct options *options, bool is_removed)
{
	Craton__SpareToken token = CRATON__SPARE_TOKEN__INIT;
	struct complaint complaint = { "" };
	struct admin admin;
	token.name = as_field(options->operand);
	token.label = as_field(options->label);
	token.serial = as_field(options->serial);
	enum err err = admin_conf_open(options->conf, IDENTITY_ADMIN, &admin, &complaint);
	if (err == ERR_OK) {
		err = spare_set(&admin, &token, is_removed, &complaint);
		admin_close(&admin);
	}
	return err == ERR_OK ? COMMAND_OK : command_failed(&complaint);
}

COMMAND(spare_add_run)(const struct options *options)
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
	int64_t now_ms = clock_wall_ms();
	*day_ms = text && strptime(text, "%Y-%m-%d", &date) ? (int64_t)timegm(&date) * 1000 : now_ms - now_ms % DAY_MS;
	if (text && (strcmp(text, status_format_date(*day_ms).text) != 0 || *day_ms <= 0 || *day_ms > now_ms + DAY_MS))
		return complain(complaint, ERR_CONFIG, "--date %s: must be the day of the check as YYYY-MM-DD, and not in the future", text);
	return ERR_OK;
}

static enum err record_check(struct admin *admin, const Craton__Status *body, const struct options *options, struct complaint *complaint)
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
	return err == ERR_OK ? spare_set(admin, &token, false, complaint) : err;
}

COMMAND(spare_passed_run)(const struct options *options)
{
	struct cluster_status status;
	struct complaint complaint = { "" };
	struct admin admin;
	if (admin_conf_open(options->conf, IDENTITY_ADMIN, &admin, &complaint) != ERR_OK)
		return command_failed(&complaint);
	enum err err = cluster_status_fetch(&admin, &status, &complaint);
	if (err == ERR_OK)
		err = record_check(&admin, status.view.facts, options, &complaint);
	cluster_status_release(&status);
	admin_close(&admin);
	return err == ERR_OK ? COMMAND_OK : command_failed(&complaint);
}

COMMAND(spare_remove_run)(const struct options *options)
{
	int status = set_named(options, true);
	if (status == COMMAND_OK)
		printf("Spare token %s is no longer registered. The keys in that token stay valid: with it and its PINs every backup can be opened.\n", options->operand);
	return status;
}
