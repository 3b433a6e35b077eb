#include "node/request/approval.h"
#include "common/messages/bytes.h"
#include "node/request/change.h"
#include "node/request/contact.h"
#include "store/approvals.h"
#include "store/cluster/cluster_setting.h"
#include <string.h>

/* Uses up the administrators' approval for the action that `words` describes, and returns CKR_OK if
 * the action may begin. If approvals are switched off, that holds even without a majority: the node
 * then trusts its own copy of that setting. Each attempt is committed under a new random id instead
 * of the client's request id, so that a replayed request cannot use one approval twice. */
CK_RV approval_take(struct context *context, const char *words, bool is_for_each_node,
                    Craton__SpareToken *spare)
{
	struct node *node = context->node;
	Craton__ActBegun act = CRATON__ACT_BEGUN__INIT;
	Craton__Event event = EVENT_OF(ACT_BEGUN, act_begun, &act);
	struct id key = id_random();
	struct request_record record;
	uint64_t required = 0;

	bool is_current = contact_confirm(context);
	enum err err = directory_cluster_setting(node->directory, SETTING_APPROVALS, &required);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the setting approvals");
	if (!required) {
		context_clear_fault(context);
		return CKR_OK;
	}

	if (!is_current)
		return CKR_FUNCTION_FAILED;
	if (strlen(words) >= ACT_WORDS_MAX)
		return context_fail(
			context, CRATON__FAULT__FAULT_REFUSED,
			"this change is too long for approvers to read; make it in smaller steps");

	act.words = (char *)(uintptr_t)words; /* packing only reads the text */
	act.is_for_each_node = is_for_each_node;
	act.spare = spare;

	CK_RV rv = change_commit(context, &key, &event, context->deadline, &record);
	if (rv != CKR_OK)
		return rv;
	return change_rv(&record, CKR_FUNCTION_FAILED);
}

/* ---- Explaining why a request waits for approval */

static const Craton__Act *find_act(const Craton__Approvals *approvals, uint32_t id)
{
	for (size_t i = 0; i < approvals->n_acts; i++)
		if (approvals->acts[i]->id == id)
			return approvals->acts[i];
	return NULL;
}

/* Returns another administrator's request for approval of the same change as `own`, or NULL. It
 * prefers one that is approved, and otherwise returns one that is older than `own`. */
static const Craton__Act *find_same_act(const Craton__Approvals *approvals, const Craton__Act *own)
{
	const Craton__Act *earlier = NULL;
	for (size_t i = 0; i < approvals->n_acts; i++) {
		const Craton__Act *act = approvals->acts[i];
		if (strcmp(act->words, own->words) != 0 ||
		    bytes_equal(bytes_of_field(act->asker->key), bytes_of_field(own->asker->key)))
			continue;

		if (act->is_approved)
			return act;
		if (act->index < own->index)
			earlier = act;
	}
	return earlier;
}

static void explain_same_act(struct context *context, const Craton__Act *own,
                             const Craton__Act *other)
{
	bool has_same_name = strcmp(own->asker->identity, other->asker->identity) == 0;
	context_fail(context, CRATON__FAULT__FAULT_REFUSED,
	             "act %u waits for approval: the same change %s as act %u, but that serves "
	             "only %s%s, who asked for it. Let that administrator repeat the command, and "
	             "run `craton approve %u --withdraw`; or have approvers run `craton approve "
	             "%u`, then repeat this command",
	             own->id, other->is_approved ? "is approved" : "is collecting votes", other->id,
	             has_same_name ? "another key of " : "", other->asker->identity, own->id,
	             own->id);
}

void approval_explain_wait(struct context *context, uint32_t id)
{
	Craton__Approvals *approvals = NULL;
	const Craton__Act *own = NULL;
	const Craton__Act *other = NULL;
	if (approvals_read(context->node->directory, clock_wall_ms(), &approvals) == ERR_OK)
		own = find_act(approvals, id);

	/* Look for another administrator's request for the same change, unless `own` has a due
	 * time. Only root's request to switch approvals off has one. Root must not be advised to
	 * withdraw it in favour of the other request, which may have been made with a stolen
	 * certificate. */
	if (own && !own->due_ms)
		other = find_same_act(approvals, own);

	if (other)
		explain_same_act(context, own, other);
	else
		context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		             "act %u waits for approval: have approvers run `craton approve %u`, "
		             "then repeat this command",
		             id, id);

	craton__approvals__free_unpacked(approvals, NULL);
}
