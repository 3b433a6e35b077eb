/* craton member add | admit | promote | move | remove | replace | list. Each change is a record
 * that the cluster keeps and then follows by itself, so a command that was ended may be repeated.
 */
#include "common/base/crypto/fingerprint.h"
#include "common/base/path.h"
#include "common/base/terminal/prompt.h"
#include "common/base/text/quantity.h"
#include "tools/cli/audit/flush.h"
#include "tools/cli/credentials/lifetime.h"
#include "tools/cli/credentials/records.h"
#include "tools/cli/member/member.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SHOW_AFTER_MS 1000

/* The checks before any node is asked. `text` gets --address with its port. */
static enum err check_options(const struct options *options, char text[ADDRESS_TEXT_SIZE],
                              struct complaint *complaint)
{
	struct fingerprint fingerprint;
	struct address address;
	enum err err = options->address ? address_parse_given(&address, options->address, RAFT_PORT,
	                                                      complaint)
	                                : ERR_OK;
	if (err == ERR_OK && options->address && address.is_unix)
		err = complain(complaint, ERR_CONFIG,
		               "--address %s: the other nodes need HOST:PORT, as in the node's "
		               "[raft] listen",
		               options->address);
	if (err == ERR_OK && options->address)
		address_text(&address, text);
	if (err == ERR_OK && options->fingerprint && options->code_file)
		err = complain(complaint, ERR_CONFIG,
		               "--fingerprint and --code-file exclude each other; give the one "
		               "that `cratond join` shows");
	if (err == ERR_OK && options->fingerprint)
		err = fingerprint_parse(options->fingerprint, &fingerprint, complaint);
	return err;
}

static enum err parse_timeout(const char *text, deadline_ms *out, struct complaint *complaint)
{
	uint64_t timeout_ms;
	if (!quantity_parse(QUANTITY_DURATION, text, &timeout_ms) || !timeout_ms)
		return complain(complaint, ERR_CONFIG,
		                "--timeout %s: write a time with its unit, such as 90s or 5m",
		                text);

	*out = deadline_in((int64_t)timeout_ms);
	return ERR_OK;
}

/* One task after another, in a cluster that may lose members at any time. */
typedef enum err member_work(struct member_task *task, struct complaint *complaint);

static enum err run_task(struct admin *admin, const struct options *given, member_work *work,
                         struct complaint *complaint)
{
	struct options options = *given;
	struct member_task task = { .admin = admin,
		                    .options = &options,
		                    .show_after = deadline_in(SHOW_AFTER_MS) };
	char address[ADDRESS_TEXT_SIZE];
	enum err err = check_options(given, address, complaint);
	options.address = given->address ? address : NULL;
	if (err == ERR_OK && given->timeout)
		err = parse_timeout(given->timeout, &task.give_up_at, complaint);
	if (err == ERR_OK)
		err = work(&task, complaint);
	if (retry_is_transient(err) && deadline_passed(member_task_get_deadline(&task)))
		complaint_set(complaint,
		              "%s has not joined within %s: %s; repeat the command to continue",
		              given->operand, given->timeout, complaint->text);

	reply_free(task.list);
	secret_destroy(task.code);
	secret_destroy(task.sponsor_pin);
	pki_certificates_free(task.chain);
	return err;
}

/* Changes a record; the id of the member it is about. The command then only follows the change,
 * which may cost a member its contact. */
static enum err change(struct member_task *task, const Craton__Request *request, uint64_t *id,
                       struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = admin_mutate_retrying(task->admin, request, &reply, complaint);
	if (err != ERR_OK)
		return err;
	task->admin->needs_current = false;
	*id = reply->member->member ? reply->member->member->id : 0;
	reply_free(reply);
	return ERR_OK;
}

/* The member as it is now, whatever earlier replies were like. */
static enum err show(struct member_task *task, uint64_t id, struct complaint *complaint)
{
	task->admin->is_stale = false;
	enum err err = member_list_fetch(task, complaint);
	const Craton__Member *member = err == ERR_OK ? member_find_id(task->list->member_list, id)
	                                             : NULL;
	if (member && task->options->json) {
		json_t *document = member_to_json(member);
		json_object_update(document, json_result());
		json_print(document);
	} else if (member) {
		printf("%s: id %" PRIu64 ", %s, %s\n", member->name, member->id, member->address,
		       member_role(member));
	}
	return err;
}

static enum err await_and_show(struct member_task *task, enum member_wish wish, uint64_t id,
                               struct complaint *complaint)
{
	enum err err = member_await(task, wish, task->options->operand, id, complaint);
	return err == ERR_OK ? show(task, id, complaint) : err;
}

