#include "raft/refounding.h"
#include "common/base/file.h"
#include "common/base/state/state_folder.h"
#include "raft/driver/envelope.h"
#include "raft/log/load.h"
#include "raft/log/store.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define WHOLE_LOG UINT64_MAX

struct refounding_files {
	struct chain *chain;
	struct snapshots *snapshots;
};

static enum err open_folder(struct refounding_files *opened, const char *folder, uint64_t self,
                            const struct secret *secret, struct complaint *complaint)
{
	char *path = file_path(folder, "snapshots");
	*opened = (struct refounding_files){ .chain = chain_create(secret, self) };
	enum err err = path && opened->chain
	                       ? snapshots_open(path, secret, &opened->snapshots, complaint)
	                       : complain(complaint, ERR_NO_MEMORY, "out of memory");
	free(path);
	return err;
}

static void close_folder(struct refounding_files *opened)
{
	snapshots_close(opened->snapshots);
	chain_destroy(opened->chain);
}

/* ------------------------------------------------------------------ the old log */

static enum err restore_snapshot(const struct refounding_files *opened,
                                 const struct snapshot_meta *meta, const struct machine_ops *ops,
                                 void *machine, struct complaint *complaint)
{
	char *plain = snapshots_scratch(opened->snapshots);
	enum err err = plain ? snapshots_unwrap(opened->snapshots, meta->index, meta->term, plain,
	                                        complaint)
	                     : ERR_NO_MEMORY;
	if (err == ERR_OK) {
		struct path path = snapshots_path(opened->snapshots, meta->index, meta->term);
		err = ops->restore(machine, plain, meta->index);
		if (err == ERR_DAMAGED)
			/* Only the text is needed. */
			(void)complain_of_damage(complaint, path.text, "its contents are damaged");
		else if (err != ERR_OK)
			complaint_set(complaint, "%s cannot be restored (%s)", path.text,
			              err_name(err));
	}
	file_remove(plain);
	return err;
}

static enum err apply_entry(const struct machine_ops *ops, void *machine, uint64_t index,
                            const struct entry *entry)
{
	struct envelope envelope;
	if (entry->type != ENTRY_COMMAND || index <= ops->applied(machine))
		return ERR_OK;
	enum err err = envelope_open(entry, &envelope);
	struct committed committed = {
		.index = index,
		.time_ms = envelope.time_ms,
		.request = envelope.request,
		.data = envelope.data,
		.size = envelope.size,
	};
	return err == ERR_OK ? ops->apply(machine, &committed) : err;
}

static enum err apply_entries(const struct log_loaded *log, const struct machine_ops *ops,
                              void *machine, uint64_t last, struct consensus_past *out)
{
	const struct log_record *record = &log->record;
	enum err err = ERR_OK;
	for (uint64_t index = record->base_index + 1; err == ERR_OK && index <= last; index++) {
		const struct entry *entry = log->entries[index - record->base_index - 1];
		if (entry->type == ENTRY_CONFIGURATION)
			err = configuration_decode(entry->data, entry->size, &out->configuration);
		else
			err = apply_entry(ops, machine, index, entry);
	}
	return err == ERR_OK ? ops->flush(machine, last) : err;
}

static uint64_t find_term(const struct log_loaded *log, uint64_t index)
{
	const struct log_record *record = &log->record;
	if (index > record->base_index && index <= record->last_index)
		return log->entries[index - record->base_index - 1]->term;
	return index == log->snapshot.index ? log->snapshot.term : 0;
}

static enum err replay(const struct refounding_files *opened, const struct log_loaded *log,
                       const struct machine_ops *ops, void *machine, uint64_t last,
                       struct consensus_past *out, struct complaint *complaint)
{
	const struct log_record *record = &log->record;
	uint64_t applied = ops->applied(machine);
	if (applied > record->last_index)
		return complain(
			complaint, ERR_DAMAGED,
			"log.db ends at entry %llu, but directory.db has entries up to %llu",
			(unsigned long long)record->last_index, (unsigned long long)applied);
	if (last == WHOLE_LOG)
		last = record->last_index;
	if (last > record->last_index)
		return complain_of_damage(
			complaint, "log.db", "it ends at entry %llu, but entry %llu was applied",
			(unsigned long long)record->last_index, (unsigned long long)last);

	*out = (struct consensus_past){ .index = record->last_index,
		                        .term = record->term,
		                        .vote = record->vote,
		                        .last_term = find_term(log, record->last_index),
		                        .configuration = log->snapshot.configuration };
	enum err err = ERR_OK;
	if (record->has_snapshot && applied < log->snapshot.index)
		err = restore_snapshot(opened, &log->snapshot, ops, machine, complaint);
	if (err != ERR_OK)
		return err;

