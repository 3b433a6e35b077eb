/* Opens the version gate, which holds back new formats until every node is upgraded
 * (store/level.h). A level is a version of these formats, and LEVEL_KNOWN is the newest that this
 * program knows.
 *
 * Each node announces in the directory which level its program knows. The leader corrects an
 * announcement if that node returns with an older program. The gate cannot open until every node of
 * the Raft configuration, including learners and absent nodes, has announced the new level. It then
 * opens in any of these cases:
 * - An administrator runs `craton cluster upgrade`.
 * - The last announcement is a day old. Until then a node can go back to its older program.
 * - The cluster was founded at the new level, so it has never run an older program.
 *
 * A cluster below LEVEL_FLOOR is new, or comes from an older release. It opens to the floor as soon
 * as it has a majority, because no node serves below it. Every peer knows that level. */
#pragma once
#include "raft/consensus.h"
#include "store/level.h"
#include <stdbool.h>

struct node;

/* The time from the last node's upgrade until the version gate opens by itself. */
#define GATE_WAIT_MS (24 * 60 * 60 * 1000ll)

#define PROGRAM_VERSION_MAX 31

/* The version of a node that has made no announcement, or has gone back since it made one. */
#define PROGRAM_VERSION_OLDER "older"

/* The release of cratond that a node runs, as the node has announced it in the directory. */
struct announced_program {
	/* The newest format level that the node's program knows. */
	uint32_t level;

	/* The wall clock time of the announcement, or 0 if the node has made none. */
	int64_t announced_ms;

	char version[PROGRAM_VERSION_MAX + 1];
};

/* The facts from which gate_next decides whether the version gate opens. */
struct gate_view {
	/* The format level at which the cluster works, and the one at which it was founded. */
	uint32_t level, founded;

	/* The present wall clock time. */
	int64_t now_ms;

	/* True if an administrator asks to open the gate without the usual day of waiting. */
	bool is_asked;

	/* The number of entries in `nodes`, one for each node of the Raft configuration. */
	size_t count;

	struct gate_node {
		uint64_t id;
		struct announced_program program;

		/* The format level that the node named when it last connected to this node, or 0 if
		 * that is not known. */
		uint32_t greeted;
	} nodes[NODES_MAX];
};

enum gate_step {
	/* The gate is open already, so the cluster works at LEVEL_KNOWN. */
	GATE_IS_OPEN,

	/* The node in gate_next.node runs an older program than it has announced. The leader must
	 * correct the announcement. */
	GATE_CORRECT,

	/* The gate stays closed because the node in gate_next.node runs an older program. */
	GATE_WAITS_FOR_NODE,

	/* All nodes are upgraded, but the gate stays closed until gate_next.open_ms. */
	GATE_WAITS_FOR_TIME,

	/* The leader may open the gate at once. */
	GATE_OPENS,
};

/* The result of gate_next. */
struct gate_next {
	enum gate_step step;

	/* The node that GATE_CORRECT or GATE_WAITS_FOR_NODE refers to. It points into the view, and
	 * is NULL for other steps. */
	const struct gate_node *node;

	/* The wall clock time at which the gate will open, if `step` is GATE_WAITS_FOR_TIME. */
	int64_t open_ms;
};

/* Returns the version of cratond that `node` runs. That is the version which it has announced,
 * unless it has since connected with an older program. The result is then PROGRAM_VERSION_OLDER. */
const char *gate_node_version(const struct gate_node *node);

/* Returns the next step towards opening the version gate. The function is pure. */
struct gate_next gate_next(const struct gate_view *view);

/* Parses a node's announcement of its program, which is the value "LEVEL VERSION TIME" of a
 * SETTING_PROGRAM. Returns false if `text` is malformed. */
bool program_parse(const char *text, struct announced_program *program);

/* Reads from the directory which program the node `id` has announced. If that node has no valid
 * announcement, the result has LEVEL_FIRST and PROGRAM_VERSION_OLDER. */
void program_read(struct directory *directory, uint64_t id, struct announced_program *program);

/* Calls program_read with the directory of a running node. */
void program_of(struct node *node, uint64_t id, struct announced_program *program);

/* Raises the cluster's level to LEVEL_FLOOR, unless catching up shows that it is there already.
 * Fails without a majority. */
enum err gate_open_to_floor(struct node *node);

/* Opens the gate to the floor, and announces this node's program, if necessary. On the leader, also
 * corrects outdated announcements and opens the version gate when that is due. The reconciler's
 * thread calls this. Returns the number of milliseconds until it should be called again. */
int64_t gate_take_turn(struct node *node);

/* Fills `view` from the directory and the present Raft configuration, with `is_asked` false.
 * Returns ERR_NO_MEMORY on failure. */
enum err gate_look(struct node *node, struct gate_view *view);
