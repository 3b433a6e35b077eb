#include "tools/commands/commands_private.h"
#include "common/base/terminal/advice.h"
#include "common/base/state/state_folder.h"
#include "common/base/state/state_next.h"
#include "node/reconcile/founding.h"
#include "node/config/config_private.h"
#include "tools/commands/refound.h"
#include "node/left_behind.h"
#include "raft/refounding.h"
#include "store/resident.h"
#include "store/members.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct recovery {
	struct refound refound;
	struct consensus_past past;
	struct complaint directory_damage, log_damage; /* empty: none */
	/* in which the cluster went on without this node; 0: it is not known to have */
	uint64_t later_era;
	struct members records;
	Craton__Member configured[NODES_MAX]; /* nodes of the configuration that have no record */
	char addresses[NODES_MAX][ADDRESS_TEXT_SIZE];
	Craton__Member **members; /* of both kinds */
	size_t member_count;
	uint64_t owner_id; /* the node that wrote the folder */
	const Craton__Member *self;
	Craton__Member heir; /* this node as a new member, if the folder is a witness's */
	char address[ADDRESS_TEXT_SIZE]; /* of this node, from now on */
};

/* ------------------------------------------------------------------ what the folder holds */

/* The advice is for a node of a cluster that still has a majority. */
static void keep_damage(struct complaint *damage, const struct complaint *complaint)
{
	*damage = *complaint;
	char *advice = strstr(damage->text, ". " ADVICE_DAMAGED_FOLDER);
	if (advice)
		*advice = '\0';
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

/* ------------------------------------------------------------------ the command */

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
	directory_digest(directory, digest, &index, &objects);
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
	refound_show("objects", "%" PRIu64, objects);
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

static enum err read_folder(struct recovery *recovery)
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
		err = list_members(recovery);
	bool is_witness = recovery->self && recovery->self->is_witness;
	if (err == ERR_OK && *mismatch.text && !is_witness)
		return complain(&refound->complaint, ERR_CONFIG, "%s", mismatch.text);
	if (err == ERR_OK)
		err = check_self(recovery, &refound->complaint);
	if (err == ERR_OK && is_witness)
		succeed_witness(recovery);
	return err;
}

/* `wish`: NULL if the node has not moved. */
static enum err choose_address(struct recovery *recovery, const char *wish)
{
	if (wish || recovery->self == &recovery->heir)
		return config_find_address(recovery->refound.config, wish, recovery->address,
		                           &recovery->refound.complaint);
	snprintf(recovery->address, sizeof recovery->address, "%s", recovery->self->address);
	return ERR_OK;
}

static enum err found_cluster(struct recovery *recovery, bool ends_logins)
{
	struct directory_place last = directory_last_place(recovery->refound.directory);
	struct refounding refounding;
	Craton__Member self = *recovery->self;
	self.address = recovery->address;
	if (recovery->later_era > last.era)
		last.era = recovery->later_era;
	refounding_begin(&refounding, &last, clock_wall_us());
	refounding.ends_logins = ends_logins;
	refounding.self = &self;
	refounding.others = recovery->members;
	refounding.other_count = recovery->member_count;
	return refound_finish(&recovery->refound, &refounding,
	                      recovery->past.term ? recovery->past.term : 1);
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
	enum err err = refound_begin(&recovery.refound, options->config, options->so_pin);
	if (err == ERR_OK)
		err = read_folder(&recovery);
	if (err == ERR_OK)
		err = choose_address(&recovery, options->restore.address);
	if (err == ERR_OK)
		err = go_on(&recovery, &options->restore);
	int status = refound_end(&recovery.refound, err);
	members_finish(&recovery.records);
	free(recovery.members);
	return status;
}
