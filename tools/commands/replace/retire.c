/* `cratond domain retire` removes the cluster's former domains from one token. A node's state tells
 * which domains those are. A spare token has no state, so a backup tells it. */
#include "common/base/terminal/prompt.h"
#include "common/base/text/format.h"
#include "common/base/text/shell_word.h"
#include "node/config/service_user.h"
#include "node/left_behind.h"
#include "store/cluster/domain_history.h"
#include "tools/commands/backup_check.h"
#include "tools/commands/command_audit.h"
#include "tools/commands/domain/domain_private.h"
#include "tools/commands/removal/removal.h"
#include "tools/commands/replace/old_states.h"
#include "tools/commands/replace/replace_private.h"
#include <string.h>
#include <unistd.h>

#define UNKNOWN_ID "unknown"

struct retire_task {
	const struct options *options;
	const struct node_config *config;

	/* The user who started the command, before it switched to the service's user. */
	uid_t caller;

	/* The descriptors of the backup and of replace_lock_domains, or -1. */
	int backup, lock;

	struct domain_history history;
	struct secret *pin;
	struct token_config token_config;
	struct token *token;

	/* The domains to remove, and whether a former domain is among them. */
	struct domain_list chosen;
	bool has_former;

	struct removal_review review;

	struct complaint complaint;
};

/* ---- The cluster's domains */

/* The advice keeps --domain. Without it, a backup of an abandoned domain would make the command
 * remove the cluster's present keys. */
static enum err require_backup(struct retire_task *task)
{
	const char *domain = task->options->domain.domain;
	return complain(&task->complaint, ERR_CONFIG,
	                "%s is a spare token, which does not know the cluster's present domain. "
	                "Take a backup now, or use the cluster's latest, and run `cratond -c %s "
	                "domain retire BACKUP%s%s`",
	                task->config->name, shell_word_quote(task->config->file).text,
	                domain ? " --domain " : "", domain ? shell_word_quote(domain).text : "");
}

/* A backup begins with its settings. prove_present verifies the file. */
static enum err read_backup(struct retire_task *task)
{
	if (task->backup < 0)
		return require_backup(task);

	const char *name = task->options->domain.backup;
	struct backup_reader *reader = NULL;
	enum err err = backup_reader_begin(task->backup, name, &reader, &task->complaint);

	while (err == ERR_OK) {
		const Craton__BackupRecord *record = NULL;
		err = backup_reader_next(reader, &record, &task->complaint);
		if (err != ERR_OK || !record ||
		    record->content_case != CRATON__BACKUP_RECORD__CONTENT_SETTING)
			break;

		const Craton__BackupSetting *setting = record->setting;
		err = domain_history_add_setting(
			&task->history, setting->name,
			&(struct bytes){ setting->value.data, setting->value.len });
		if (err != ERR_OK)
			complaint_set(&task->complaint,
			              "the former domains in %s cannot be read (%s)", name,
			              err_name(err));
	}

	backup_reader_close(reader);
	return err;
}

static enum err read_state(struct retire_task *task)
{
	const struct node_config *config = task->config;
	enum err err = service_user_become(task->options->config, task->options->so_pin,
	                                   &task->complaint);
	if (err == ERR_OK)
		err = replace_lock_domains(config, &task->lock, &task->complaint);
	if (err != ERR_OK)
		return err;

	if (!state_folder_is_claimed(config->state_folder))
		return complain(&task->complaint, ERR_CONFIG,
		                "%s holds no node's state, so the cluster's domains are not known. "
		                "Let this node join first",
		                config->state_folder);

	/* The folder then has two states, and each may need its own domain. */
	if (path_exists(path_join(config->state_folder, "adopted")))
		return complain(&task->complaint, ERR_CONFIG,
		                "%s has contents that take effect at the node's next start. "
		                "Restart the node first",
		                config->state_folder);

