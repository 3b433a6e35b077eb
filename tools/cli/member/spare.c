/* craton spare list | add | passed | remove | admit. */
#include "common/base/crypto/fingerprint.h"
#include "common/base/text/armour.h"
#include "common/base/text/shell_word.h"
#include "tools/cli/audit/selection.h"
#include "tools/cli/member/member.h"
#include "tools/cli/status.h"
#include "common/messages/bytes.h"
#include "common/base/text/format.h"
#include "common/status/spare.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define REQUEST_MAX (64u << 10)
#define DIGITS_MIN 32 /* of the fingerprint: no certificate speaks for a spare token */
#define DAY_MS (INT64_C(24) * 60 * 60 * 1000)

static void print_table(const Craton__Status *body)
{
	static struct table table;
	table_init(&table, "NAME LABEL SERIAL SINCE");
	for (size_t i = 0; i < body->n_spares; i++) {
		table_add(&table, "%s", body->spares[i]->name);
		table_add(&table, "%s", body->spares[i]->label);
		table_add(&table, "%s", body->spares[i]->serial);
		if (spare_judge(body->spares[i], clock_wall_ms()) == SPARE_OLD_DOMAIN)
			table_add(&table, "old-domain");
		else
			table_add(&table, "%s",
			          status_format_date(body->spares[i]->enrolled_ms).text);
	}
	table_print(&table, stdout);
}

ADMIN_COMMAND(spare_list_run)(struct admin *admin, const struct options *options,
                              struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = cluster_facts_fetch(admin, &reply, complaint);
	if (err != ERR_OK)
		return err;

	if (options->json)
		json_print(status_spares_to_json(reply->status, clock_wall_ms()));
	else
		print_table(reply->status);
	reply_free(reply);
	return ERR_OK;
}

static void describe_in_json(const Craton__SpareToken *token, bool is_removed)
{
	json_put_text(json_result(), "name", token->name);
	if (!is_removed) {
		json_put_text(json_result(), "label", token->label);
		json_put_text(json_result(), "serial", token->serial);
	}
}

/* Tells the cluster of a spare token, or has it forget one. */
static enum err spare_set(struct admin *admin, Craton__SpareToken *token, bool is_removed,
                          struct complaint *complaint)
{
	Craton__SpareSet body = CRATON__SPARE_SET__INIT;
	body.token = token;
	body.is_removed = is_removed;
	describe_in_json(token, is_removed);
	return admin_mutate(admin, REQUEST_FOR(spare_set, &body), NULL, complaint);
}

static enum err set_named(struct admin *admin, const struct options *options, bool is_removed,
                          struct complaint *complaint)
{
	Craton__SpareToken token = CRATON__SPARE_TOKEN__INIT;
	token.name = wire_text(options->operand);
	token.label = wire_text(options->label);
	token.serial = wire_text(options->serial);
	return spare_set(admin, &token, is_removed, complaint);
}

ADMIN_COMMAND(spare_add_run)(struct admin *admin, const struct options *options,
                             struct complaint *complaint)
{
	if (options->label && options->serial)
		return set_named(admin, options, false, complaint);
	return complain(complaint, ERR_CONFIG,
	                "spare add: --label TEXT and --serial TEXT are required; `cratond -c FILE "
	                "domain show` shows them");
}

/* A `text` of NULL means today. "never" gives 0, which withdraws the record of a check. */
static enum err parse_day(const char *text, int64_t *day_ms, struct complaint *complaint)
{
	*day_ms = 0;
	if (text && strcmp(text, "never") == 0)
		return ERR_OK;

	enum err err = selection_parse_time("date", text ? text : "today", day_ms, complaint);
	*day_ms -= *day_ms % DAY_MS;
	if (err == ERR_OK && (*day_ms <= 0 || *day_ms > clock_wall_ms() + DAY_MS))
		return complain(complaint, ERR_CONFIG,
		                "--date %s: must be the day of the check as YYYY-MM-DD, and not in "
		                "the future",
		                text);
	return err;
}

