#include "tools/commands/domain/domain_command.h"
#include "backend/domain/domain_list.h"
#include "backend/survey/disclosure_trial.h"
#include "backend/survey/pair_trial.h"
#include "backend/token/softhsm_files.h"
#include "common/base/array.h"
#include "common/base/pin/pin_input.h"
#include "common/base/text/format.h"
#include "common/base/write/draft.h"
#include "common/cryptoki/uri/uri.h"
#include "store/read/peek.h"
#include "store/setting_types.h"
#include "tools/commands/backup_check.h"
#include "node/daemon/daemon.h"
#include "tools/commands/domain/domain_private.h"
#include "node/daemon/node_id.h"
#include "node/config/service_user.h"
#include "node/node_secrets.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

/* The PIN of a token that lies in a safe is hardly in a file. */
enum err domain_load_pin(const struct node_config *config, const struct domain_options *options,
                         struct secret **out, struct complaint *complaint)
{
	struct complaint why;
	char question[256];
	if (options->pin_fd >= 0)
		return pin_input_receive(options->pin_fd, out, complaint);
	if (options->pin_file)
		return node_read_token_pin(options->pin_file, out, complaint);
	enum err err = node_load_token_pin(config, out, &why);
	snprintf(question, sizeof question, "PIN of token %s (%.180s)", config->name,
	         uri_redact(config->uri).text);
	if (err != ERR_OK && config->is_spare && !config->pin_file &&
	    pin_input_read(&(struct pin_input){ .question = question }, out, NULL) == ERR_OK)
		return ERR_OK;
	if (err != ERR_OK)
		*complaint = why;
	return err;
}

static enum err begin(struct domain_invocation *task, bool is_alone)
{
	const struct node_config *config = task->config;
	enum err err = is_alone && !config->is_spare
	                       ? state_folder_lock(config->state_folder, &task->folder,
	                                           &task->complaint)
	                       : ERR_OK;
	if (err == ERR_OK)
		err = domain_load_pin(config, task->options, &task->pin, &task->complaint);
	task->token = node_config_token(config, task->pin);
	task->level = task->options->level;
	return err;
}

static void prefer_domain(struct domain_invocation *task, const uint8_t *id)
{
	memcpy(task->domain_id, id, DOMAIN_ID_SIZE);
	task->token.preferred_domain = task->domain_id;
}

static enum err prefer_named_domain(struct domain_invocation *task)
{
	struct domain_list list;
	const struct domain_entry *entry = NULL;
	if (task->options->backup)
		return complain(&task->complaint, ERR_CONFIG,
		                "a backup names its own domain; leave out --domain");

	enum err err = domain_list_load(&task->token, &list, &task->complaint);
	if (err == ERR_OK)
		err = domain_list_match(&list, task->options->domain, &entry, &task->complaint);
	if (err != ERR_OK)
		return err;
	if (!entry->is_complete)
		return domain_complain_absent(entry->id, &task->complaint);

	prefer_domain(task, entry->id);
	return ERR_OK;
}

/* These commands must also work for a node whose state is lost or damaged. */
static enum err choose_domain(struct domain_invocation *task)
{
	if (task->options->domain)
		return prefer_named_domain(task);
	if (task->config->is_spare)
		return ERR_OK;

	struct buf id;
	buf_init(&id, DOMAIN_ID_SIZE);
	enum err err = directory_peek_setting(task->config->state_folder, SETTING_DOMAIN, &id);
	if (err == ERR_OK && id.size == DOMAIN_ID_SIZE)
		prefer_domain(task, id.data);

	buf_finish(&id);
	return ERR_OK;
}

enum err domain_take_so_pin(struct domain_invocation *task)
{
	return task->level == DOMAIN_TRUSTED ? so_pin_load(task->config, task->options->so_pin,
	                                                   &task->so_pin, &task->complaint)
	                                     : ERR_OK;
}

