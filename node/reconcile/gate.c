#include "node/reconcile/gate.h"
#include "common/base/log/log.h"
#include "node/propose.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PROPOSAL_MS 1000 /* how long one proposal may hold up the reconciler */
#define RETRY_MS 1000    /* the time until the next turn after a failed proposal */
/* The time between two checks of the nodes' releases. Polling is needed, because only a changed
 * setting wakes the thread, and a peer that reconnects with another release changes no setting. */
#define LOOK_MS 10000
/* A node announces its release again if its last announcement is dated more than this far in the
 * future. */
#define CLOCK_AHEAD_MS_MAX 60000
#define TEXT_SIZE 64 /* the size of the settings that this file reads and writes */

static bool read_text(struct directory *directory, const char *name, char text[TEXT_SIZE])
{
	struct buf value;
	buf_init(&value, TEXT_SIZE - 1);
	bool ok = directory_setting(directory, name, &value) == ERR_OK && value.size;
	if (ok)
		memcpy(text, value.data, value.size);
	text[ok ? value.size : 0] = '\0';
	buf_finish(&value);
	return ok;
}

/* Commits `text` as the setting `name`. `level` is the format level that the event needs. */
static enum err write_text(struct node *node, const char *name, const char *text, uint32_t level)
{
	struct setting_event setting;
	setting_event_init(&setting, name, text, strlen(text));
	setting.event.level = level;
	return node_propose(node, NULL, &setting.event, deadline_in(PROPOSAL_MS));
}

void program_read(struct directory *directory, uint64_t id, struct announced_program *program)
{
	char text[TEXT_SIZE];
	if (!read_text(directory, setting_name_member(SETTING_PROGRAM, id).text, text) ||
	    !program_parse(text, program))
		*program = (struct announced_program){ .level = LEVEL_FIRST,
			                               .version = PROGRAM_VERSION_OLDER };
}

void program_of(struct node *node, uint64_t id, struct announced_program *program)
{
	program_read(node->directory, id, program);
}

static enum err announce(struct node *node, uint64_t id, uint32_t level, const char *version)
{
	char text[TEXT_SIZE];
	snprintf(text, sizeof text, "%u %.*s %lld", level, PROGRAM_VERSION_MAX, version,
	         (long long)clock_wall_ms());
	return write_text(node, setting_name_member(SETTING_PROGRAM, id).text, text, 0);
}

static void add_node(struct node *node, struct gate_view *view, uint64_t id, uint32_t greeted)
{
	if (view->count == NODES_MAX)
		return;
	struct gate_node *at = &view->nodes[view->count++];
	*at = (struct gate_node){ .id = id, .greeted = greeted };
	program_of(node, id, &at->program);
}

enum err gate_look(struct node *node, struct gate_view *view)
{
	char text[TEXT_SIZE];
	struct consensus_status *status = malloc(sizeof *status);
	if (!status)
		return ERR_NO_MEMORY;

	*view = (struct gate_view){ .level = directory_level(node->directory),
		                    .founded = LEVEL_FIRST,
		                    .now_ms = clock_wall_ms() };
	if (read_text(node->directory, SETTING_FOUNDED, text))
		level_parse(&(struct bytes){ text, strlen(text) }, &view->founded);

	consensus_status(node->consensus, status);
	add_node(node, view, (uint64_t)node->config->id, LEVEL_KNOWN);
	for (size_t i = 0; i < status->peer_count; i++)
		add_node(node, view, status->peers[i].node.id, status->peers[i].level);
	free(status);
	return ERR_OK;
}

static enum err open_gate(struct node *node, uint32_t level)
{
	char text[TEXT_SIZE];
	snprintf(text, sizeof text, "%u", level);
	return write_text(node, SETTING_LEVEL, text, level);
}

/* Any node may propose this, so a leader of the previous release need not. The directory ignores a
 * level that is not above its own. */
enum err gate_open_to_floor(struct node *node)
{
	uint64_t index;
	enum err err = consensus_barrier(node->consensus, deadline_in(PROPOSAL_MS), &index);
	if (err != ERR_OK || !node->is_below_floor)
		return err;
	return open_gate(node, LEVEL_FLOOR);
}

/* Does the leader's part in an upgrade. If a node runs an older release than it has announced,
 * corrects that announcement. Otherwise opens the version gate, that is, raises the cluster's
 * format level, if that is due. */
static enum err lead(struct node *node)
{
	struct gate_view view;
	enum err err = gate_look(node, &view);
	if (err != ERR_OK)
		return err;

	struct gate_next next = gate_next(&view);
	if (next.step == GATE_CORRECT) {
		log_warn("node", "node downgraded id=%llu version=%s",
		         (unsigned long long)next.node->id, gate_node_version(next.node));
		return announce(node, next.node->id, next.node->greeted,
		                gate_node_version(next.node));
	}
	return next.step == GATE_OPENS ? open_gate(node, LEVEL_KNOWN) : ERR_OK;
}

/* Returns true if the cluster's format level has yet to be raised and the node's announcement of
 * its release is dated in the future. That happens if the clock was ahead. The announcement must
 * then be repeated, because the level is raised automatically only a day after the latest
 * announcement. */
static bool is_postdated(struct node *node, const struct announced_program *program)
{
	return directory_level(node->directory) < LEVEL_KNOWN &&
	       program->announced_ms > clock_wall_ms() + CLOCK_AHEAD_MS_MAX;
}

static bool is_announced(struct node *node)
{
	struct announced_program ours;
	program_of(node, (uint64_t)node->config->id, &ours);
	return ours.level == LEVEL_KNOWN && strcmp(ours.version, CRATON_VERSION) == 0 &&
	       !is_postdated(node, &ours);
}

/* Announces this node's release. It catches up first, because the announcement may be in the log
 * already without having been applied here. */
static enum err announce_ourselves(struct node *node)
{
	uint64_t index;
	enum err err = consensus_barrier(node->consensus, deadline_in(PROPOSAL_MS), &index);
	if (err != ERR_OK || is_announced(node))
		return err;
	return announce(node, (uint64_t)node->config->id, LEVEL_KNOWN, CRATON_VERSION);
}

static enum err take_steps(struct node *node)
{
	enum err err = node->is_below_floor ? gate_open_to_floor(node) : ERR_OK;
	if (err == ERR_OK && !is_announced(node))
		err = announce_ourselves(node);
	if (err != ERR_OK || directory_level(node->directory) >= LEVEL_KNOWN || !node_leads(node))
		return err;
	return lead(node);
}

int64_t gate_take_turn(struct node *node)
{
	return take_steps(node) == ERR_OK ? LOOK_MS : RETRY_MS;
}
