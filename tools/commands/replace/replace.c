/* The order of the steps of `cratond domain replace`. */
#include "common/base/state/state_next.h"
#include "node/daemon/node_id.h"
#include "node/last_run.h"
#include "tools/commands/replace/old_states.h"
#include "tools/commands/replace/replace_private.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

enum err replace_lock_domains(const struct node_config *config, int *fd,
                              struct complaint *complaint)
{
	*fd = open(config->state_folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (*fd < 0)
		return complain(complaint, ERR_IO, "%s: cannot be opened: %s", config->state_folder,
		                strerror(errno));

	/* A file system that cannot lock folders must not rule out both commands. */
	if (flock(*fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK)
		return ERR_OK;
	return complain(complaint, ERR_BUSY,
	                "`cratond domain replace` or `domain retire` is running for node %s; wait "
	                "until it has ended",
	                config->name);
}

static enum err begin_task(struct replace_task *task)
{
	const struct options *options = task->options;
	if (task->config->is_spare)
		return complain(task->complaint, ERR_CONFIG,
		                "%s has the settings of a spare token. Replace the domain keys on "
		                "a node, and then enrol the spare with --new-domain",
		                task->config->file);

	enum err err = node_id_find(options->config, task->complaint);
	if (err == ERR_OK)
		err = slot_pins_load(options->pins_file, &task->pins, task->complaint);
	if (err != ERR_OK)
		return err;

	err = refound_begin(&task->recovery.refound, options->config, options->so_pin);
	if (err == ERR_BUSY)
		return complain(task->complaint, err,
		                "node %s runs, or another command uses %s. Stop all nodes of the "
		                "cluster, and repeat this command",
		                task->config->name, task->config->state_folder);
	return err;
}

/* These steps are all that a dry run does. */
static enum err check_replacement(struct replace_task *task)
{
	struct directory *directory = task->recovery.refound.directory;
	enum err err = directory_count_sealed(directory, &task->counts, task->complaint);
	if (err != ERR_OK)
		return err;

	replace_show_state(task);
	err = replace_check_stopped(task);
	if (err == ERR_OK)
		err = replace_open_token(task);
	if (err == ERR_OK)
		err = replace_check_history(task);
	if (err == ERR_OK)
		err = replace_plan_domain(task);
	if (err == ERR_OK)
		err = replace_check_objects(task);
	if (err != ERR_OK)
		return err;

	replace_show_effects(task);
	err = slot_pins_list(task->pins, directory, task->complaint);
	if (err != ERR_OK)
		return err;
	return slot_pins_collect(task->pins, task->old_domain, !task->options->is_dry_run,
	                         task->complaint);
}

static enum err prepare_commit(struct replace_task *task, uint64_t *era)
{
	enum err err = replace_create_domain(task);
	if (err == ERR_OK)
		err = replace_convert_state(task, era);
	if (err == ERR_OK)
		err = old_states_keep(task->config->state_folder, task->recovery.refound.next, *era,
		                      task->complaint);
	if (err != ERR_OK)
		return err;

	/* A module may not sync its files, and PKCS#11 does not tell where it keeps them. The
	 * new state must not reach the disk before the only keys that open it. */
	replace_close_token(task);
	sync();

	/* The conversion can take minutes, in which a member may have been started. */
	return replace_check_stopped(task);
}

static enum err perform_replacement(struct replace_task *task)
{
	const char *folder = task->config->state_folder;
	uint64_t era = 0;

	enum err err = prepare_commit(task, &era);
	if (err != ERR_OK) {
		/* The token may need the space that the new state takes. */
		state_next_drop(folder);
		replace_discard_domain(task);
		fprintf(stderr,
		        "The domain keys were not replaced. The cluster can start as it was.\n");
		return err;
	}

	/* A failure from here on may have committed, so the new keys stay. */
	err = state_next_adopt(folder, task->complaint);
	if (err != ERR_OK)
		return err;

	json_put_bool(json_result(), "changed", true);
	replace_show_result(task, era);
	slot_pins_report(task->pins, true);
	return ERR_OK;
}

static void report_completed(struct replace_task *task, const struct former_domain *former)
{
	memcpy(task->new_id, task->old_id, DOMAIN_ID_SIZE);
	memcpy(task->old_id, former->id, DOMAIN_ID_SIZE);

	printf("An earlier run of this command is complete, and this one has changed nothing.\n"
	       "`craton status` will name the PINs that were left for later. Another replacement "
	       "is possible once the node has run.\n");
	replace_show_result(task, former->next_era);
}

static enum err run_steps(struct replace_task *task)
{
	enum err err = replace_check_space(task);
	if (err == ERR_OK)
		err = replace_read_state(task);
	if (err != ERR_OK)
		return err;

	json_put_bool(json_result(), "changed", false);
	const struct former_domain *completed = replace_find_completed(task);
	if (completed) {
		report_completed(task, completed);
		return ERR_OK;
	}

	err = check_replacement(task);
	if (err != ERR_OK)
		return err;

	replace_show_doubts(task);
	if (task->options->is_dry_run) {
		slot_pins_report(task->pins, false);
		printf("\nThis token opens every object. Nothing was changed.\n");
		return ERR_OK;
	}

	err = refound_confirm(&task->recovery.refound,
	                      "\nReplace the domain keys, and go on from this node? Type yes:",
	                      task->options->restore.is_yes);
	return err == ERR_OK ? perform_replacement(task) : err;
}

int replace_run(const struct options *options)
{
	struct replace_task task = { .options = options, .config = options->config };
	int lock = -1;
	task.complaint = &task.recovery.refound.complaint;

	enum err err = begin_task(&task);
	if (err == ERR_OK)
		err = replace_lock_domains(task.config, &lock, task.complaint);
	if (err == ERR_OK)
		err = run_steps(&task);

	replace_close_token(&task);
	secret_destroy(task.pin);
	slot_pins_destroy(task.pins);
	last_run_close(task.last_run);
	former_domains_finish(&task.formers);
	if (lock >= 0)
		close(lock);
	return recovery_end(&task.recovery, err);
}