static void finish(struct domain_invocation *task)
{
	tls_destroy(task->tls);
	secret_destroy(task->so_pin);
	secret_destroy(task->cluster_secret);
	secret_destroy(task->pin);
	state_folder_unlock(task->folder);
	if (task->backup >= 0)
		close(task->backup);
	if (task->report)
		fclose(task->report);
}

static enum err show(struct domain_invocation *task)
{
	return domain_show(task, NULL);
}

enum err domain_warn_of_pairs(const struct node_config *config, const struct token_config *token,
                              struct complaint *complaint)
{
	struct complaint warning;
	enum err err = pair_trial_run_apart(token, config->generate_limit_ms, &warning, complaint);
	if (*warning.text)
		fprintf(stderr, "cratond: warning: %s.\n", warning.text);
	return err;
}

enum err domain_find_disclosure(const struct node_config *config, const struct token_config *token,
                                enum domain_level level, bool *reveals_keys,
                                struct complaint *complaint)
{
	*reveals_keys = false;
	if (level != DOMAIN_TRUSTED)
		return ERR_OK;

	struct disclosure found;
	enum err err = disclosure_trial_run_apart(token, config->generate_limit_ms, &found,
	                                          complaint);
	*reveals_keys = disclosure_is_found(&found);
	if (*reveals_keys)
		disclosure_trial_report(&found);
	return err;
}

static enum err confirm_disclosure(struct domain_invocation *task)
{
	bool reveals_keys;
	enum err err = domain_find_disclosure(task->config, &task->token, task->level,
	                                      &reveals_keys, &task->complaint);
	if (err != ERR_OK || !reveals_keys)
		return err;
	return disclosure_trial_confirm(task->config->name, task->options->accept_level,
	                                &task->complaint);
}

static enum err create(struct domain_invocation *task)
{
	struct complaint why = { "" };
	enum err err = domain_take_so_pin(task);
	if (err == ERR_OK)
		err = domain_warn_of_pairs(task->config, &task->token, &task->complaint);
	if (err == ERR_OK)
		err = confirm_disclosure(task);
	if (err == ERR_OK)
		err = domain_create(&task->token, task->so_pin, &task->complaint);
	if (err == ERR_OK && domain_add_pair(&task->token, task->so_pin, &why) != ERR_OK)
		fprintf(stderr,
		        "cratond: unextractable secret keys of more than 64 bytes whose length is "
		        "no multiple of eight may be refused: %s\n",
		        why.text);
	if (err == ERR_OK)
		err = softhsm_sync_tokens(task->token.module, &task->complaint);
	return err == ERR_OK ? show(task) : err;
}

static enum err renew(struct domain_invocation *task)
{
	static const char *const reports[] = {
		[PAIR_UNCHANGED] = "the token needed no change",
		[PAIR_ADDED] = ("the token had no RSA pair, and has made a new one. Do not run "
		                "this command on a second token that lacks the pair, because "
		                "two pairs do not open each other's keys. Enrol such tokens from "
		                "this one; see \"From 0.1.0\" in CHANGELOG.md"),
		[PAIR_REPAIRED] = "the domain's RSA pair in this token is repaired",
	};
	enum pair_change change = PAIR_UNCHANGED;
	enum err err = domain_take_so_pin(task);
	if (err == ERR_OK)
		err = domain_renew(&task->token, task->so_pin, &change, &task->complaint);
	if (err == ERR_OK)
		err = softhsm_sync_tokens(task->token.module, &task->complaint);
	if (err != ERR_OK)
		return err;

	fprintf(stderr, "cratond: %s\n", reports[change]);
	return show(task);
}

/* The keys are there already: nothing is changed. */
static enum err adopt(struct domain_invocation *task)
{
	struct complaint lack = { "" };
	enum err err = domain_adopt(&task->token, &lack, &task->complaint);
	return err == ERR_OK ? domain_show(task, lack.text) : err;
}