static enum err record_check(struct admin *admin, const Craton__Status *body,
                             const struct options *options, struct complaint *complaint)
{
	size_t at = 0;
	if (!body)
		return complain(complaint, ERR_CLOSED,
		                "no reachable member can record a check; see `craton status`");
	while (at < body->n_spares && strcmp(body->spares[at]->name, options->operand) != 0)
		at++;
	if (at == body->n_spares)
		return complain(complaint, ERR_NOT_FOUND,
		                "the cluster knows no spare token %s; see `craton spare list`",
		                options->operand);
	Craton__SpareToken token = *body->spares[at];
	if (!options->serial || strcmp(options->serial, token.serial) != 0)
		return complain(complaint, ERR_CONFIG,
		                "spare token %s has serial %s; give the --serial that `cratond -c "
		                "FILE domain show BACKUP` printed. "
		                "If they differ, another token was checked",
		                token.name, token.serial);
	enum err err = parse_day(options->date, &token.passed_ms, complaint);
	json_put_signed(json_result(), "passed_ms", token.passed_ms);
	if (err != ERR_OK)
		return err;

	/* A spare that needs enrolment has no check that counts, and a record without a check would
	 * clear its mark `needs_enrolment`. */
	bool has_check = body->spares[at]->passed_ms && !token.needs_enrolment;
	if (!token.passed_ms && !has_check) {
		describe_in_json(&token, false);
		return ERR_OK;
	}
	return spare_set(admin, &token, false, complaint);
}

static enum err compare_domain(const struct cluster_view *view, const char *checked,
                               struct complaint *complaint)
{
	const ProtobufCBinaryData *domain = view_find_domain(view);
	if (!domain)
		return complain(
			complaint, ERR_CLOSED,
			"no reachable member names the cluster's domain; see `craton status`");

	struct hex_text present = hex_format(domain->data, domain->len);
	if (*checked && strncasecmp(present.text, checked, strlen(checked)) == 0)
		return ERR_OK;
	return complain(complaint, ERR_REFUSED,
	                "the token was checked with a backup of domain %.64s, but the cluster has "
	                "domain %.16s; check it with the cluster's latest backup",
	                checked, present.text);
}

/* A token that opens only an old or abandoned domain's backups must not count as checked. */
static enum err require_present_domain(struct admin *admin, const char *checked,
                                       struct complaint *complaint)
{
	static struct cluster_status cluster;
	enum err err = cluster_status_fetch(admin, &cluster, complaint);
	if (err == ERR_OK)
		err = compare_domain(&cluster.view, checked, complaint);
	cluster_status_release(&cluster);
	return err;
}

ADMIN_COMMAND(spare_passed_run)(struct admin *admin, const struct options *options,
                                struct complaint *complaint)
{
	enum err err = options->domain ? require_present_domain(admin, options->domain, complaint)
	                               : ERR_OK;
	if (err != ERR_OK)
		return err;

	Craton__Reply *reply = NULL;
	err = cluster_facts_fetch(admin, &reply, complaint);
	if (err != ERR_BUSY)
		err = record_check(admin, reply ? reply->status : NULL, options, complaint);
	reply_free(reply);
	return err;
}

ADMIN_COMMAND(spare_remove_run)(struct admin *admin, const struct options *options,
                                struct complaint *complaint)
{
	enum err err = set_named(admin, options, true, complaint);
	if (err == ERR_OK)
		printf("Spare token %s is no longer registered. The keys in that token stay valid: "
		       "with it and its PINs every backup can be opened, unless `cratond extract` "
		       "has removed them.\n"
		       "If the token may be in other hands, replace the domain keys; see "
		       "domain.md.\n",
		       options->operand);
	return err;
}

/* ---- admit: carries the request of a spare token to a node, and the domain's keys back, wrapped
 * for that token */

/* Without a PIN the reply describes the spare token. `accept_level`: the lower level that the
 * operator accepts, or empty. */
static enum err send_admission(struct admin *admin, const struct buf *text,
                               const struct secret *pin, const char *accept_level,
                               Craton__Reply **out, struct complaint *complaint)
{
	Craton__SpareAdmit body = CRATON__SPARE_ADMIT__INIT;
	body.request = (ProtobufCBinaryData){ text->size, text->data };
	if (pin)
		body.so_pin = (ProtobufCBinaryData){ pin->size, pin->data };
	body.accept_level = wire_text(accept_level);
	return admin_read(admin, REQUEST_FOR(spare_admit, &body), out, complaint);
}

