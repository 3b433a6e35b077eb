/* Decides the version gate's next step from the releases that the cluster's nodes run. */
#include "node/reconcile/gate.h"
#include <stdlib.h>
#include <string.h>

bool program_parse(const char *text, struct announced_program *program)
{
	const char *version = strchr(text, ' '), *time = version ? strchr(version + 1, ' ') : NULL;
	char *end = NULL;
	*program = (struct announced_program){ .level = 0 };
	if (!time || time == version + 1 || time - version - 1 > PROGRAM_VERSION_MAX ||
	    !level_parse(&(struct bytes){ text, (size_t)(version - text) }, &program->level))
		return false;

	memcpy(program->version, version + 1, (size_t)(time - version - 1));
	program->announced_ms = strtoll(time + 1, &end, 10);
	return end != time + 1 && !*end;
}

/* Returns true if the node has connected with an older release than it has announced. */
static bool has_gone_back(const struct gate_node *node)
{
	return node->greeted && node->greeted < node->program.level;
}

const char *gate_node_version(const struct gate_node *node)
{
	return has_gone_back(node) ? PROGRAM_VERSION_OLDER : node->program.version;
}

static int64_t last_announcement(const struct gate_view *view)
{
	int64_t last_ms = 0;
	for (size_t i = 0; i < view->count; i++)
		if (view->nodes[i].program.announced_ms > last_ms)
			last_ms = view->nodes[i].program.announced_ms;
	return last_ms < view->now_ms ? last_ms : view->now_ms;
}

struct gate_next gate_next(const struct gate_view *view)
{
	if (view->level >= LEVEL_KNOWN)
		return (struct gate_next){ .step = GATE_IS_OPEN };

	for (size_t i = 0; i < view->count; i++)
		if (has_gone_back(&view->nodes[i]))
			return (struct gate_next){ .step = GATE_CORRECT, .node = &view->nodes[i] };
	for (size_t i = 0; i < view->count; i++)
		if (view->nodes[i].program.level < LEVEL_KNOWN)
			return (struct gate_next){ .step = GATE_WAITS_FOR_NODE,
				                   .node = &view->nodes[i] };

	int64_t open_ms = last_announcement(view) + GATE_WAIT_MS;
	if (!view->is_asked && view->founded < LEVEL_KNOWN && view->now_ms < open_ms)
		return (struct gate_next){ .step = GATE_WAITS_FOR_TIME, .open_ms = open_ms };
	return (struct gate_next){ .step = GATE_OPENS };
}
