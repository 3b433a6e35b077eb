#include "backend/domain/domain_list.h"
#include "backend/domain/own_objects.h"
#include "common/base/escape.h"
#include "common/base/file.h"
#include "common/base/write/place.h"
#include "common/base/log/report.h"
#include "common/base/terminal/progress.h"
#include "common/base/terminal/prompt.h"
#include "common/base/text/format.h"
#include "common/cryptoki/attribute/portable.h"
#include "tools/commands/domain/domain_private.h"
#include "tools/commands/extract/extract_private.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

/* The exit status if the domain keys are removed, but the token lacks some objects. */
#define EXIT_INCOMPLETE 1

static struct path locate_file(const struct extraction *task, const char *name)
{
	return path_join(path_parent(task->config->file).text, name);
}

/* ---- The record. A spare has no state folder, and its host may have no syslog. */

static enum err refuse_log(struct extraction *task)
{
	return complain(&task->complaint, ERR_IO,
	                "the record %s cannot be written: %s; make its folder writable, or use a "
	                "copy of the settings in another one",
	                locate_file(task, EXTRACT_LOG_FILE).text, file_strerror(errno));
}

static enum err open_log(struct extraction *task)
{
	if (task->options->is_dry_run)
		return ERR_OK;

	task->log_fd = file_open(locate_file(task, EXTRACT_LOG_FILE).text,
	                         O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK, 0600);
	return task->log_fd >= 0 ? ERR_OK : refuse_log(task);
}

/* Returns false if the file cannot be written. */
static bool record_step(const struct extraction *task, const char *step, const char *reason)
{
	const char *slot = task->slot.label ? task->slot.label : task->options->slot;
	const char *backup = task->options->restore.backup;
	const char *keys = task->is_domain_removed ? "removed" : "kept";
	size_t placed = task->placed + task->found, missing = task->failed + task->resident;
	if (task->options->is_dry_run)
		return true;

	report_to_syslog(true);
	report_line(LOG_INFO_LINE, "audit", NULL,
	            "slot extraction step=%s slot=\"%s\" token=\"%s\" client=uid:%u placed=%zu "
	            "missing=%zu domain_keys=%s reason=\"%s\"",
	            step, slot, task->token_label.text, getuid(), placed, missing, keys, reason);
	if (task->log_fd < 0)
		return true;

	struct path raw =
		path_format("extraction %s client=uid:%u placed=%zu missing=%zu domain_keys=%s "
	                    "token=\"%s\" serial=\"%s\" slot=\"%s\" backup=\"%s\" reason=\"%s\"",
	                    step, getuid(), placed, missing, keys, task->token_label.text,
	                    task->token_serial.text, slot, backup, reason);
	char text[2048];
	escape_controls(text, sizeof text, raw.text);

	struct date_text now = date_format(clock_wall_ms(), "%Y-%m-%dT%H:%M:%SZ", "");
	struct path line = path_format("%s %s\n", now.text, text);
	return file_write_all(task->log_fd, (const uint8_t *)line.text, strlen(line.text)) &&
	       fsync(task->log_fd) == 0;
}

/* ---- Steps that change nothing in the token */

static enum err refuse_node_settings(struct extraction *task)
{
	if (task->config->is_spare)
		return ERR_OK;

	return complain(&task->complaint, ERR_REFUSED,
	                "%s has the settings of node %s, and a node's token must keep its domain "
	                "keys; " EXTRACT_ADVICE_SPARE,
	                task->config->file, task->config->name);
}

static enum err open_backup(struct extraction *task)
{
	return backup_open(task->options->restore.backup, &task->backup_fd, &task->complaint);
}

static enum err open_token(struct extraction *task)
{
	struct secret *pin = NULL;
	enum err err = domain_load_pin(task->config, &task->options->domain, &pin,
	                               &task->complaint);
	if (err != ERR_OK)
		return err;

	struct token_config settings = node_config_token(task->config, pin);
	err = token_open(&settings, &task->token, &task->complaint);
	secret_destroy(pin);
	if (err != ERR_OK)
		return err;

	CK_TOKEN_INFO info = token_info(task->token);
	task->token_label = path_format("%s", TOKEN_TEXT(info.label));
	task->token_serial = path_format("%s", TOKEN_TEXT(info.serialNumber));
	return ERR_OK;
}

