#include "node/scrub/rebuild.h"
#include "common/base/state/state_next.h"
#include "raft/refounding.h"
#include "store/repair.h"
#include <stdlib.h>

struct rebuilt {
	/* The folder of the new file, or NULL. */
	char *folder;

	/* True if the log has entries that the new file lacks. */
	bool lacks_entries;
};

static enum err check_file(struct node *node, const char *folder, struct complaint *complaint)
{
	struct directory *directory;
	enum err err = directory_open(folder, node->cluster_secret, false, &directory, complaint);
	directory_close(directory);
	return err;
}

/* Builds a new directory file in the folder next/, by replaying the snapshot and the log up to the
 * index `applied`, and checks that file. The caller must pass `out` to drop_rebuilt, also after an
 * error. */
static enum err build_file(struct node *node, uint64_t applied, struct rebuilt *out,
                           struct complaint *complaint)
{
	const char *state = node->config->state_folder;
	struct directory *directory = NULL;
	struct consensus_past past;
	*out = (struct rebuilt){ .folder = NULL };

	enum err err = state_next_begin(state, &out->folder, complaint);
	if (err == ERR_OK)
		err = directory_open(out->folder, node->cluster_secret, true, &directory,
		                     complaint);
	if (err == ERR_OK)
		err = consensus_replay_until(state, (uint64_t)node->config->id,
		                             node->cluster_secret, &directory_machine, directory,
		                             applied, &past, complaint);
	if (err == ERR_OK)
		out->lacks_entries = directory_applied(directory) < past.index;
	directory_close(directory);

	return err == ERR_OK ? check_file(node, out->folder, complaint) : err;
}

static void drop_rebuilt(struct node *node, struct rebuilt *rebuilt)
{
	state_next_drop(node->config->state_folder);
	free(rebuilt->folder);
}

/* On entry, `complaint` says why the rebuild has failed. This prefixes that text with the
 * description of the original `damage`. */
static void explain_failure(struct complaint damage, struct complaint *complaint)
{
	struct complaint cause = *complaint;
	complaint_drop_folder_advice(&damage);
	complaint_set(complaint, "%.200s, and cannot be rebuilt: %s", damage.text, cause.text);
}

enum err rebuild_at_start(struct repairs *repairs, struct complaint *complaint)
{
	struct node *node = repairs->node;
	const char *state = node->config->state_folder;
	struct complaint damage = *complaint;
	struct rebuilt rebuilt;
	repairs_note_damage(repairs, STORED_MACHINE, damage.text, REMEDY_BY_NODE);

	enum err err = build_file(node, directory_salvage_applied(state, node->cluster_secret),
	                          &rebuilt, complaint);
	if (err == ERR_OK && rebuilt.lacks_entries)
		err = repairs_set_behind(repairs, true, complaint);
	if (err == ERR_OK)
		err = directory_move(rebuilt.folder, state, complaint);
	drop_rebuilt(node, &rebuilt);

	if (err == ERR_OK)
		err = directory_open(state, node->cluster_secret, false, &node->directory,
		                     complaint);
	if (err == ERR_OK)
		repairs_note_sound(repairs, STORED_MACHINE);
	else
		explain_failure(damage, complaint);
	return err;
}

enum err rebuild_running(struct repairs *repairs, struct complaint *complaint)
{
	struct node *node = repairs->node;
	struct complaint damage = { "" };
	struct rebuilt rebuilt;
	directory_is_damaged(node->directory, &damage);

	enum err err = build_file(node, directory_applied(node->directory), &rebuilt, complaint);
	if (err == ERR_OK)
		err = directory_replace(node->directory, rebuilt.folder, complaint);
	drop_rebuilt(node, &rebuilt);

	if (err == ERR_OK) {
		repairs_note_sound(repairs, STORED_MACHINE);
		return ERR_OK;
	}

	explain_failure(damage, complaint);
	if (err == ERR_DAMAGED)
		repairs_note_damage(repairs, STORED_MACHINE, complaint->text, REMEDY_REPLACE_NODE);
	else if (err != ERR_BUSY)
		repairs_note_damage(repairs, STORED_MACHINE, complaint->text, REMEDY_MEND_DISK);
	return err;
}
