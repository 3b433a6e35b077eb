/* Opens the version gate (store/level.h). Each node announces in the directory what its program
 * knows; the leader takes an announcement back when that node returns with an older program. The
 * gate opens when every node of the configuration, learners and absent ones included, has announced
 * the level, and
 *   - an administrator says so (`craton cluster upgrade`), or
 *   - the last announcement is a day old: until then a node can go back to its older program, or
 *   - the cluster was founded at that level: it has never run anything older. */
#pragma once
#include "raft/consensus.h"
#include "store/level.h"
#include <stdbool.h>

struct node;

#define GATE_WAIT_MS (24 * 60 * 60 * 1000ll)
#define PROGRAM_VERSION_MAX 31
#define PROGRAM_VERSION_FIRST "0.1.0" /* the release that does not announce itself */

/* What a node runs, as it announced it. */
struct program {
	uint32_t level;
	int64_t announced_ms; /* wall clock; 0: never */
	char version[PROGRAM_VERSION_MAX + 1];
};

/* What the decision depends on. */
struct gate_view {
	uint32_t level, founded;
	int64_t now_ms; /* wall clock */
	bool is_asked;  /* by an administrator */
	size_t count;   /* nodes of the configuration */
	struct gate_node {
		uint64_t id;
		struct program program;
		uint32_t greeted; /* the level it named when it last connected; 0: not known */
	} nodes[NODES_MAX];
};
enum gate_step {
	GATE_IS_OPEN, /* the cluster works at LEVEL_KNOWN */
	GATE_CORRECT, /* `node` runs an older program than it announced: announce what it runs */
	GATE_WAITS_FOR_NODE, /* `node` runs an older program */
	GATE_WAITS_FOR_TIME, /* until `open_ms` */
	GATE_OPENS,
};
struct gate_next {
	enum gate_step step;
	const struct gate_node *node; /* of the view */
	int64_t open_ms;              /* wall clock */
};
/* The version that the node runs: the announced one, unless it connected with an older program
 * since. */
const char *gate_node_version(const struct gate_node *node);
/* Pure. */
struct gate_next gate_next(const struct gate_view *view);

/* `text` as SETTING_PROGRAM has it; false if it is malformed. */
bool program_parse(const char *text, struct program *program);
/* The program of a node as the directory has it: the first release's where it has not announced
 * any. */
void program_of(struct node *node, uint64_t id, struct program *program);

/* The reconciler's part: announces, and on the leader opens. Returns the ms until its next turn. */
int64_t gate_take_turn(struct node *node);
/* The view as of now; ERR_NO_MEMORY. */
enum err gate_look(struct node *node, struct gate_view *view);