	err = apply_entries(log, ops, machine, last, out);
	return err == ERR_OK
	               ? err
	               : complain(complaint, err, "the entries of log.db can't be applied (%s)",
	                          err_name(err));
}

static enum err load(const char *folder, const struct refounding_files *opened,
                     struct log_loaded *out, struct complaint *complaint)
{
	char *log_path = file_path(folder, "log.db"),
	     *watermark_path = file_path(folder, "watermark");
	struct log_table table = { .path = NULL };
	struct watermark *watermark = NULL;
	struct watermark_mark mark;
	enum err err = log_path && watermark_path
	                       ? watermark_open(watermark_path, opened->chain, &watermark, &mark,
	                                        complaint)
	                       : complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (err == ERR_OK)
		err = log_table_open(log_path, opened->chain, &table, complaint);
	if (err == ERR_OK)
		err = log_load(&table, &mark, out, complaint);
	if (table.path)
		log_table_close(&table);
	watermark_close(watermark);
	free(log_path);
	free(watermark_path);
	return err == ERR_NOT_FOUND ? ERR_DAMAGED : err;
}

enum err consensus_replay(const char *folder, uint64_t self, const struct secret *secret,
                          const struct machine_ops *ops, void *machine, struct consensus_past *out,
                          struct complaint *complaint)
{
	return consensus_replay_until(folder, self, secret, ops, machine, WHOLE_LOG, out,
	                              complaint);
}

enum err consensus_replay_until(const char *folder, uint64_t self, const struct secret *secret,
                                const struct machine_ops *ops, void *machine, uint64_t last,
                                struct consensus_past *out, struct complaint *complaint)
{
	struct refounding_files opened;
	struct log_loaded log = { .entries = NULL };
	enum err err = open_folder(&opened, folder, self, secret, complaint);
	if (err == ERR_OK)
		err = load(folder, &opened, &log, complaint);
	if (err == ERR_OK) {
		err = replay(&opened, &log, ops, machine, last, out, complaint);
		log_loaded_release(&log);
	}
	close_folder(&opened);
	return err;
}

enum err consensus_read_term(const char *folder, uint64_t self, const struct secret *secret,
                             uint64_t index, uint64_t *term, struct complaint *complaint)
{
	struct log_loaded log = { .entries = NULL };
	struct refounding_files opened;

	enum err err = open_folder(&opened, folder, self, secret, complaint);
	if (err == ERR_OK)
		err = load(folder, &opened, &log, complaint);
	close_folder(&opened);
	if (err != ERR_OK)
		return err;

	*term = find_term(&log, index);
	log_loaded_release(&log);
	return ERR_OK;
}

/* ------------------------------------------------------------------ the new one */

static enum err take_snapshot(const struct refounding_files *opened, const char *folder,
                              const struct snapshot_meta *meta, const struct machine_ops *ops,
                              void *machine, struct complaint *complaint)
{
	char *plain = snapshots_scratch(opened->snapshots),
	     *wrapped = snapshots_scratch(opened->snapshots);
	uint64_t index = 0;
	enum err err = plain && wrapped ? ops->snapshot(machine, plain, &index) : ERR_NO_MEMORY;
	if (err == ERR_OK && index != meta->index)
		err = ERR_BEHIND;
	if (err != ERR_OK)
		complaint_set(complaint, "no snapshot can be made in %s (%s): is the disk full?",
		              folder, err_name(err));
	if (err == ERR_OK)
		err = snapshots_wrap(opened->snapshots, meta, plain, wrapped, complaint);
	if (err == ERR_OK)
		err = snapshots_place(opened->snapshots, wrapped, meta->index, meta->term,
		                      complaint);
	file_remove(plain);
	file_remove(wrapped);
	return err;
}

enum err consensus_refound(const char *folder, const struct secret *secret,
                           const struct consensus_node *self, const struct machine_ops *ops,
                           void *machine, uint64_t index, uint64_t term,
                           struct complaint *complaint)
{
	struct refounding_files opened;
	struct snapshot_meta meta = { .index = index,
		                      .term = term,
		                      .configuration_index = index,
		                      .configuration = { .nodes = { *self }, .count = 1 } };
	meta.configuration.nodes[0].voter = true;
	enum err err = open_folder(&opened, folder, self->id, secret, complaint);
	if (err == ERR_OK)
		err = take_snapshot(&opened, folder, &meta, ops, machine, complaint);
	if (err == ERR_OK)
		err = log_store_create(folder, opened.chain, &meta, complaint);
	close_folder(&opened);
	return err;
}
