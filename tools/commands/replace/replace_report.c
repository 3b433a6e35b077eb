/* The output of `cratond domain replace`, as text and as JSON. */
#include "common/base/text/format.h"
#include "node/reconcile/gate.h"
#include "tools/commands/replace/old_states.h"
#include "tools/commands/replace/replace_private.h"
#include <stdio.h>

static bool is_other_member(const struct recovery *recovery, const Craton__Member *member)
{
	return member->id != recovery->self->id && !member_is_removed(member);
}

static void show_domain(const char *title, const char *field, const uint8_t *id)
{
	struct hex_text hex = hex_format(id, DOMAIN_ID_SIZE);
	refound_show(title, "%s", hex.text);
	json_put_text(json_result(), field, hex.text);
}

/* ---- The old state */

static void show_position(const struct replace_task *task)
{
	uint64_t term = task->recovery.past.last_term;
	refound_show("position", "era %" PRIu64 ", term %" PRIu64 ", entry %" PRIu64,
	             task->last.era, term, task->last.index);
	refound_show_time("time", task->last.time_ms);

	json_t *position = json_put(json_result(), "position", json_object());
	json_put_unsigned(position, "era", task->last.era);
	json_put_unsigned(position, "term", term);
	json_put_unsigned(position, "entry", task->last.index);
}

void replace_show_state(const struct replace_task *task)
{
	const struct recovery *recovery = &task->recovery;
	const struct sealed_counts *counts = &task->counts;

	printf("This command makes new domain keys in this node's token, and seals every object "
	       "under them.\n\n");
	refound_show("node", "%s, id %" PRIu64 ", %s", recovery->self->name, recovery->self->id,
	             recovery->address);
	show_domain("domain", "old_domain", task->old_id);
	show_position(task);
	refound_show("objects", "%" PRIu64 " sealed, %" PRIu64 " of them in their grace period",
	             counts->total, counts->total - counts->by_state[SEALED_LIVE]);
	json_put_unsigned(json_result(), "sealed_objects", counts->total);

	printf("\n");
	fflush(stdout);
}

/* ---- The effects */

static void warn_if_older(struct directory *directory, const Craton__Member *member)
{
	struct announced_program program;
	program_read(directory, member->id, &program);
	if (program.level < LEVEL_KNOWN)
		fprintf(stderr,
		        "cratond: warning: node %s last ran release %s. Upgrade it before it joins "
		        "again\n",
		        member->name, program.version);
}

static void warn_of_gate(const struct recovery *recovery)
{
	struct directory *directory = recovery->refound.directory;
	if (directory_level(directory) >= LEVEL_KNOWN)
		return;

	fflush(stdout);
	fprintf(stderr, "cratond: warning: the replacement finishes the cluster's upgrade, so no "
	                "node can run an older release afterwards\n");
	for (size_t i = 0; i < recovery->member_count; i++)
		if (is_other_member(recovery, recovery->members[i]))
			warn_if_older(directory, recovery->members[i]);
}

void replace_show_effects(const struct replace_task *task)
{
	const struct recovery *recovery = &task->recovery;
	const char *level = domain_level_name(task->level);
	json_t *removed = json_result_list("removed");

	json_put_text(json_result(), "protection_level", level);
	printf("\nThe protection level stays %s. The old domain keys and the old state are kept.\n"
	       "All logins and session objects end. Spare tokens must be enrolled again.\n",
	       level);
	if (task->routes[SEAL_ROUTE_HOST_KEY])
		printf("Node-generated keys pass through this host's memory, as they do whenever "
		       "they are loaded: %" PRIu64 ".\n",
		       task->routes[SEAL_ROUTE_HOST_KEY]);

	for (size_t i = 0; i < recovery->member_count; i++) {
		const Craton__Member *member = recovery->members[i];
		if (!is_other_member(recovery, member))
			continue;

		printf("Node %s (%s) is removed, and must stay stopped until it joins again.\n",
		       member->name, member->address);
		json_append(removed, json_from_text(member->name));
	}
	warn_of_gate(recovery);
}

/* ---- The doubts that only the operator can settle */

#define TIME_FORMAT "%Y-%m-%d %H:%M:%S UTC"

/* A folder has no record of the entries that it has missed. Even a leader's folder looks the same
 * whether the others stopped with it or elected a successor. */
static void warn_of_other_members(const struct replace_task *task)
{
	const struct recovery *recovery = &task->recovery;
	const char *elected = NULL;
	size_t others = 0;

	for (size_t i = 0; i < recovery->member_count; i++) {
		const Craton__Member *member = recovery->members[i];
		if (!is_other_member(recovery, member))
			continue;

		others++;
		if (member->id == recovery->past.vote)
			elected = member->name;
	}
	if (!others)
		return;

	fprintf(stderr,
	        "cratond: warning: this node's state ends at %s, and lacks any key that the others "
	        "made later.\n"
	        "Compare the positions that --dry-run shows on all nodes with a token, and use the "
	        "highest era, then term, then entry.\n",
	        date_format(task->last.time_ms, TIME_FORMAT, "an unknown time").text);
	if (elected)
		fprintf(stderr,
		        "This node last voted for %s as the leader, so %s may be ahead of it.\n",
		        elected, elected);
	if (recovery->self->learner)
		fprintf(stderr,
		        "This node is a learner, so changes were acknowledged without it.\n");
}

/* After a power failure, the service may have started with a state that was already converted. */
static void warn_of_repetition(const struct replace_task *task)
{
	if (!task->formers.count)
		return;

	const struct former_domain *latest = &task->formers.list[task->formers.count - 1];
	if (path_exists(old_states_locate(task->config->state_folder, latest->next_era)))
		fprintf(stderr,
		        "cratond: warning: this node's domain keys were already replaced at %s. If "
		        "you are repeating that run, it is complete: start the node, and let the "
		        "others join. Going on replaces the keys once more\n",
		        date_format(latest->replaced_ms, TIME_FORMAT, "an unknown time").text);
}

void replace_show_doubts(const struct replace_task *task)
{
	printf("\n");
	fflush(stdout);
	warn_of_other_members(task);
	warn_of_repetition(task);
}

/* ---- The result */

void replace_show_result(const struct replace_task *task, uint64_t era)
{
	const struct node_config *config = task->config;
	struct path kept = old_states_locate(config->state_folder, era);

	printf("\nThe domain keys are replaced, and every object was proved against its old "
	       "seal.\n\n");
	show_domain("old domain", "old_domain", task->old_id);
	show_domain("new domain", "domain", task->new_id);
	refound_show("old state", "%s", kept.text);
	json_put_text(json_result(), "old_state", kept.text);
	json_put_unsigned(json_result(), "id", task->recovery.self->id);
	json_put_unsigned(json_result(), "era", era);

	printf("\nOnly this token has the new keys, and no backup is sealed under them. Next:\n\n"
	       "  1. Start the service of %s, which is the cluster's only node now.\n"
	       "  2. On each other host, repeat its `cratond join` with --again --new-domain, and "
	       "run `craton member add`.\n"
	       "  3. For each spare token that you still have, repeat `craton spare create` with "
	       "--new-domain.\n"
	       "  4. Save a backup with `craton backup save FILE`.\n"
	       "  5. On each node with a token, remove the old keys with `cratond -c FILE "
	       "domain retire`.\n",
	       config->name);
	printf("\nUntil step 5 you can return to the old state; see \"Going back\" in "
	       "domain.md.\n");
}
