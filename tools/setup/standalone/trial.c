/* The test of the finished server, and the summary for its owner. The first problem of a node, a
 * token, a user or the backups' folder becomes the command's error. */
#include "common/base/clock.h"
#include "common/base/text/json_result.h"
#include "common/cryptoki/uri/uri.h"
#include "node/daemon/daemon.h"
#include "node/daemon/node_id.h"
#include "tools/loader/installation.h"
#include "tools/setup/standalone/standalone_private.h"
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The time that a node gets to prove the keys that its HSM offers. */
#define PROOF_MS 60000
#define POLL_MS 100

#define LISTED_KEYS_MAX 20

struct trial {
	struct standalone *server;

	/* The results of `craton key offered`, `craton key list` and `craton status`. */
	struct subcommand offered, keys, status;

	/* The first error, which becomes the command's. */
	enum err err;
	struct complaint complaint;
};

/* ---- Asking the cluster */

static bool has_pending_proof(const json_t *keys)
{
	for (size_t i = 0; i < json_array_size(keys); i++) {
		const json_t *key = json_array_get(keys, i);
		const json_t *members = json_object_get(key, "members");
		if (strcmp(subcommand_get_text(key, "state"), "attached") != 0)
			continue;

		for (size_t j = 0; j < json_array_size(members); j++)
			if (!subcommand_has_text(json_object_get(key, "holders"),
			                         json_string_value(json_array_get(members, j))))
				return true;
	}
	return false;
}

/* `key offered` makes each node search its HSM now. */
static enum err fetch_facts(struct trial *trial)
{
	struct standalone *server = trial->server;
	struct path slot = path_format("%lld", (long long)server->record.slot);

	standalone_init_admin(server, &trial->offered, "craton key offered");
	standalone_init_admin(server, &trial->keys, "craton key list");
	standalone_init_admin(server, &trial->status, "craton status");
	subcommand_add_option(&trial->offered, "--slot", slot.text);
	subcommand_add_option(&trial->keys, "--slot", slot.text);

	enum err err;
	for (deadline_ms deadline = deadline_in(PROOF_MS);; poll(NULL, 0, POLL_MS)) {
		err = subcommand_query(&trial->offered, "keys", &server->complaint);
		if (err != ERR_OK || deadline_passed(deadline) ||
		    !has_pending_proof(json_object_get(trial->offered.result, "keys")))
			break;
	}

	if (err == ERR_OK)
		err = subcommand_query(&trial->keys, "keys", &server->complaint);
	return err == ERR_OK ? subcommand_query(&trial->status, "members", &server->complaint)
	                     : err;
}

/* ---- Nodes and tokens */

static bool offers_label(const struct trial *trial, const char *node, const char *label)
{
	const json_t *keys = json_object_get(trial->offered.result, "keys");

	for (size_t i = 0; i < json_array_size(keys); i++) {
		const json_t *key = json_array_get(keys, i);
		if (strcmp(subcommand_get_text(key, "state"), "offered") == 0 &&
		    strcmp(subcommand_get_text(key, "label"), label) == 0 &&
		    subcommand_has_text(json_object_get(key, "members"), node))
			return true;
	}
	return false;
}

/* Returns the number of resident keys that the node holds, and sets `problem` if it lacks one. If
 * its HSM has a different key with the same label, that finding overwrites `problem`. Each search
 * tests such a key again, so the node itself reports only that its search has not finished. */
static size_t count_held_keys(const struct trial *trial, const char *node,
                              struct complaint *problem)
{
	const json_t *keys = json_object_get(trial->keys.result, "keys");
	size_t count = 0;

	for (size_t i = 0; i < json_array_size(keys); i++) {
		const json_t *key = json_array_get(keys, i);
		if (!json_is_true(json_object_get(key, "resident")))
			continue;

		const char *label = subcommand_get_text(key, "label");
		if (subcommand_has_text(json_object_get(key, "holders"), node))
			count++;
		else if (offers_label(trial, node, label))
			complaint_set(
				problem,
				"it has another key \"%s\" than the slot. Copy the slot's key into "
				"it from another HSM, with the maker's tools",
				label);
		else if (!*problem->text)
			complaint_set(
				problem,
				"it lacks the key \"%s\". Copy the key into it with the maker's "
				"tools, and name the key with --keys",
				label);
	}
	return count;
}

