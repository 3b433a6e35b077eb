#include "tools/commands/recovery_source.h"
#include "common/base/state/state_folder.h"
#include "common/base/state/state_next.h"
#include "common/base/terminal/advice.h"
#include "node/left_behind.h"
#include "node/reconcile/founding.h"
#include "store/cluster/superseded.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The advice is for a node of a cluster that still has a majority. */
static void keep_damage(struct complaint *damage, const struct complaint *complaint)
{
	*damage = *complaint;
	complaint_drop_folder_advice(damage);
}

/* A directory that is damaged is made again from the log's snapshot and entries. */
static enum err open_directory(struct recovery *recovery)
{
	struct refound *refound = &recovery->refound;
	refound_say_step(refound->config->state_folder, "copying the directory");
	enum err err = directory_copy(refound->config->state_folder, refound->next,
	                              &refound->complaint);
	if (err == ERR_OK)
		err = refound_open(refound);
	if (err != ERR_DAMAGED)
		return err;
	keep_damage(&recovery->directory_damage, &refound->complaint);
	free(refound->next);
	refound->next = NULL;
	err = state_next_begin(refound->config->state_folder, &refound->next, &refound->complaint);
	return err == ERR_OK ? directory_open(refound->next, refound->secret, true,
	                                      &refound->directory, &refound->complaint)
	                     : err;
}

/* A log that is damaged costs the entries that the directory has not applied. */
static enum err replay_log(struct recovery *recovery)
{
	struct refound *refound = &recovery->refound;
	enum err err = consensus_replay(refound->config->state_folder, recovery->owner_id,
	                                refound->secret, &directory_machine, refound->directory,
	                                &recovery->past, &refound->complaint);
	if (err != ERR_DAMAGED)
		return err;
	keep_damage(&recovery->log_damage, &refound->complaint);
	if (*recovery->directory_damage.text)
		return complain(&refound->complaint, ERR_DAMAGED,
		                "directory and log are both damaged: %.300s; %.300s. Restore the "
		                "cluster from a backup",
		                recovery->directory_damage.text, recovery->log_damage.text);
	directory_close(refound->directory);
	refound->directory = NULL;
	return refound_open(refound);
}

static void add_member(struct recovery *recovery, Craton__Member *member)
{
	recovery->members[recovery->member_count++] = member;
	if (member->id == recovery->owner_id)
		recovery->self = member;
}

static void add_configured(struct recovery *recovery, size_t i)
{
	const struct consensus_node *node = &recovery->past.configuration.nodes[i];
	Craton__Member *member = &recovery->configured[i];
	craton__member__init(member);
	address_text(&node->address, recovery->addresses[i]);
	member->id = node->id;
	member->name = (char *)(uintptr_t)node->name; /* protobuf-c's strings are not const */
	member->address = recovery->addresses[i];
	member->stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	add_member(recovery, member);
}

/* A cluster of the first release has no records of its members: they stand in the log, and where
 * that is damaged, in the settings. */
static void add_founders(struct recovery *recovery)
{
	struct configuration *configuration = &recovery->past.configuration;
	if (recovery->records.count || configuration->count)
		return;
	founders_list(recovery->refound.config, configuration->nodes);
	configuration->count = recovery->refound.config->founder_count;
}

static enum err list_members(struct recovery *recovery)
{
	struct refound *refound = &recovery->refound;
	const struct configuration *configuration = &recovery->past.configuration;
	enum err err = members_read(refound->directory, &recovery->records);
	if (err != ERR_OK)
		return complain(&refound->complaint, err, "the members can't be read (%s)",
		                err_name(err));
	add_founders(recovery);
	recovery->members = calloc(recovery->records.count + configuration->count + 1,
	                           sizeof(Craton__Member *));
	if (!recovery->members)
		return complain(&refound->complaint, ERR_NO_MEMORY, "out of memory");
	for (size_t i = 0; i < recovery->records.count; i++)
		add_member(recovery, recovery->records.list[i]->member);
	for (size_t i = 0; i < configuration->count; i++)
		if (!members_find_id(&recovery->records, configuration->nodes[i].id))
			add_configured(recovery, i);
	return ERR_OK;
}