static enum err borrow_session(struct extraction *task, CK_SESSION_HANDLE *out)
{
	CK_RV rv = token_borrow(task->token, out);
	if (rv == CKR_OK)
		return ERR_OK;
	return module_complain(token_module(task->token), &task->complaint,
	                       "no session can be opened", rv);
}

static enum err check_token(struct extraction *task)
{
	CK_SESSION_HANDLE session;
	enum err err = borrow_session(task, &session);
	if (err != ERR_OK)
		return err;

	err = extract_check_token(task, session);
	if (err == ERR_OK)
		err = own_objects_check_removal(token_module(task->token), session,
		                                &task->complaint);
	token_return(task->token, session, CKR_OK);
	return err;
}

/* Each token has its own journal, because the settings can be edited to name another token. */
static enum err open_journal(struct extraction *task)
{
	CK_TOKEN_INFO info = token_info(task->token);
	const struct bytes parts[] = { { info.label, sizeof info.label },
		                       { info.serialNumber, sizeof info.serialNumber } };
	uint8_t digest[SHA256_SIZE];
	sha256(parts, 2, digest);

	struct path name = path_format("extract-%s.journal", hex_format(digest, 8).text);
	task->journal_file = locate_file(task, name.text);
	return journal_open(task->journal_file.text, !task->options->is_dry_run, &task->journal,
	                    &task->complaint);
}

static enum err open_domain(struct extraction *task)
{
	enum err err = backup_open_domain(task->token, task->backup_fd, &task->domain,
	                                  &task->complaint);
	if (err == ERR_OK)
		domain_set_held(task->domain, task->config->wishes.node_generated, 0);

	bool lacks_keys = err == ERR_NOT_FOUND || err == ERR_CONFIG;
	if (lacks_keys && journal_find(&task->journal, JOURNAL_SLOT).step == JOURNAL_PLACED)
		return ERR_OK;
	return err;
}

/* Returns the entry that marks the end of the placement from this backup. */
static struct journal_entry find_completion(const struct extraction *task)
{
	uint8_t hash[SHA256_SIZE], mac[SHA256_SIZE];
	struct id id;

	backup_reader_seal(task->slot.reader, hash, mac);
	id_from_bytes(&id, hash, ID_SIZE);
	return journal_find(&task->journal, id);
}

/* The application's PIN would open the keys that an earlier run has left of another slot. */
static enum err refuse_second_slot(struct extraction *task)
{
	struct journal_entry earlier = journal_find(&task->journal, JOURNAL_SLOT);
	if (earlier.step == JOURNAL_NONE || earlier.number == task->slot.id)
		return ERR_OK;

	return complain(&task->complaint, ERR_REFUSED,
	                "an earlier run has put keys of the slot with id %u into token %s, and "
	                "each slot needs its own token; " EXTRACT_ADVICE_SPARE
	                ". If you have erased those keys, delete %s",
	                earlier.number, task->token_label.text, task->journal_file.text);
}

/* A token keeps its serial number, and so its journal, when it is initialised again. */
static enum err refuse_emptied_token(struct extraction *task)
{
	size_t placed = task->slot.object_count - task->failed, count;
	CK_RV rv = placement_count_objects(task->token, &count);
	if (rv != CKR_OK)
		return module_complain(token_module(task->token), &task->complaint,
		                       "its objects can't be listed", rv);
	if (count >= placed)
		return ERR_OK;

	return complain(&task->complaint, ERR_REFUSED,
	                "token %s has lost objects since the extraction (%zu then, %zu now), and "
	                "is no longer in a domain; " EXTRACT_ADVICE_SPARE,
	                task->token_label.text, placed, count);
}

/* Once the removal of the domain keys has begun, a run needs the same backup as well as the same
 * slot. */
static enum err check_repetition(struct extraction *task)
{
	uint32_t earlier_slot = journal_find(&task->journal, JOURNAL_SLOT).number;
	struct journal_entry completion = find_completion(task);
	if (task->domain)
		return refuse_second_slot(task);

	if (earlier_slot != task->slot.id || completion.step != JOURNAL_PLACED)
		return complain(&task->complaint, ERR_REFUSED,
		                "token %s is no longer in a domain, because another slot or backup "
		                "was extracted into it (see %s); " EXTRACT_ADVICE_SPARE,
		                task->token_label.text, locate_file(task, EXTRACT_LOG_FILE).text);

	task->failed = completion.number;
	return refuse_emptied_token(task);
}