static struct path name_log(const struct standalone *server, const struct setup *node)
{
	if (server->has_systemd)
		return path_format("`journalctl -u cratond@%s`", node->name);
	return path_join(node->state.text, BACKGROUND_LOG_FILE);
}

/* Returns a problem for which the node's HSM is not known to be the cause. */
static struct complaint find_node_problem(const struct trial *trial,
                                          const struct standalone_node *node)
{
	const struct standalone *server = trial->server;
	const struct setup *setup = &node->setup;
	bool needs_hsm = server->record.has_new_keys && !setup->is_witness;
	struct complaint problem = { "" };

	if (node->is_lost) {
		complaint_set(
			&problem,
			"it has not joined the cluster again. Correct the cause above, and repeat "
			"this command. To give it up, run `craton member remove %s%s`, and move %s "
			"away",
			setup->name, standalone_format_conf(server).text, setup->folder.text);
		return problem;
	}

	const char *failure = standalone_diagnose_node(server, node, trial->status.result);
	if (!failure)
		return problem;

	complaint_set(&problem,
	              "%s; see %s. If its files are damaged or lost, `%s --replace %s` sets it up "
	              "again%s",
	              failure, name_log(server, setup).text, standalone_format_command(server).text,
	              setup->name,
	              needs_hsm ? ". After a change of the HSM's PIN, add its --token to that"
	                        : "");
	return problem;
}

static struct complaint find_problem(const struct trial *trial, const struct standalone_node *node)
{
	const json_t *searched = json_object_get(trial->offered.result, "members");
	const json_t *member = standalone_find_member(trial->status.result, node);
	const char *state = subcommand_get_text(member, "state");
	const char *trouble = subcommand_get_text(member, "trouble");
	struct complaint problem = { "" };

	if (!*trouble)
		trouble = subcommand_get_text(
			subcommand_find_item(searched, "name", node->setup.name), "trouble");

	if (!json_is_true(json_object_get(member, "reachable")))
		complaint_set(&problem, "its node does not answer; see `craton status%s`",
		              standalone_format_conf(trial->server).text);
	else if (*trouble)
		complaint_set(&problem, "%s", trouble);
	else if (strcmp(state, "serving") != 0)
		complaint_set(&problem, "its node's state is \"%s\"; see `craton status%s`", state,
		              standalone_format_conf(trial->server).text);
	return problem;
}

static void put_token(const char *node, const char *label, const char *problem)
{
	json_t *entry = json_append(json_result_list("tokens"), json_object());
	json_put_text(entry, "node", node);
	json_put_text(entry, "token", label);
	json_put_bool(entry, "works", !*problem);
	json_put_text(entry, "problem", problem);
}

static void try_token(struct trial *trial, const struct standalone_node *node)
{
	const char *name = node->setup.name;
	struct path label = standalone_name_hsm(trial->server, node);
	struct complaint problem = find_problem(trial, node);
	size_t count = count_held_keys(trial, name, &problem);

	put_token(name, label.text, problem.text);
	if (*problem.text)
		printf("Token:    %s (node %s) FAILS: %s\n", label.text, name, problem.text);
	else if (count)
		printf("Token:    %s (node %s) works, and has proved %zu key%s\n", label.text, name,
		       count, count == 1 ? "" : "s");
	else
		printf("Token:    %s (node %s) works\n", label.text, name);

	if (*problem.text && trial->err == ERR_OK)
		trial->err = complain(&trial->complaint, ERR_TOKEN, "token %s of node %s fails: %s",
		                      label.text, name, problem.text);
}