	/* Such a state names the old domain as the present one, and --domain would remove the new.
	 */
	uint64_t later_era = 0;
	err = left_behind_read(config->state_folder, &later_era, &task->complaint);
	if (err != ERR_OK)
		return err;
	if (later_era)
		return complain(&task->complaint, ERR_REFUSED,
		                "the cluster went on without node %s, so its state may not name "
		                "the present domain. Let this node join again first",
		                config->name);

	return domain_history_read(config->state_folder, &task->history, &task->complaint);
}

/* Checks that the present domain works in this token, and that it has made the backup. */
static enum err prove_present(struct retire_task *task)
{
	struct domain *present = NULL;
	uint8_t hash[SHA256_SIZE];

	enum err err = domain_open_id(task->token, task->history.present, &present,
	                              &task->complaint);
	if (err == ERR_NOT_FOUND)
		return complain(&task->complaint, err,
		                "the token lacks the cluster's present domain %.16s, so nothing "
		                "was removed. Enrol it with --new-domain first",
		                hex_format(task->history.present, DOMAIN_ID_SIZE).text);

	if (err == ERR_OK && task->backup >= 0)
		err = backup_verify(present, task->backup, task->options->domain.backup, hash,
		                    &task->complaint);
	domain_close(present);
	return err;
}

static enum err open_token(struct retire_task *task)
{
	enum err err = domain_load_pin(task->config, &task->options->domain, &task->pin,
	                               &task->complaint);
	if (err != ERR_OK)
		return err;

	task->token_config = node_config_token(task->config, task->pin);
	task->token_config.preferred_domain = task->history.present;
	err = token_open(&task->token_config, &task->token, &task->complaint);
	return err == ERR_OK ? prove_present(task) : err;
}

/* ---- The choice */

static struct hex_text format_id(const struct domain_entry *entry)
{
	return entry->has_id ? hex_format(entry->id, DOMAIN_ID_SIZE)
	                     : (struct hex_text){ UNKNOWN_ID };
}

static bool is_present(const struct retire_task *task, const struct domain_entry *entry)
{
	return entry->has_id && memcmp(entry->id, task->history.present, DOMAIN_ID_SIZE) == 0;
}

static bool is_former(const struct retire_task *task, const struct domain_entry *entry)
{
	return entry->has_id && former_domains_find(&task->history.formers, entry->id);
}

static void choose_domain(struct retire_task *task, const struct domain_entry *entry)
{
	const char *kind = "unknown to this state; another state or cluster may need it";
	if (entry->is_unfinished) {
		kind = "left by an interrupted command";
	} else if (is_former(task, entry)) {
		kind = "a former domain";
		task->has_former = true;
	}

	task->chosen.entries[task->chosen.count++] = *entry;
	refound_show("remove", "%s, %s", format_id(entry).text, kind);
}

static enum err choose_named(struct retire_task *task, const struct domain_list *list,
                             const char *prefix)
{
	const struct domain_entry *entry = NULL;
	enum err err = domain_list_match(list, prefix, &entry, &task->complaint);
	if (err != ERR_OK)
		return err;
	if (is_present(task, entry))
		return complain(&task->complaint, ERR_REFUSED,
		                "%s is the cluster's present domain%s, which is never retired",
		                prefix, task->config->is_spare ? " according to this backup" : "");

	choose_domain(task, entry);
	return ERR_OK;
}

static void show_kept(const struct domain_entry *entry)
{
	json_append(json_result_list("kept"), json_from_text(format_id(entry).text));
	if (entry->has_id)
		refound_show(
			"keep",
			"%s, not a predecessor of the present domain; only --domain removes it",
			format_id(entry).text);
	else
		refound_show("keep",
		             "the incomplete keys of domain number %u; remove them with the "
		             "token's own tool",
		             entry->number);
}

/* A domain that came after the present one is kept. Otherwise a backup that was forged with a
 * stolen old token could name the new domain as a former one. */
static enum err choose_domains(struct retire_task *task)
{
	struct domain_list list;
	enum err err = domain_list_read(task->token, &list, &task->complaint);
	if (err != ERR_OK)
		return err;
	if (task->options->domain.domain)
		return choose_named(task, &list, task->options->domain.domain);