/* A member that has joined needs no code. If its host shows one, it has lost its files and its
 * votes. */
static enum err announce_id(struct member_task *task, uint64_t id, struct complaint *complaint)
{
	const struct options *options = task->options;
	const char *name = options->operand;
	struct complaint ignored;
	bool needs_code = false;
	enum err err = member_list_fetch(task, complaint);
	if (err != ERR_OK)
		return err;
	const Craton__Member *member = member_find(task->list->member_list, name);
	bool is_admitted = member && member->stage == CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	bool is_waiting = !options->fingerprint &&
	                  member_probe(task, name, &needs_code, &ignored) == ERR_OK;
	if (is_admitted && needs_code)
		return complain(complaint, ERR_REFUSED,
		                "%s is a member already, but its host waits to join as a new one. "
		                "If it has lost its state, run "
		                "`craton member replace %s`",
		                name, name);
	if (is_admitted && options->code_file)
		fprintf(stderr, "%s is a member already; the code is not used.\n", name);
	FILE *out = options->json ? stderr : stdout;
	fprintf(out, "%s has id %" PRIu64 ".", name, id);
	if (options->fingerprint)
		fprintf(out, " On its host run: cratond -c FILE join");
	else if (!is_waiting && !is_admitted && !options->code_file)
		fprintf(out,
		        " Its host does not answer yet; there run: cratond join --name %s (with "
		        "hand-written settings: cratond -c FILE join)",
		        name);
	fprintf(out, "\n");
	fflush(stdout);
	return ERR_OK;
}

/* After `cratond init` on the wrong host, its authority's folder leads this command to the wrong
 * cluster. */
static void warn_of_own_cluster(struct member_task *task)
{
	const char *name = task->options->operand;
	if (task->admin->config.member_count == 1 &&
	    strcmp(task->admin->config.members[0].name, name) == 0)
		fprintf(stderr,
		        "craton: warning: %s names only %s, so this command goes to the cluster of "
		        "%s itself. If its host has founded its own cluster by "
		        "mistake, run `cratond join --name %s --again` there, and this command "
		        "with the other cluster's authority\n",
		        task->admin->config.file, name, name, name);
}

/* Only --json tells whether the member was complete before, so only it needs the list. */
static enum err report_change(struct member_task *task, struct complaint *complaint)
{
	enum err err = task->options->json ? member_list_fetch(task, complaint) : ERR_OK;
	if (err != ERR_OK || !task->options->json)
		return err;

	const Craton__Member *member = member_find(task->list->member_list, task->options->operand);
	json_put_bool(json_result(), "changed",
	              member_progress(MEMBER_JOINS, member) != MEMBER_IS_READY);
	return ERR_OK;
}

static enum err add(struct member_task *task, struct complaint *complaint)
{
	const struct options *options = task->options;
	Craton__MemberAdd body = CRATON__MEMBER_ADD__INIT;
	uint64_t id = 0;
	/* protobuf-c's strings are not const; packing only reads them */
	body.name = (char *)(uintptr_t)options->operand;
	body.address = (char *)(uintptr_t)options->address;
	body.learner = options->learner;
	warn_of_own_cluster(task);
	enum err err = member_code_read_early(task, complaint);
	if (err == ERR_OK)
		err = report_change(task, complaint);
	if (err == ERR_OK)
		err = change(task, REQUEST_FOR(member_add, &body), &id, complaint);
	if (err == ERR_OK)
		err = announce_id(task, id, complaint);
	if (err == ERR_OK)
		err = member_await(task, MEMBER_JOINS, options->operand, id, complaint);
	if (err != ERR_OK)
		return err;
	member_settings_add(task, options->operand);
	links_check(task->admin, options->operand);
	return show(task, id, complaint);
}

ADMIN_COMMAND(member_add_run)(struct admin *admin, const struct options *options,
                              struct complaint *complaint)
{
	if (options->address)
		return run_task(admin, options, add, complaint);
	return complain(complaint, ERR_CONFIG,
	                "member add: --address HOST[:PORT] is missing; give the address at which "
	                "the other nodes reach %s",
	                options->operand);
}

/* Of a member that was invited, or has a new token. */
static enum err admit(struct member_task *task, struct complaint *complaint)
{
	const char *name = task->options->operand;
	enum err err = member_list_fetch(task, complaint);
	if (err != ERR_OK)
		return err;
	const Craton__Member *member = member_find(task->list->member_list, name);
	if (!member || member->stage == CRATON__MEMBER_STAGE__MEMBER_REMOVED)
		return complain(complaint, ERR_NOT_FOUND,
		                "%s is not a member of the cluster; add it with `craton member add "
		                "%s --address HOST:PORT`",
		                name, name);
	err = member_admit(task, name, complaint);
	if (err != ERR_OK)
		return err;
	if (member->stage == CRATON__MEMBER_STAGE__MEMBER_INVITED)
		return await_and_show(task, MEMBER_JOINS, member->id, complaint);
	if (task->options->json)
		return show(task, member->id, complaint);
	printf("%s: its token %s the domain's keys; start its cratond\n", name,
	       task->was_enrolled ? "had" : "has");
	return ERR_OK;
}