static void try_node(struct trial *trial, const struct standalone_node *node)
{
	const struct setup *setup = &node->setup;
	struct path label = standalone_name_hsm(trial->server, node);
	if (!node->is_complete) {
		if (setup->config.file && !setup->is_witness && !node_id_is_removed(&setup->config))
			printf("Token:    %s (node %s) is not set up yet; repeat the command that "
			       "named it\n",
			       label.text, setup->name);
		return;
	}

	struct complaint problem = find_node_problem(trial, node);
	if (!*problem.text) {
		if (!setup->is_witness)
			try_token(trial, node);
		return;
	}

	if (!setup->is_witness) {
		put_token(setup->name, label.text, problem.text);
		printf("Token:    %s (node %s) was not tried\n", label.text, setup->name);
	}

	printf("Node:     %s FAILS: %s\n", setup->name, problem.text);
	if (trial->err == ERR_OK)
		trial->err = complain(&trial->complaint, ERR_CLOSED, "node %s fails: %s",
		                      setup->name, problem.text);
}

/* ---- A restore elsewhere */

static void try_changes(struct trial *trial)
{
	if (!json_object_get(trial->status.result, "later_era"))
		return;

	printf("Changes:  FAIL: this server was restored elsewhere\n");
	trial->err = complain(&trial->complaint, ERR_CLOSED,
	                      "this server was restored elsewhere with one of its HSMs, so it "
	                      "stores no more keys. Stop it with `%s --stop`, or see \"Restored "
	                      "beside a living cluster\" in recovery.md",
	                      standalone_format_command(trial->server).text);
}

/* ---- Backups */

static void try_backups(struct trial *trial)
{
	const char *folder = trial->server->record.backup.text;
	if (!*folder || !standalone_is_backup_folder_full(folder))
		return;

	printf("Backups:  %s FAILS: it is full\n", folder);
	if (trial->err == ERR_OK)
		trial->err = complain(&trial->complaint, ERR_CLOSED,
		                      "%s has no space for another backup, so new keys are only on "
		                      "this host's disk. Free space there, or name another folder "
		                      "with --backup",
		                      folder);
}

/* ---- Users */

static struct complaint judge_doctor(const struct standalone *server, const json_t *result)
{
	const json_t *finding = subcommand_find_item(json_object_get(result, "findings"), "level",
	                                             "error");
	const char *file = subcommand_get_text(result, "file");
	struct complaint problem = { "" };

	if (*file && strcmp(file, standalone_file(server, STANDALONE_CLIENT_FILE).text) != 0)
		complaint_set(&problem, "that user's programs read %s instead; remove that file",
		              file);
	else if (!json_is_true(json_object_get(result, "usable")))
		complaint_set(&problem, "%s: %s. %s", subcommand_get_text(finding, "check"),
		              subcommand_get_text(finding, "text"),
		              subcommand_get_text(finding, "remedy"));
	return problem;
}

/* The doctor finds its settings and reaches each node as the user's programs will. */
static enum err try_user(struct trial *trial, const struct passwd *user)
{
	struct standalone *server = trial->server;
	struct subcommand doctor;

	subcommand_init(&doctor, "craton doctor --json");
	doctor.user = user;
	if (!server->is_system)
		subcommand_add_option(&doctor, "--conf",
		                      standalone_file(server, STANDALONE_CLIENT_FILE).text);
	if (server->slot_pin)
		subcommand_add(&doctor, "--login");
	subcommand_add_secret(&doctor, "--pin-file", server->slot_pin);

	enum err err = subcommand_query(&doctor, "findings", &server->complaint);
	struct complaint problem = judge_doctor(server, doctor.result);
	subcommand_release(&doctor);
	if (err != ERR_OK)
		return err;

	if (!*problem.text) {
		printf("Tried:    user %s reaches the slot%s\n", user->pw_name,
		       server->slot_pin ? ", and has logged in" : "");
		json_append(json_result_list("users"), json_from_text(user->pw_name));
	} else if (trial->err == ERR_OK) {
		trial->err = complain(&trial->complaint, ERR_CONFIG,
		                      "user %s cannot use the slot: %s", user->pw_name,
		                      problem.text);
	}
	return ERR_OK;
}

static enum err try_users(struct trial *trial)
{
	const struct option_list *names = &trial->server->options->users;
	enum err err = ERR_OK;

