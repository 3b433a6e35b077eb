#include "tools/commands/commands_private.h"
#include "node/config/config_private.h"
#include "tools/commands/recovery_source.h"
#include "tools/setup/former_state.h"
#include "store/object/resident.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* Any other member that runs: it might be one of a majority, and it would go on beside the new
 * cluster. */
static enum err refuse_running(struct recovery *recovery)
{
	const Craton__Member *running = running_member_find(
		&recovery->refound, recovery->members, recovery->member_count, recovery->self->id);
	if (!running)
		return ERR_OK;
	if (recovery->self == &recovery->heir && running->id == recovery->owner_id)
		return complain(&recovery->refound.complaint, ERR_REFUSED,
		                "the witness %s runs at %s. Stop it for good, and copy its state "
		                "folder again",
		                running->name, running->address);
	return complain(&recovery->refound.complaint, ERR_REFUSED,
	                "node %s runs at %s. Start this node, too: if the two and others are a "
	                "majority, nothing is lost and the "
	                "cluster goes on. If they never will be, stop %s for good, and recover "
	                "from the one of them that `craton status` shows with the highest "
	                "applied entry",
	                running->name, running->address, running->name);
}

static void show_resident_keys(struct directory *directory)
{
	struct resident_entry *keys = NULL;
	size_t count = 0;

	if (directory_resident_keys(directory, &keys, &count) == ERR_OK && count)
		refound_show(
			"resident",
			"%zu: each works only on a node whose token has the key and that offers it",
			count);
	free(keys);
}

static void show_cluster(struct recovery *recovery)
{
	struct directory *directory = recovery->refound.directory;
	struct directory_place last = directory_last_place(directory);
	uint8_t digest[DIRECTORY_DIGEST_SIZE];
	uint64_t index, objects = 0;
	char id[ID_TEXT_SIZE] = "not known";
	struct id cluster;
	if (directory_cluster_id(directory, &cluster))
		id_text(&cluster, id);
	enum err counted = directory_digest(directory, digest, &index, &objects);
	printf("This command is for a cluster that has lost the majority of its nodes for good. It "
	       "goes on from this node alone, with what this node knows.\n\n");
	refound_show("cluster", "%s", id);
	if (recovery->self == &recovery->heir)
		refound_show("new node", "%s, %s, from the state of a witness",
		             recovery->self->name, recovery->address);
	else
		refound_show("node", "%s, id %" PRIu64 ", %s", recovery->self->name,
		             recovery->self->id, recovery->address);
	refound_show("entry", "%" PRIu64 ": what was changed after it is lost", last.index);
	refound_show_time("time", last.time_ms);
	if (counted == ERR_OK)
		refound_show("objects", "%" PRIu64, objects);
	else
		refound_show("objects", "not known (%s)", err_name(counted));
	show_resident_keys(directory);
	if (*recovery->directory_damage.text)
		printf("\nThe directory is damaged, and was made again from the log: %s.\n",
		       recovery->directory_damage.text);
	if (*recovery->log_damage.text)
		printf("\nThe log is damaged, so the last changes may be lost: %s.\n",
		       recovery->log_damage.text);
	if (recovery->later_era > last.era)
		printf("\nThe cluster was restored or recovered before, and went on without this "
		       "node. What was changed there is lost.\n");
	refound_show_members(recovery->members, recovery->member_count, recovery->self->id);
}

/* `wish`: NULL if the node has not moved. */
static enum err choose_address(struct recovery *recovery, const char *wish)
{
	if (wish || recovery->self == &recovery->heir)
		return config_find_address(recovery->refound.config, wish, recovery->address,
		                           &recovery->refound.complaint);
	return ERR_OK;
}

static enum err found_cluster(struct recovery *recovery, bool ends_logins)
{
	struct refounding refounding;
	uint64_t term = recovery_plan(recovery, &refounding);

	refounding.ends_logins = ends_logins;
	return refound_finish(&recovery->refound, &refounding, term);
}

static enum err go_on(struct recovery *recovery, const struct restore_options *options)
{
	struct refound *refound = &recovery->refound;
	enum err err = refuse_running(recovery);
	if (err != ERR_OK)
		return err;
	show_cluster(recovery);
	refound_show_revocations(options->ends_logins);
	lost_revocations_show_for_directory(refound->directory);
	err = refound_confirm(refound, "\nGo on from this node alone? Type yes:", options->is_yes);
	return err == ERR_OK ? found_cluster(recovery, options->ends_logins) : err;
}

int recover_run(const struct options *options)
{
	struct recovery recovery = { .self = NULL };
	enum err err = former_state_undo_join(options->config, &recovery.refound.complaint);
	if (err != ERR_OK)
		return exit_report(err, &recovery.refound.complaint);

	err = refound_begin(&recovery.refound, options->config, options->so_pin);
	if (err == ERR_OK)
		err = recovery_read_folder(&recovery);
	if (err == ERR_OK)
		err = choose_address(&recovery, options->restore.address);
	if (err == ERR_OK)
		err = go_on(&recovery, &options->restore);
	if (err == ERR_OK)
		former_state_forget_join(options->config);
	return recovery_end(&recovery, err);
}