ADMIN_COMMAND(member_admit_run)(struct admin *admin, const struct options *options,
                                struct complaint *complaint)
{
	return run_task(admin, options, admit, complaint);
}

static enum err promote(struct member_task *task, struct complaint *complaint)
{
	Craton__MemberPromote body = CRATON__MEMBER_PROMOTE__INIT;
	uint64_t id = 0;
	body.name = (char *)(uintptr_t)task->options->operand;
	enum err err = change(task, REQUEST_FOR(member_promote, &body), &id, complaint);
	return err == ERR_OK ? await_and_show(task, MEMBER_JOINS, id, complaint) : err;
}

ADMIN_COMMAND(member_promote_run)(struct admin *admin, const struct options *options,
                                  struct complaint *complaint)
{
	return run_task(admin, options, promote, complaint);
}

static enum err move(struct member_task *task, struct complaint *complaint)
{
	Craton__MemberMove body = CRATON__MEMBER_MOVE__INIT;
	uint64_t id = 0;
	body.name = (char *)(uintptr_t)task->options->operand;
	body.address = (char *)(uintptr_t)task->options->address;
	enum err err = move_check(task->admin, task->options->operand, task->options->address,
	                          task->options->force, complaint);
	if (err == ERR_OK)
		err = change(task, REQUEST_FOR(member_move, &body), &id, complaint);
	if (err == ERR_OK)
		member_settings_move(task, task->options->operand, task->options->address);
	err = err == ERR_OK ? await_and_show(task, MEMBER_MOVES, id, complaint) : err;
	if (err == ERR_OK && !task->options->force)
		links_check(task->admin, task->options->operand);
	return err;
}

ADMIN_COMMAND(member_move_run)(struct admin *admin, const struct options *options,
                               struct complaint *complaint)
{
	if (options->address)
		return run_task(admin, options, move, complaint);
	return complain(complaint, ERR_CONFIG,
	                "member move: --address HOST:PORT is missing; give the new [raft] listen "
	                "address of %s",
	                options->operand);
}

static void member_removal_advise(const Craton__Member *member)
{
	const char *name = member->name;
	if (member->stage == CRATON__MEMBER_STAGE__MEMBER_ADMITTED && !member->is_witness)
		fprintf(stderr,
		        "craton: the token of %s keeps the domain keys, and with its PIN opens "
		        "every backup: remove them (see \"Clearing a token\" in tokens.md), unless "
		        "it joins again or becomes a spare\n",
		        name);
}

/* This must wait until the member has left the Raft configuration. Until then, the majority may
 * depend on it. */
static enum err revoke_removed(struct member_task *task, struct complaint *complaint)
{
	const char *name = task->options->operand;
	const Craton__Member *latest = member_find(task->list->member_list, name);
	if (latest && latest->stage != CRATON__MEMBER_STAGE__MEMBER_REMOVED)
		return ERR_OK; /* The name belongs to a new member by now. */

	struct path identity = path_format("node:%s", name);
	Craton__CertificateInfo target = CRATON__CERTIFICATE_INFO__INIT;
	target.identity = identity.text;
	enum err err = records_revoke(task->admin, &target, complaint);
	if (err != ERR_OK)
		return complain(complaint, err,
		                "%s is removed, but its certificates are not revoked until this "
		                "command is repeated: %s",
		                name, complaint->text);

	json_put_bool(json_result(), "revoked", true);
	fprintf(stderr, "craton: the certificates of %s are revoked\n", name);
	return ERR_OK;
}

static enum err confirm_removal(const Craton__Member *member, struct complaint *complaint)
{
	char question[512];
	snprintf(question, sizeof question,
	         "Node %.64s (id %" PRIu64
	         ", %.256s) leaves the cluster for good. Remove it? (yes/no)",
	         member->name, member->id, member->address);
	return prompt_yes(question, complaint);
}

/* The member may be a removed one. It belongs to task->list. */
static enum err fetch_named(struct member_task *task, const Craton__Member **out,
                            struct complaint *complaint)
{
	const char *name = task->options->operand;
	enum err err = member_list_fetch(task, complaint);
	if (err != ERR_OK)
		return err;

