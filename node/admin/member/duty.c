/* The duty that the cluster gives each member. Active members serve, standby members serve if no
 * active one is left, and draining members finish the work that they have. */
#include "node/admin/admin_private.h"
#include "node/admin/settings.h"
#include "node/request/audit.h"
#include "node/request/change.h"
#include "store/cluster/members.h"
#include <string.h>

Craton__Duty duty_of(struct node *node, uint64_t id)
{
	char text[SETTING_TEXT_SIZE];
	Craton__Duty duty;
	enum err err = setting_text(node, setting_name_member(SETTING_DUTY, id).text, text);
	return err == ERR_OK && duty_named(text, &duty) ? duty : CRATON__DUTY__DUTY_ACTIVE;
}

/* The names of the duty settings of all other members that have a token. */
struct others {
	struct setting_name names[NODES_MAX + 1];
	char *list[NODES_MAX + 1];
	size_t count;
};

static void add_other(struct others *others, uint64_t id)
{
	others->names[others->count] = setting_name_member(SETTING_DUTY, id);
	others->list[others->count] = others->names[others->count].text;
	others->count++;
}

static void list_others(struct node *node, const struct consensus_status *status, uint64_t id,
                        struct others *others)
{
	if (id != (uint64_t)node->config->id)
		add_other(others, (uint64_t)node->config->id);
	for (size_t i = 0; i < status->peer_count; i++)
		if (status->peers[i].node.id != id &&
		    !directory_has_witness(node->directory, status->peers[i].node.id))
			add_other(others, status->peers[i].node.id);
}

/* Sets the fault for a request to drain the last member that is active or standby. That would stop
 * all applications. Several members may be drained at once through different nodes, so only the
 * directory can tell reliably which is the last. give_duty therefore lists the other members in its
 * event (`unless`), and the directory rejects the event if all of them are draining. */
static CK_RV refuse_last(struct context *context)
{
	return context_fail(
		context, CRATON__FAULT__FAULT_MALFORMED,
		"%.64s is the last member that is not draining: none would be left to serve",
		context->request->member_set->node);
}

static CK_RV give_duty(struct context *context, const struct consensus_status *status,
                       Craton__Duty duty)
{
	const char *node = context->request->member_set->node;
	struct others others = { .count = 0 };
	struct setting_event event;
	struct request_record record;
	uint64_t id;

	if (!members_find(context->node, status, node, &id))
		return context_fail(
			context, CRATON__FAULT__FAULT_MALFORMED,
			"there is no node %.64s in the cluster; craton status lists the nodes",
			node);
	if (directory_has_witness(context->node->directory, id))
		return context_fail(
			context, CRATON__FAULT__FAULT_MALFORMED,
			"%.64s is a witness, which serves no application and so has no duty", node);

	if (duty == CRATON__DUTY__DUTY_DRAINING) {
		list_others(context->node, status, id, &others);
		if (!others.count)
			return refuse_last(context);
	}

	struct setting_name name = setting_name_member(SETTING_DUTY, id);
	setting_event_init(&event, name.text, duty_name(duty), strlen(duty_name(duty)));
	event.change.unless = others.list;
	event.change.n_unless = others.count;

	CK_RV rv = change_once(context, &event.event, CKR_FUNCTION_FAILED, &record);
	return rv != CKR_OK && record.outcome == OUTCOME_CONFLICT ? refuse_last(context) : rv;
}

/* Sets a member's duty to active, standby or draining. The node first catches up with the leader.
 * Otherwise it might rely on a removed member to serve in place of a draining one. */
CK_RV answer_member_set(struct context *context)
{
	Craton__Duty duty = context->request->member_set->duty;
	if (!duty_name(duty))
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "unknown duty; use active, standby or draining");

	struct consensus_status status;
	uint64_t index;
	enum err err = consensus_barrier(context->node->consensus, context->deadline, &index);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the list of members");

	consensus_status(context->node->consensus, &status);
	return give_duty(context, &status, duty);
}

void audit_member_set(struct audit *audit)
{
	const char *duty = duty_name(audit->request->member_set->duty);
	log_audit(audit, "change member duty name=%s duty=%s", audit->request->member_set->node,
	          duty ? duty : "unknown");
}