static void review_removal(struct extraction *task)
{
	const Craton__BackupHead *head = backup_reader_head(task->slot.reader);
	struct domain_history history = { .backup_index = 0 };
	id_from_bytes(&history.cluster, head->cluster.data, head->cluster.len);
	if (head->domain.len == sizeof history.present)
		memcpy(history.present, head->domain.data, sizeof history.present);

	const struct removal removal = {
		task->config,
		task->token_label.text,
		task->token_serial.text,
		&history,
		.recorded = { head->members, head->n_members, task->slot.spares,
		              task->slot.spare_count },
	};
	removal_review(&removal, &task->review);
}

static enum err confirm_extraction(struct extraction *task)
{
	enum err err = ERR_OK;
	review_removal(task);
	extract_print_plan(task);
	if (task->options->is_dry_run)
		return ERR_OK;

	if (!task->options->restore.is_yes)
		err = prompt_yes("Place the slot's objects, and remove the domain keys from this "
		                 "token? (yes/no)",
		                 &task->complaint);
	if (err != ERR_OK)
		return err;

	if (!record_step(task, "begun", ""))
		return refuse_log(task);

	task->is_confirmed = true;
	return ERR_OK;
}

/* ---- Steps that change the token */

/* Places either the private and secret keys, or all other objects. */
static enum err place_some(struct extraction *task, struct placement *placement, bool takes_keys)
{
	struct progress_lines lines = { .next = 0 };

	for (size_t i = 0; i < task->slot.object_count; i++) {
		const Craton__Object *object = task->slot.objects[i];
		struct attribute_list attributes = object_list(object);
		struct placement_result result;
		if (portable_is_wrapped(&attributes) != takes_keys)
			continue;

		enum err err = placement_add(placement, object, &result, &task->complaint);
		if (err != ERR_OK)
			return err;
		extract_report_object(task, object, &result);

		size_t done = task->placed + task->found + task->failed + task->resident;
		struct path line = path_format("%zu of %zu objects", done, task->slot.object_count);
		if (progress_take_line(&lines, line.text))
			fprintf(stderr, "cratond: %s\n", line.text);
	}
	return ERR_OK;
}

/* The keys go first. If the token fills up, a public object is easier to replace. */
static enum err place_objects(struct extraction *task)
{
	const struct journal_entry begun = { JOURNAL_SLOT, JOURNAL_BEGUN, task->slot.id };
	struct placement *placement = NULL;
	if (!task->domain) {
		if (task->failed)
			printf("not placed: %zu of the objects, which the earlier run has listed\n",
			       task->failed);
		return ERR_OK;
	}

	enum err err = journal_add(&task->journal, begun, false, &task->complaint);
	if (err == ERR_OK)
		err = placement_begin(task->domain, &task->journal, task->options->is_dry_run,
		                      &placement, &task->complaint);
	if (err == ERR_OK)
		err = place_some(task, placement, true);
	if (err == ERR_OK)
		err = place_some(task, placement, false);
	if (err == ERR_OK) {
		task->other_keys = placement_count_other_keys(placement);
		extract_print_totals(task);
	}

	placement_end(placement);
	fflush(stdout);
	return err;
}

static enum err complete_placement(struct extraction *task)
{
	if (!task->domain)
		return ERR_OK;
	if (task->failed && !task->options->accepts_missing)
		return complain(&task->complaint, ERR_BUSY,
		                "%zu of the objects cannot be placed; remove the causes and repeat "
		                "the command, or add --accept-missing to finish without them",
		                task->failed);
	if (task->other_keys && !task->options->accepts_missing)
		return complain(
			&task->complaint, ERR_BUSY,
			"the token has %zu other keys, which the application's PIN would open "
			"too; remove them with the token's tools and repeat the command, or "
			"add --accept-missing to finish with them",
			task->other_keys);

	/* A module may not sync its files. The objects must be on disk before the journal calls
	 * them complete, and before the token loses the keys that could place them again. */
	if (!task->options->is_dry_run)
		sync();

	const struct journal_entry slot = { JOURNAL_SLOT, JOURNAL_PLACED, task->slot.id };
	const struct journal_entry completion = { find_completion(task).id, JOURNAL_PLACED,
		                                  (uint32_t)(task->failed + task->resident) };
	enum err err = journal_add(&task->journal, completion, false, &task->complaint);
	if (err != ERR_OK)
		return err;
	return journal_add(&task->journal, slot, true, &task->complaint);
}