	bool is_earlier = true;
	for (size_t i = 0; i < list.count; i++) {
		const struct domain_entry *entry = &list.entries[i];
		if (is_present(task, entry) && !entry->is_unfinished)
			is_earlier = false;
		else if (entry->is_unfinished || (is_earlier && is_former(task, entry)))
			choose_domain(task, entry);
		else
			show_kept(entry);
	}
	return ERR_OK;
}

/* ---- The conditions that --force lifts */

/* The trial runs in a child process, which needs the token for itself. */
static enum err try_backup(struct retire_task *task)
{
	token_close(task->token);
	task->token = NULL;

	enum err err = backup_trial_run(task->config, &task->token_config, task->backup,
	                                task->options->domain.backup, &task->complaint);
	return err == ERR_OK ? token_open(&task->token_config, &task->token, &task->complaint)
	                     : err;
}

static void review_removal(struct retire_task *task)
{
	CK_TOKEN_INFO info = token_info(task->token);
	struct path label = path_format("%s", TOKEN_TEXT(info.label));
	struct path serial = path_format("%s", TOKEN_TEXT(info.serialNumber));
	const struct removal removal = {
		.config = task->config,
		.label = label.text,
		.serial = serial.text,
		.history = &task->history,
		.retired = &task->chosen,
		.is_named = task->options->domain.domain != nullptr,
	};

	removal_review(&removal, &task->review);
}

static enum err check_dispensable(struct retire_task *task)
{
	review_removal(task);
	if (task->options->is_force && !task->review.is_final)
		return ERR_OK;

	if (*task->review.objection.text)
		return complain(&task->complaint, ERR_REFUSED, "%s", task->review.objection.text);
	if (!task->has_former)
		return ERR_OK;
	if (task->backup >= 0)
		return try_backup(task);

	const struct former_domains *formers = &task->history.formers;
	uint64_t kept_index = backup_loss_get_kept_index(&task->history.backup_loss,
	                                                 task->history.backup_index);
	if (kept_index < formers->list[formers->count - 1].next_era)
		return complain(&task->complaint, ERR_REFUSED,
		                "node %s has no record of a backup under the new domain keys, or a "
		                "backup job may have lost it. Its token would then open no backup "
		                "at all. Run `craton backup save FILE` first, or add --force",
		                task->config->name);
	return ERR_OK;
}

/* ---- The removal */

static enum err confirm_removal(struct retire_task *task)
{
	printf("\nThis cannot be undone. The token will no longer open a backup or an old state "
	       "that is sealed under these keys.\n"
	       "If you may need those, let one offline token keep the keys. Make sure that a "
	       "second token has the present domain.\n");
	bool knows_holders = live_cluster_uses_domain(&task->review.live, task->history.present);
	removal_print_review(&task->review,
	                     knows_holders ? "Other tokens with the present domain" : NULL);
	fflush(stdout);

	if (task->options->restore.is_yes)
		return ERR_OK;
	return prompt_yes("\nRemove these domain keys from the token? Type yes:", &task->complaint);
}

static enum err retire_kept_state(struct retire_task *task, const struct domain_entry *entry)
{
	if (task->config->is_spare || !is_former(task, entry))
		return ERR_OK;

	const struct former_domain *former = former_domains_find(&task->history.formers, entry->id);
	return old_states_retire(task->config->state_folder, former->next_era, &task->complaint);
}

/* The record comes first, so that a kill cannot leave a removal without one. */
static enum err remove_domain(struct retire_task *task, const struct domain_entry *entry)
{
	struct hex_text id = format_id(entry);
	enum err err = command_audit_record_retirement(task->config, task->caller, id.text,
	                                               &task->complaint);
	if (err == ERR_OK)
		err = retire_kept_state(task, entry);
	if (err == ERR_OK)
		err = domain_remove(task->token, entry, &task->complaint);
	if (err != ERR_OK)
		return err;

	printf("Removed the keys of domain %s.\n", id.text);
	json_append(json_result_list("retired"), json_from_text(id.text));
	return ERR_OK;
}