static const struct {
	const char *verb;
	bool is_alone;       /* holds the state folder, so that no cratond runs on it */
	bool chooses_domain; /* acts on one of the token's existing domains */
	enum err (*act)(struct domain_invocation *task);
} verbs[] = {
	{ "check", false, true, domain_check_token },
	{ "create", true, false, create },
	{ "adopt", true, false, adopt },
	{ "enroll", true, false, domain_enroll },
	{ "admit", false, true, domain_admit_other },
	{ "renew", true, true, renew },
	{ "show", true, true, show },
};

/* A node's files belong to its service's user. */
static enum err take_place(struct node_config *config, const struct domain_options *options,
                           struct complaint *complaint)
{
	enum err err = config->is_spare ? ERR_OK : node_id_find(config, complaint);
	return err == ERR_OK && !config->is_spare
	               ? service_user_become(config, options->so_pin, complaint)
	               : err;
}

/* The usual advice for a token without domain keys is to enrol it. The application's PIN would then
 * open every slot. */
static void explain_extraction(const struct node_config *config, struct complaint *complaint)
{
	struct path record = path_join(path_parent(config->file).text, EXTRACT_LOG_FILE);
	if (config->is_spare && path_exists(record) && strstr(complaint->text, "not in a domain"))
		complaint_set(
			complaint,
			"the token is not in a domain, and `cratond extract` was run on it; see "
			"%s. A token that an application uses is no spare any more, and must not "
			"be enrolled again. Run `craton spare remove %s`, and enrol another token",
			record.text, config->name);
}

/* The report is a stream and has no draft: it may be a pipe, and by the time that it is complete,
 * the command has given up the right to rename in its folder. */
static enum err open_report(struct domain_invocation *task, const char *path)
{
	int fd = file_open(path, O_WRONLY | O_CREAT | O_NOCTTY, DEFFILEMODE);
	task->report = fd < 0 ? NULL : fdopen(fd, "w");
	if (task->report)
		return ERR_OK;
	return complain(&task->complaint, ERR_IO, "the report %s can't be written: %s", path,
	                file_strerror(errno));
}

int domain_command(struct node_config *config, const char *verb,
                   const struct domain_options *options)
{
	struct domain_invocation task = {
		.config = config, .options = options, .caller = getuid(), .backup = -1
	};
	if (options->from && options->domain && access(options->from, R_OK) == 0 &&
	    !config_find(options->from, "token", "module", NULL, 0)) {
		fprintf(stderr,
		        "cratond: --domain needs --from with the settings of another token; "
		        "a cluster gives only its present domain\n");
		return EX_USAGE;
	}

	if (options->from && strcmp(verb, "enroll") == 0)
		return domain_pair_run(config, options);
	for (size_t i = 0; i < COUNT(verbs); i++) {
		if (strcmp(verbs[i].verb, verb) != 0)
			continue;
		enum err err = options->backup
		                       ? backup_open(options->backup, &task.backup, &task.complaint)
		                       : ERR_OK;
		/* as the caller, before the command becomes the service's user */
		if (err == ERR_OK && options->report)
			err = open_report(&task, options->report);
		if (err == ERR_OK)
			err = take_place(config, options, &task.complaint);
		if (err == ERR_OK)
			err = begin(&task, verbs[i].is_alone);
		if (err == ERR_OK && verbs[i].chooses_domain)
			err = choose_domain(&task);
		if (err == ERR_OK)
			err = verbs[i].act(&task);
		finish(&task);
		if (err == ERR_NOT_FOUND)
			explain_extraction(config, &task.complaint);
		/* by the other process */
		bool is_reported = options->is_paired && err == ERR_CLOSED;
		return is_reported ? exit_status(err) : exit_report(err, &task.complaint);
	}
	fprintf(stderr,
	        "cratond: domain %s: no such command; there are check, create, adopt, enroll, "
	        "admit, renew, replace, retire and show\n",
	        verb);
	return EX_USAGE;
}