/* This comes before the removal, so that a kill cannot leave an empty token on record as a good
 * spare. An extraction must also work without the cluster, so a failure is only a warning. */
static enum err unregister_spare(struct extraction *task)
{
	struct live_cluster *live = &task->review.live;
	struct complaint why = { "" };
	if (!live->status || task->options->is_dry_run)
		return ERR_OK;

	Craton__SpareToken *spare = live_cluster_find_spare(live, task->token_label.text,
	                                                    task->token_serial.text);
	task->is_unregistered = !spare || live_cluster_remove_spare(live, spare, &why) == ERR_OK;
	if (!task->is_unregistered)
		fprintf(stderr, "cratond: warning: the cluster still lists spare token %s: %s\n",
		        spare->name, why.text);
	return ERR_OK;
}

/* Tries to open the domain, as every command that reads a backup must. */
static enum err verify_removal(struct extraction *task)
{
	struct complaint why = { "it still opens the backup" };
	if (domain_open(task->token, &task->domain, &why) != ERR_NOT_FOUND)
		return complain(&task->complaint, ERR_TOKEN,
		                "the token has not left the domain: %s; repeat the command",
		                why.text);

	task->is_domain_removed = true;
	return ERR_OK;
}

/* The backup's domain goes last, so that a repeated run finds either that domain or none. */
static enum err remove_other_domains(struct extraction *task)
{
	struct domain_list list;
	if (!task->domain || !domain_count_others(task->domain) || task->options->is_dry_run)
		return ERR_OK;

	enum err err = check_token(task);
	if (err == ERR_OK)
		err = domain_list_read(task->token, &list, &task->complaint);

	for (size_t i = 0; err == ERR_OK && i < list.count; i++)
		if (list.entries[i].number != domain_number(task->domain))
			err = domain_remove(task->token, &list.entries[i], &task->complaint);
	return err;
}

static enum err remove_domain(struct extraction *task)
{
	CK_SESSION_HANDLE session;
	if (task->options->is_dry_run) {
		printf("This was a dry run; nothing was changed.\n");
		return ERR_OK;
	}

	domain_close(task->domain);
	task->domain = NULL;
	enum err err = borrow_session(task, &session);
	if (err != ERR_OK)
		return err;

	/* A node may have started with the token since the first check. */
	err = extract_check_token(task, session);
	if (err == ERR_OK)
		err = own_objects_remove(token_module(task->token), session, &task->complaint);
	token_return(task->token, session, CKR_OK);

	/* A power failure must not bring the domain keys back into an application's token. */
	sync();
	return err == ERR_OK ? verify_removal(task) : err;
}

/* ---- The command */

static int report_ending(struct extraction *task, enum err err)
{
	size_t missing = task->failed + task->resident;
	int status = exit_report(err, &task->complaint);
	if (status == EX_OK && missing)
		status = EXIT_INCOMPLETE;

	const char *reason = err == ERR_OK ? "" : task->complaint.text;
	if (!record_step(task, task->is_confirmed ? "ended" : "refused", reason))
		exit_report(refuse_log(task), &task->complaint);
	extract_print_ending(task);

	/* A script needs the list of the missing objects, although the status is not 0. */
	if (missing && !json_result_print())
		return EX_IOERR;
	return status;
}

int extract_run(const struct options *options)
{
	static enum err (*const steps[])(struct extraction *) = {
		refuse_node_settings,
		open_log,
		open_backup,
		open_token,
		check_token,
		open_journal,
		open_domain,
		extract_load_slot,
		extract_check_members,
		check_repetition,
		confirm_extraction,
		place_objects,
		complete_placement,
		unregister_spare,
		remove_other_domains,
		remove_domain,
		NULL,
	};
	struct extraction task = {
		.options = options,
		.config = options->config,
		.backup_fd = -1,
		.log_fd = -1,
		.journal.fd = -1,
	};

	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && steps[i]; i++)
		err = steps[i](&task);
	int status = report_ending(&task, err);

	removal_finish_review(&task.review);
	extract_free_slot(&task.slot);
	domain_close(task.domain);
	token_close(task.token);
	journal_close(&task.journal);
	if (task.backup_fd >= 0)
		close(task.backup_fd);
	if (task.log_fd >= 0)
		close(task.log_fd);
	return status;
}