/* The cluster has not learned of this removal, and the backup may have been out of date. */
static void advise_spare_check(const struct retire_task *task)
{
	if (task->config->is_spare && !task->review.live.status)
		printf("The cluster does not know of this removal, so `craton checkup` still "
		       "counts this spare as checked. Take a new backup, and check the spare with "
		       "`cratond -c %s domain show BACKUP`.\n",
		       shell_word_quote(task->config->file).text);
}

static enum err remove_chosen(struct retire_task *task)
{
	enum err err = check_dispensable(task);
	if (err == ERR_OK)
		err = confirm_removal(task);
	if (err != ERR_OK)
		return err;

	for (size_t i = 0; err == ERR_OK && i < task->chosen.count; i++)
		err = remove_domain(task, &task->chosen.entries[i]);

	/* SoftHSM does not sync a removal, so a power failure could bring the keys back. */
	sync();
	if (err == ERR_OK)
		advise_spare_check(task);
	return err;
}

/* With an outdated backup, a spare would keep the very keys that the operator wants to remove. */
static enum err report_no_change(struct retire_task *task)
{
	const struct live_cluster *live = &task->review.live;
	if (task->config->is_spare)
		review_removal(task);

	if (live->status && !live_cluster_uses_domain(live, task->history.present))
		return complain(&task->complaint, ERR_REFUSED,
		                "the cluster uses domain %.16s now, so this backup is not its "
		                "latest; nothing was removed. Run `craton backup save FILE`, and "
		                "name that file",
		                hex_format(live->status->domain.data, DOMAIN_ID_SIZE).text);

	printf("The token holds no predecessor of this domain. Nothing was changed.\n");
	return ERR_OK;
}

/* A spare gets no such advice, because with an old backup it would name the cluster's domain. */
static void advise_on_kept(const struct retire_task *task)
{
	json_t *kept = json_result_list("kept");
	for (size_t i = 0; i < json_array_size(kept) && !task->config->is_spare; i++) {
		const char *id = json_string_value(json_array_get(kept, i));
		if (strcmp(id, UNKNOWN_ID) != 0)
			printf("The token keeps domain %.16s. If you need none of its states and "
			       "backups, run `cratond -c %s domain retire --domain %.16s`.\n",
			       id, shell_word_quote(task->config->file).text, id);
	}
}

static enum err retire_domains(struct retire_task *task)
{
	struct hex_text present = hex_format(task->history.present, DOMAIN_ID_SIZE);
	refound_show("present", "%s", present.text);
	json_put_text(json_result(), "domain", present.text);
	json_result_list("retired");
	json_result_list("kept");
	json_result_list("old_states");

	enum err err = choose_domains(task);
	if (err != ERR_OK)
		return err;

	json_put_bool(json_result(), "changed", task->chosen.count > 0);
	if (task->chosen.count)
		err = remove_chosen(task);
	else
		err = report_no_change(task);

	/* The old states are the way back as long as the token may have their keys. */
	bool are_formers_gone = err == ERR_OK && !task->options->domain.domain;
	if (are_formers_gone && !task->config->is_spare)
		old_states_show(task->config);
	if (err == ERR_OK)
		advise_on_kept(task);
	return err;
}

int retire_run(const struct options *options)
{
	struct retire_task task = {
		.options = options,
		.config = options->config,
		.caller = getuid(),
		.backup = -1,
		.lock = -1,
	};
	enum err err = ERR_OK;

	if (options->domain.backup)
		err = backup_open(options->domain.backup, &task.backup, &task.complaint);
	if (err == ERR_OK)
		err = task.config->is_spare ? read_backup(&task) : read_state(&task);
	if (err == ERR_OK)
		err = open_token(&task);
	if (err == ERR_OK)
		err = retire_domains(&task);

	removal_finish_review(&task.review);
	token_close(task.token);
	secret_destroy(task.pin);
	former_domains_finish(&task.history.formers);
	if (task.backup >= 0)
		close(task.backup);
	if (task.lock >= 0)
		close(task.lock);

	fflush(stdout);
	return exit_report(err, &task.complaint);
}
