/* Damage in the files of consensus and of the state machine (raft/repair.h). */
#include "raft/consensus_private.h"

/* Free space, in copies of the state machine, below which a check does not unpack the snapshot. One
 * copy is for the check, and two are for a snapshot that is taken during it. */
#define SPARE_COPIES 3

bool repair_is_due(struct consensus *c, struct complaint *what)
{
	const struct machine_ops *ops = c->config.machine_ops;
	return ops->is_damaged && ops->is_damaged(c->config.machine, what);
}

void repair_report(struct consensus *c, enum stored_part part, const char *what)
{
	if (part == STORED_LOG)
		c->is_log_damaged = what != NULL;
	if (c->config.report_damage)
		c->config.report_damage(c->config.context, part, what);
}

void repair_ask_for_check(struct consensus *c)
{
	if (c->config.suspect_damage)
		c->config.suspect_damage(c->config.context);
}

static enum err check_contents(struct consensus *c, const char *path,
                               const struct snapshot_meta *meta, copy_checker *check, void *context,
                               struct complaint *complaint)
{
	char *plain = snapshots_scratch(c->snapshots);
	if (!plain)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	struct complaint what = { "" };
	enum err err = snapshots_unwrap_file(c->snapshots, path, meta->index, meta->term, plain,
	                                     complaint);
	if (err == ERR_OK) {
		err = check(context, plain, meta->index, &what);
		if (err != ERR_OK)
			complaint_set(complaint, "%s: %s", path, what.text);
	}

	file_remove(plain);
	return err;
}

enum err repair_check_new_snapshot(struct consensus *c, const char *path,
                                   const struct snapshot_meta *meta, struct complaint *complaint)
{
	copy_checker *check = c->config.machine_ops->check_copy;
	if (!check)
		return ERR_OK;

	enum err err = check_contents(c, path, meta, check, c->config.machine, complaint);
	complaint_drop_folder_advice(complaint);
	return err;
}

static enum err check_snapshot(struct consensus *c, const struct snapshot_meta *meta,
                               copy_checker *check, void *context, struct complaint *complaint)
{
	const struct machine_ops *ops = c->config.machine_ops;
	enum err err = snapshots_check_stored(c->snapshots, meta, complaint);
	if (err != ERR_OK || !check || meta->index != c->unchecked_snapshot)
		return err;

	uint64_t size = ops->size ? ops->size(c->config.machine) : 0;
	struct path path = snapshots_path(c->snapshots, meta->index, meta->term);
	err = snapshots_check_space(c->snapshots, SPARE_COPIES * size, complaint);
	if (err == ERR_OK)
		err = check_contents(c, path.text, meta, check, context, complaint);
	if (err == ERR_OK)
		c->unchecked_snapshot = 0;
	return err;
}

enum err consensus_check_snapshot(struct consensus *c, copy_checker *check, void *context,
                                  struct complaint *complaint)
{
	struct snapshot_meta meta;
	snapshots_get_newest(c->snapshots, &meta);
	uint64_t index = meta.index;
	if (!index)
		return ERR_OK;

	enum err err = check_snapshot(c, &meta, check, context, complaint);

	/* A snapshot that has replaced this one during the check was checked when it was made. */
	snapshots_get_newest(c->snapshots, &meta);
	return meta.index == index ? err : ERR_OK;
}

/* The driver takes no second snapshot of one index. In that case only the file is written again. */
void consensus_renew_snapshot(struct consensus *c, deadline_ms deadline)
{
	struct snapshot_meta meta;
	snapshots_get_newest(c->snapshots, &meta);

	if (c->applied > meta.index)
		/* The caller checks the snapshot again. */
		(void)consensus_snapshot(c, deadline, NULL);
	else
		consensus_task(c, TASK_REWRITE, NULL, NULL, NULL);
}
