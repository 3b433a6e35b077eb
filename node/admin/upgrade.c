/* Handles `craton cluster upgrade`, which opens the version gate (node/reconcile/gate.h). */
#include "node/admin/admin_private.h"
#include "node/propose.h"
#include "node/request/audit.h"
#include "node/request/change.h"
#include <poll.h>
#include <stdio.h>
#include <string.h>

#define ANNOUNCEMENT_MS 5000 /* how long a request waits for a node to announce its version */
#define POLL_MS 50

static CK_RV refuse_older_node(struct context *context, const struct gate_node *older)
{
	struct consensus_status status;
	consensus_status(context->node->consensus, &status);
	const char *name = members_name(context->node, &status, older->id);
	return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
	                    "node %s runs cratond %s: install %s there and restart it (`systemctl "
	                    "restart cratond@%s`), then run `craton cluster upgrade`",
	                    name, gate_node_version(older), CRATON_VERSION, name);
}

/* Sets *next to the next step towards raising the cluster's format level, such as waiting for an
 * older node. A node that was upgraded just now has stated its new level when it connected, but may
 * not have recorded it in the directory yet. The function waits up to ANNOUNCEMENT_MS for that
 * record. */
static CK_RV await_gate_step(struct context *context, struct gate_view *view,
                             struct gate_next *next)
{
	deadline_ms until = deadline_in(ANNOUNCEMENT_MS);
	for (;;) {
		enum err err = gate_look(context->node, view);
		if (err != ERR_OK)
			return context_fail_err(context, err, "reading the nodes' versions");

		view->is_asked = true;
		*next = gate_next(view);
		bool is_announcing = next->step == GATE_WAITS_FOR_NODE &&
		                     next->node->greeted >= LEVEL_KNOWN;
		if (!is_announcing || deadline_passed(until) || deadline_passed(context->deadline))
			return CKR_OK;

		poll(NULL, 0, POLL_MS);
	}
}

CK_RV answer_cluster_upgrade(struct context *context)
{
	struct node *node = context->node;
	struct gate_view view;
	struct gate_next next = { .node = NULL };
	struct setting_event event;
	uint64_t index;
	char text[16];

	CK_RV rv = context_fail_err(context,
	                            consensus_barrier(node->consensus, context->deadline, &index),
	                            "reading the nodes' versions");
	if (rv == CKR_OK)
		rv = await_gate_step(context, &view, &next);
	if (rv != CKR_OK)
		return rv;

	if (next.step == GATE_IS_OPEN)
		return context_set_done(context);
	if (next.step != GATE_OPENS)
		return refuse_older_node(context, next.node);

	snprintf(text, sizeof text, "%u", LEVEL_KNOWN);
	setting_event_init(&event, SETTING_LEVEL, text, strlen(text));
	event.event.level = LEVEL_KNOWN;
	return change_once(context, &event.event, CKR_FUNCTION_FAILED, NULL);
}

void audit_cluster_upgrade(struct audit *audit)
{
	log_audit(audit, "upgrade cluster");
}