/* Of the node that has replied before, whose token's PIN it is. */
static enum err take_keys(struct admin *admin, const struct options *options,
                          const struct buf *text, const Craton__SpareAdmitReply *met,
                          struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	struct secret *pin = NULL;
	admin->only = &admin->config.members[admin->member];
	const struct sponsor_token token = {
		.node = admin->only->name,
		.label = met->token_label,
		.level = met->token_level,
		.applicant = met->token->name,
		.lower_level = met->lower_level,
		.classical_peer = admin->is_classical ? "this host" : nullptr,
		.folder = met->node_folder,
	};

	enum err err = sponsor_token_confirm(options, &token, complaint);
	if (err == ERR_OK)
		err = sponsor_pin_read(admin, options, &token, &pin, complaint);
	if (err != ERR_OK && strstr(complaint->text, "pin-file FILE"))
		complaint_set(complaint,
		              "%s. With `craton spare create`, that option begins with --from-",
		              complaint->text);

	if (err == ERR_OK)
		err = send_admission(admin, text, pin, met->lower_level, &reply, complaint);
	if (err == ERR_REFUSED && pin)
		sponsor_pin_explain(admin, &token, pin, complaint);

	/* The approval is for the transport key, which ends with the other command. So this one
	 * waits, and cannot be repeated later. */
	while (err == ERR_REFUSED && admin->codes.waiting_act) {
		err = act_await(admin, admin->codes.waiting_act, "the spare token got no keys",
		                DEADLINE_NEVER, complaint);
		if (err == ERR_OK)
			err = send_admission(admin, text, pin, met->lower_level, &reply, complaint);
	}
	if (err == ERR_OK &&
	    (fwrite(reply->spare_admit->answer.data, 1, reply->spare_admit->answer.len, stdout) !=
	             reply->spare_admit->answer.len ||
	     fflush(stdout) != 0))
		err = complain(complaint, ERR_IO, "stdout can't be written");
	reply_free(reply);
	secret_destroy(pin);
	admin->only = NULL;
	return err;
}

/* The record is left to the operator if the answer is carried by hand, or if the cluster has no
 * majority. Neither is an error, because a recovery needs the keys in just that state. */
static enum err note_spare(struct admin *admin, Craton__SpareToken *spare,
                           struct complaint *complaint)
{
	struct complaint why = { "the enrolment was not confirmed" };
	enum err err = armour_await_enrolled() ? spare_set(admin, spare, false, &why) : ERR_CLOSED;
	if (err == ERR_OK) {
		fprintf(stderr, "The cluster knows spare token %s from now on.\n", spare->name);
		return ERR_OK;
	}

	if (!retry_is_transient(err))
		return complain(complaint, err, "spare token %s is enrolled, but not recorded: %s",
		                spare->name, why.text);

	fprintf(stderr,
	        "The cluster does not know of spare token %s (%s). If it is enrolled, run: craton "
	        "spare add %s --label %s --serial %s\n",
	        spare->name, why.text, spare->name, shell_word_quote(spare->label).text,
	        shell_word_quote(spare->serial).text);
	return ERR_OK;
}

static enum err admit(struct admin *admin, const struct options *options, const struct buf *text,
                      struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = send_admission(admin, text, NULL, "", &reply, complaint);
	if (err != ERR_OK)
		return err;
	Craton__SpareAdmitReply *met = reply->spare_admit;
	err = fingerprint_confirm(options->fingerprint, DIGITS_MIN, met->token->name,
	                          met->transport_key.data, met->transport_key.len, complaint);
	if (err == ERR_OK)
		err = take_keys(admin, options, text, met, complaint);
	if (err == ERR_OK)
		err = note_spare(admin, met->token, complaint);
	reply_free(reply);
	return err;
}

ADMIN_COMMAND(spare_admit_run)(struct admin *admin, const struct options *options,
                               struct complaint *complaint)
{
	struct buf text;
	if (options->through && !(admin->only = admin_member(admin, options->through, complaint)))
		return ERR_NOT_FOUND;
	buf_init(&text, REQUEST_MAX);
	enum err err = armour_read(&text, complaint);
	if (err == ERR_OK)
		err = admit(admin, options, &text, complaint);
	buf_finish(&text);
	return err;
}