	*out = member_find(task->list->member_list, name);
	if (*out)
		return ERR_OK;

	complaint_set(complaint, "the cluster has no member %s; `craton member list` shows all",
	              name);
	return ERR_NOT_FOUND;
}

/* Of a member that was removed already only the rest is awaited. */
static enum err remove_member(struct member_task *task, struct complaint *complaint)
{
	const char *name = task->options->operand;
	Craton__MemberRemove body = CRATON__MEMBER_REMOVE__INIT;
	const Craton__Member *member = NULL;
	enum err err = fetch_named(task, &member, complaint);
	if (err != ERR_OK)
		return err;
	uint64_t id = member->id;
	bool is_present = member->stage != CRATON__MEMBER_STAGE__MEMBER_REMOVED;
	if (is_present)
		member_removal_check(task, name);
	if (is_present && !task->options->yes)
		err = confirm_removal(member, complaint);
	body.name = (char *)(uintptr_t)name;
	if (err == ERR_OK && is_present) /* a removed node can propose nothing more */
		audit_flush_members(task->admin);
	if (err == ERR_OK && is_present)
		err = change(task, REQUEST_FOR(member_remove, &body), &id, complaint);
	if (err != ERR_OK)
		return err;

	/* A withdrawn invitation may be a mistyped one, and the host still needs its certificate.
	 */
	bool revokes = member->stage != CRATON__MEMBER_STAGE__MEMBER_INVITED &&
	               !member->is_revoked && !task->options->keep_certificate;
	member_removal_advise(member);
	member_settings_remove(task, name);

	err = member_await(task, MEMBER_LEAVES, name, id, complaint);
	if (err == ERR_OK && revokes)
		err = revoke_removed(task, complaint);
	return err == ERR_OK ? show(task, id, complaint) : err;
}

ADMIN_COMMAND(member_remove_run)(struct admin *admin, const struct options *options,
                                 struct complaint *complaint)
{
	admin_avoid_member(admin, options->operand);
	return run_task(admin, options, remove_member, complaint);
}

static enum err replace_member(struct member_task *task, struct complaint *complaint)
{
	const char *name = task->options->operand;
	const Craton__Member *old = NULL;
	uint64_t id = 0;

	enum err err = issue_parse_lifetime(task->options, &task->lifetime_s, complaint);
	if (err == ERR_OK)
		err = member_code_read_early(task, complaint);
	if (err == ERR_OK)
		err = fetch_named(task, &old, complaint);
	if (err == ERR_OK)
		err = member_replace(task, old, &id, complaint);
	if (err != ERR_OK)
		return err;

	json_put_bool(json_result(), "changed",
	              id != old->id || member_progress(MEMBER_JOINS, old) != MEMBER_IS_READY);
	err = member_await(task, MEMBER_JOINS, name, id, complaint);
	if (err != ERR_OK) {
		fprintf(stderr,
		        "The new %s has not joined yet. To go on, repeat this command, and leave "
		        "`cratond join` running.\n",
		        name);
		return err;
	}

	member_settings_replace(task, name);
	links_check(task->admin, name);
	return show(task, id, complaint);
}

ADMIN_COMMAND(member_replace_run)(struct admin *admin, const struct options *options,
                                  struct complaint *complaint)
{
	admin_avoid_member(admin, options->operand);
	return run_task(admin, options, replace_member, complaint);
}

static void print_list(const Craton__MemberListReply *list)
{
	static struct table table;
	table_init(&table, "MEMBER ID ROLE ADDRESS CLIENTS");
	for (size_t i = 0; i < list->n_members; i++) {
		const Craton__Member *member = list->members[i];
		table_add(&table, "%s", member->name);
		table_add(&table, "%" PRIu64, member->id);
		table_add(&table, "%s", member_role(member));
		table_add(&table, "%s", member->address);
		table_add(&table, "%s", member->client_address[0] ? member->client_address : "-");
	}
	table_print(&table, stdout);
	for (size_t i = 0; i < list->n_members; i++)
		if (list->members[i]->waits_for[0])
			printf("%s: %s\n", list->members[i]->name, list->members[i]->waits_for);
}

static enum err list(struct member_task *task, struct complaint *complaint)
{
	enum err err = member_list_fetch(task, complaint);
	if (err != ERR_OK)
		return err;
	if (task->options->json)
		json_print(member_list_to_json(task->list->member_list));
	else
		print_list(task->list->member_list);
	return ERR_OK;
}

ADMIN_COMMAND(member_list_run)(struct admin *admin, const struct options *options,
                               struct complaint *complaint)
{
	return run_task(admin, options, list, complaint);
}
