/* The conditions on the state that `cratond domain replace` converts. A recovery accepts a state
 * that may lack changes, because no better one is left. A replacement must lose nothing. */
#include "common/base/state/disk_budget.h"
#include "common/base/text/shell_word.h"
#include "node/daemon/node_id.h"
#include "node/last_run.h"
#include "store/cluster/backup_mark.h"
#include "tools/commands/replace/replace_private.h"
#include <stdio.h>
#include <string.h>

#define MIB (UINT64_C(1) << 20)

/* At the peak the disk holds the new directory, its write-ahead log, and its snapshot both plain
 * and compressed. The copy of the old state later takes the place of two of these. */
#define DIRECTORY_COPIES 4

enum err replace_check_space(struct replace_task *task)
{
	const char *folder = task->config->state_folder;
	struct disk_usage usage;
	if (!disk_usage_measure(folder, &usage))
		return ERR_OK;

	uint64_t needed = DIRECTORY_COPIES * usage.directory + usage.logs + MIB;
	if (usage.free < needed)
		return complain(task->complaint, ERR_IO,
		                "the disk of %s has %" PRIu64
		                " MiB free, and the replacement needs %" PRIu64
		                " MiB. Free some space, and repeat this command",
		                folder, usage.free / MIB, needed / MIB + 1);

	/* A snapshot is rarely larger than its directory. */
	usage.free -= 2 * usage.directory + usage.logs;
	if (disk_budget_directory(&usage) < usage.directory)
		fprintf(stderr,
		        "cratond: warning: the disk of %s is so full that the cluster may refuse "
		        "new keys until you move the old state to another disk\n",
		        folder);
	return ERR_OK;
}

static enum err refuse_state(struct replace_task *task, const char *reason)
{
	return complain(task->complaint, ERR_REFUSED,
	                "the state of node %s may lack keys: %.300s. Replace the domain keys on "
	                "another node. If no better state is left, first accept the loss with: "
	                "cratond -c %s recover",
	                task->config->name, reason, shell_word_quote(task->config->file).text);
}

static enum err check_folder(struct replace_task *task)
{
	const struct recovery *recovery = &task->recovery;

	if (recovery->self == &recovery->heir)
		return refuse_state(task, "it is a copy of a witness's folder");
	if (*recovery->log_damage.text)
		return refuse_state(task, recovery->log_damage.text);
	if (*recovery->directory_damage.text)
		return refuse_state(task, recovery->directory_damage.text);
	if (recovery->later_era > task->last.era)
		return refuse_state(task, "the cluster went on without this node, in a later era");

	/* The mark outlasts a recovery, until the node's next start. */
	if (node_id_is_removed(task->config) && task->last.index != task->last.era)
		return refuse_state(task, "the node was removed from its cluster");
	return ERR_OK;
}

static enum err read_domains(struct replace_task *task)
{
	struct directory *directory = task->recovery.refound.directory;
	struct buf id;
	buf_init(&id, DOMAIN_ID_SIZE);

	enum err err = directory_setting(directory, SETTING_DOMAIN, &id);
	bool has_domain = err == ERR_OK && id.size == DOMAIN_ID_SIZE;
	if (has_domain)
		memcpy(task->old_id, id.data, DOMAIN_ID_SIZE);
	buf_finish(&id);
	if (!has_domain)
		return complain(task->complaint, ERR_CONFIG,
		                "%s names no domain, so this node has never served. Start the "
		                "cluster first",
		                task->config->state_folder);

	err = directory_former_domains(directory, &task->formers);
	if (err != ERR_OK)
		return complain(task->complaint, err,
		                "the cluster's former domains cannot be read (%s)", err_name(err));
	return ERR_OK;
}

enum err replace_read_state(struct replace_task *task)
{
	const struct refound *refound = &task->recovery.refound;
	enum err err = recovery_read_folder(&task->recovery);
	if (err != ERR_OK)
		return err;

	task->last = directory_last_place(refound->directory);
	err = check_folder(task);
	if (err == ERR_OK)
		err = read_domains(task);
	if (err == ERR_OK)
		err = last_run_open(task->config->state_folder, refound->secret, false,
		                    &task->last_run, task->complaint);
	return err;
}

/* The command that begins an era counts as the folder's first run. */
static bool has_run_in_era(const struct replace_task *task)
{
	return task->last.index != task->last.era || last_run_count(task->last_run).runs > 1;
}

const struct former_domain *replace_find_completed(const struct replace_task *task)
{
	if (!task->formers.count || has_run_in_era(task))
		return NULL;

	const struct former_domain *latest = &task->formers.list[task->formers.count - 1];
	return latest->next_era == task->last.era ? latest : NULL;
}

/* A stolen token can forge a backup, and the conversion would vouch for its contents. But a cluster
 * that had to be restored must be able to get new keys, once its operator could inspect it. */
static enum err check_restored(struct replace_task *task)
{
	struct backup_mark mark;
	enum err err = directory_backup_mark(task->recovery.refound.directory, &mark);
	if (err != ERR_OK)
		return complain(task->complaint, err,
		                "the record of the last backup cannot be read (%s)", err_name(err));

	bool is_restored = task->last.era && mark.first_index == task->last.era &&
	                   mark.backup_index == task->last.era;
	if (!is_restored)
		return ERR_OK;

	if (!has_run_in_era(task))
		return complain(task->complaint, ERR_REFUSED,
		                "the state of node %s is only a restored backup, which may be old "
		                "or forged. Use a node that still has its own state. If none is "
		                "left, start this node, check its slots, keys and access lists, "
		                "stop it, and repeat this command",
		                task->config->name);

	fprintf(stderr,
	        "cratond: warning: this era may have begun with a restore. The holder of a stolen "
	        "token can forge a backup, so go on only if that file was kept safe\n");
	return ERR_OK;
}

enum err replace_check_history(struct replace_task *task)
{
	struct run_count count;
	uint64_t token_era = 0;

	enum err err = run_count_read(task->token, &count, task->complaint);
	if (err == ERR_OK)
		err = era_record_read(task->token, &token_era, task->complaint);
	if (err != ERR_OK)
		return err;

	const char *doubt = last_run_find_doubt(task->last_run, &count);
	if (doubt)
		return refuse_state(task, doubt);

	/* An operator who has put this state back and run it has given up the later era. */
	struct run_count own = last_run_count(task->last_run);
	bool has_run_last = id_equal(&own.folder, &count.folder);
	if (token_era > task->last.era && !has_run_last)
		return refuse_state(task, "its token has since served in a later era");

	/* Applications that have seen that era accept only a higher one. */
	task->recovery.later_era = token_era;
	return check_restored(task);
}

enum err replace_check_stopped(struct replace_task *task)
{
	const struct recovery *recovery = &task->recovery;
	const Craton__Member *running = running_member_find(
		&recovery->refound, recovery->members, recovery->member_count, recovery->self->id);
	if (!running)
		return ERR_OK;

	return complain(task->complaint, ERR_REFUSED,
	                "node %s runs at %s, and may have keys that this node lacks. Stop all "
	                "nodes, and compare their positions with --dry-run",
	                running->name, running->address);
}