static enum err check_self(const struct recovery *recovery, struct complaint *complaint)
{
	const struct node_config *config = recovery->refound.config;
	if (!recovery->self)
		return complain(complaint, ERR_CONFIG,
		                "%s has no record of this node (id %lld): it never received the "
		                "cluster's state. Recover from "
		                "another node, or restore a backup",
		                config->state_folder, (long long)recovery->owner_id);
	if (member_is_removed(recovery->self))
		return complain(complaint, ERR_REFUSED,
		                "node %s (id %lld) " NODE_WAS_REMOVED
		                ": it may lack what the others did since. Recover from a node that "
		                "belonged "
		                "to the cluster until the end",
		                recovery->self->name, (long long)recovery->owner_id);
	return ERR_OK;
}

/* The witness is removed with the others, and this node gets a new id. */
static void succeed_witness(struct recovery *recovery)
{
	const struct node_config *config = recovery->refound.config;
	craton__member__init(&recovery->heir);
	recovery->heir.name = config->name;
	/* protobuf-c's strings are not const */
	recovery->heir.client_address = (char *)(uintptr_t)config->client_address;
	recovery->self = &recovery->heir;
}

/* The folder must be this node's own, or a witness's. Only its directory tells which, so `mismatch`
 * is kept until that is open. */
static enum err find_owner(struct recovery *recovery, struct complaint *mismatch)
{
	struct refound *refound = &recovery->refound;
	const struct node_config *config = refound->config;
	struct state_owner owner = { (uint64_t)config->id, config->name, refound->secret };
	struct path name = state_folder_name_owner(config->state_folder);
	struct state_ids ids = { 0 };
	recovery->owner_id = owner.id;
	enum err err = state_folder_compare(refound->folder, &owner, &refound->complaint);
	if (err != ERR_CONFIG ||
	    state_folder_ids(config->state_folder, name.text, &ids, NULL) != ERR_OK || !ids.owner)
		return err;
	*mismatch = refound->complaint;
	recovery->owner_id = ids.owner;
	return state_folder_compare(refound->folder,
	                            &(struct state_owner){ ids.owner, name.text, refound->secret },
	                            &refound->complaint);
}

/* A failure must not prevent the recovery: the number matters only after a wrong clock. */
static void note_later_era(struct recovery *recovery)
{
	uint64_t era;
	if (directory_read_later_era(recovery->refound.directory, &era) == ERR_OK &&
	    era > recovery->later_era)
		recovery->later_era = era;
}

enum err recovery_read_folder(struct recovery *recovery)
{
	struct refound *refound = &recovery->refound;
	const struct node_config *config = refound->config;
	if (!state_folder_is_claimed(config->state_folder))
		return complain(&refound->complaint, ERR_CONFIG,
		                "%s holds no node's state: name the folder of the surviving node "
		                "in [node] state",
		                config->state_folder);
	struct complaint mismatch = { "" };
	enum err err = find_owner(recovery, &mismatch);
	/* the directory is the cluster's if its rows verify */
	if (err == ERR_OK || err == ERR_DAMAGED || err == ERR_NOT_FOUND)
		err = left_behind_read(config->state_folder, &recovery->later_era,
		                       &refound->complaint);
	if (err == ERR_OK)
		err = open_directory(recovery);
	if (err == ERR_OK)
		err = replay_log(recovery);
	if (err == ERR_OK)
		note_later_era(recovery);
	if (err == ERR_OK)
		err = list_members(recovery);
	bool is_witness = recovery->self && recovery->self->is_witness;
	if (err == ERR_OK && *mismatch.text && !is_witness)
		return complain(&refound->complaint, ERR_CONFIG, "%s", mismatch.text);
	if (err == ERR_OK)
		err = check_self(recovery, &refound->complaint);
	if (err == ERR_OK && is_witness)
		succeed_witness(recovery);
	if (err == ERR_OK && recovery->self)
		snprintf(recovery->address, sizeof recovery->address, "%s",
		         recovery->self->address);
	return err;
}

uint64_t recovery_plan(struct recovery *recovery, struct refounding *out)
{
	struct directory_place last = directory_last_place(recovery->refound.directory);
	if (recovery->later_era > last.era)
		last.era = recovery->later_era;

	recovery->founder = *recovery->self;
	recovery->founder.address = recovery->address;

	refounding_begin(out, &last, clock_wall_us());
	out->self = &recovery->founder;
	out->others = recovery->members;
	out->other_count = recovery->member_count;
	return recovery->past.term ? recovery->past.term : 1;
}

int recovery_end(struct recovery *recovery, enum err err)
{
	int status = refound_end(&recovery->refound, err);
	members_finish(&recovery->records);
	free(recovery->members);
	return status;
}
