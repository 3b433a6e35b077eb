#include "node/request/approval.h"
#include "node/request/change.h"
#include "node/request/contact.h"
#include "store/approvals.h"
#include "store/cluster_setting.h"
#include <string.h>

/* A node that cannot reach the majority uses its local copy of the setting. Each attempt has a
 * request key of its own, so a replayed request id cannot use one approval twice. */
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

	act.words = (char *)(uintptr_t)words; /* packing only reads it */
	act.is_for_each_node = is_for_each_node;
	act.spare = spare;
	event.level = APPROVALS_LEVEL;

	CK_RV rv = change_commit(context, &key, &event, context->deadline, &record);
	if (rv != CKR_OK)
		return rv;
	return change_rv(&record, CKR_FUNCTION_FAILED);
}