	json_result_list("users");
	for (size_t i = 0; err == ERR_OK && i < (names->count ? names->count : 1); i++) {
		const struct passwd *found = names->count ? getpwnam(names->values[i])
		                                          : getpwuid(geteuid());
		if (!found)
			continue;

		/* Later lookups overwrite the texts of `found`. */
		struct path name = path_format("%s", found->pw_name);
		struct path home = path_format("%s", found->pw_dir);
		const struct passwd user = { .pw_name = name.text,
			                     .pw_dir = home.text,
			                     .pw_uid = found->pw_uid,
			                     .pw_gid = found->pw_gid };
		err = try_user(trial, &user);
	}
	return err;
}

/* The login is this user's, because a wrong PIN must not lock an application's user out. */
static enum err try_claimed_pin(struct trial *trial)
{
	struct standalone *server = trial->server;
	struct subcommand doctor;
	if (!server->claimed_pin || trial->err != ERR_OK)
		return ERR_OK;

	subcommand_init(&doctor, "craton doctor --json --login");
	subcommand_add_option(&doctor, "--conf",
	                      standalone_file(server, STANDALONE_CLIENT_FILE).text);
	subcommand_add_secret(&doctor, "--pin-file", server->claimed_pin);
	enum err err = subcommand_query(&doctor, "findings", &server->complaint);

	const json_t *pin = subcommand_find_item(json_object_get(doctor.result, "findings"),
	                                         "check", "pin");
	if (strcmp(subcommand_get_text(pin, "level"), "error") == 0)
		trial->err =
			complain(&trial->complaint, ERR_CONFIG,
		                 "the slot keeps its PIN, and that of --slot-pin-file does not "
		                 "log in: %s. Leave the option out, or change the PIN with "
		                 "`craton slot pin %lld%s`",
		                 subcommand_get_text(pin, "text"), (long long)server->record.slot,
		                 standalone_format_conf(server).text);

	subcommand_release(&doctor);
	return err;
}

/* ---- The summary */

static void print_keys(const struct trial *trial)
{
	const json_t *keys = json_object_get(trial->keys.result, "keys");
	json_t *uris = json_result_list("keys");

	for (size_t i = 0; i < json_array_size(keys); i++) {
		char *uri = standalone_format_key_uri(trial->server->slot_label.text,
		                                      json_array_get(keys, i));
		if (!uri)
			continue;

		json_append(uris, json_from_text(uri));
		if (json_array_size(uris) <= LISTED_KEYS_MAX)
			printf("Key:      %s\n", uri);
		free(uri);
	}

	if (json_array_size(uris) > LISTED_KEYS_MAX)
		printf("Key:      and %zu more, which --json lists\n",
		       json_array_size(uris) - LISTED_KEYS_MAX);
}

static void print_slot(const struct standalone *server)
{
	struct path settings = standalone_file(server, STANDALONE_CLIENT_FILE);
	char module[PATH_MAX];

	installation_find_library(module, sizeof module);
	json_put_text(json_result(), "module", module);
	json_put_text(json_result(), "settings_file", settings.text);
	json_put_text(json_result(), "slot", server->slot_label.text);
	json_put_text(json_result(), "backup", server->record.backup.text);

	printf("Module:   %s\nSlot:     %s\n", module, server->slot_label.text);
	if (!server->is_system)
		printf("Settings: export CRATON_CONF=%s\n", shell_word_quote(settings.text).text);
}

static void print_notes(const struct standalone *server)
{
	const struct standalone_record *record = &server->record;

	if (record->has_new_keys && *record->backup.text)
		printf("\nNew keys are not stored in the HSMs. They exist only on this host's disk "
		       "and "
		       "in %s,\nencrypted under a key of the HSMs. To get them back, you need that "
		       "folder, one HSM and its PINs.\n",
		       record->backup.text);
	if (record->is_softhsm)
		printf("\nThis is for evaluation: the tokens and all keys are files on this host's "
		       "disk.\n");
	if (!server->has_systemd)
		printf("\nNo service starts the nodes at boot, or renews their certificates. `%s` "
		       "does both, and --stop stops them.\n",
		       standalone_format_command(server).text);
}

/* The checkup knows what this command does not look for, such as two tokens in one device. */
static enum err print_findings(struct standalone *server)
{
	struct subcommand checkup;
	standalone_init_admin(server, &checkup, "craton checkup");
	enum err err = subcommand_query(&checkup, "checks", &server->complaint);

	const json_t *checks = json_object_get(checkup.result, "checks");
	struct path heading =
		path_format("\n`craton checkup%s` has the remedies for these findings:\n",
	                    standalone_format_conf(server).text);
	for (size_t i = 0; i < json_array_size(checks); i++) {
		const json_t *check = json_array_get(checks, i);
		const char *level = subcommand_get_text(check, "level");
		if (strcmp(level, "ok") == 0)
			continue;

		fputs(heading.text, stdout);
		printf("  %s: %s\n", level, subcommand_get_text(check, "text"));
		*heading.text = '\0';
	}

	json_put_bool(json_result(), "ready",
	              json_is_true(json_object_get(checkup.result, "ready")));
	subcommand_release(&checkup);
	return err;
}

static bool is_verified(const struct standalone *server)
{
	struct subcommand checkup;
	standalone_init_admin(server, &checkup, "craton checkup");
	/* Without a result, the check is not ok. */
	(void)subcommand_query(&checkup, "checks", &(struct complaint){ "" });

	const json_t *check = subcommand_find_item(json_object_get(checkup.result, "checks"),
	                                           "check", "verify");
	bool is_ok = strcmp(subcommand_get_text(check, "level"), "ok") == 0;
	subcommand_release(&checkup);
	return is_ok;
}

/* Each member opens every stored key in its own token. That cannot pass while a token fails, which
 * try_node reports. */
static enum err verify_cluster(struct trial *trial)
{
	struct standalone *server = trial->server;

	for (size_t i = 0; i <= STANDALONE_TOKENS_MAX; i++) {
		const struct standalone_node *node = &server->nodes[i];
		if (!node->is_complete)
			continue;
		if (!standalone_is_serving(node))
			return ERR_OK;
		if (node->setup.is_witness)
			continue;

		struct complaint problem = find_problem(trial, node);
		count_held_keys(trial, node->setup.name, &problem);
		if (*problem.text)
			return ERR_OK;
	}
	if (!server->is_changed && is_verified(server))
		return ERR_OK;

	struct subcommand verify;
	standalone_init_admin(server, &verify, "craton cluster verify");
	enum err err = subcommand_run(&verify, &server->complaint);
	subcommand_release(&verify);
	return err;
}

static enum err run_trial(struct trial *trial)
{
	struct standalone *server = trial->server;
	enum err err = fetch_facts(trial);
	if (err == ERR_OK)
		err = verify_cluster(trial);
	if (err != ERR_OK)
		return err;

	printf(server->is_changed ? "\n" : "Nothing was changed.\n\n");
	print_slot(server);
	print_keys(trial);
	if (!server->record.has_new_keys && !json_array_size(json_result_list("keys")))
		trial->err = complain(&trial->complaint, ERR_CONFIG,
		                      "the slot has no key; name the HSMs' keys with --keys");

	for (size_t i = 0; i <= STANDALONE_TOKENS_MAX; i++)
		try_node(trial, &server->nodes[i]);

	if (*server->record.spare.text)
		printf("Spare:    %s, whose last check `craton checkup%s` shows\n",
		       uri_redact(server->record.spare.text).text,
		       standalone_format_conf(server).text);

	try_changes(trial);
	try_backups(trial);
	err = try_users(trial);
	if (err == ERR_OK)
		err = try_claimed_pin(trial);
	if (err != ERR_OK)
		return err;

	print_notes(server);
	err = print_findings(server);
	fflush(stdout);
	if (err != ERR_OK || trial->err == ERR_OK)
		return err;

	server->complaint = trial->complaint;
	return trial->err;
}

enum err standalone_try_and_report(struct standalone *server)
{
	struct trial trial = { .server = server };
	enum err err = run_trial(&trial);

	subcommand_release(&trial.offered);
	subcommand_release(&trial.keys);
	subcommand_release(&trial.status);
	return err;
}
