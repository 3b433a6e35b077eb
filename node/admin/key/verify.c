/* The beginning and the end of `craton cluster verify`: the check of the node's state folder, and
 * the record of the result. */
#include "node/admin/admin_private.h"
#include "node/request/audit.h"
#include "node/request/change.h"
#include "node/request/contact.h"
#include "node/request/source.h"
#include "node/scrub/scrub.h"
#include "store/read/walk.h"
#include "store/transfer/refounding.h"
#include <string.h>

#define RECORD_SIZE (3 * sizeof(uint64_t))

CK_RV answer_verify_state(struct context *context)
{
	struct node *node = context->node;
	Craton__VerifyStateReply *body = REPLY_BODY(context->reply, VERIFY_STATE, verify_state);
	if (!body)
		return CKR_HOST_MEMORY;

	context->reply->may_be_stale = !contact_catch_up(context);

	/* Find the end of the stored objects before the check. If the check finds damage, the
	 * repair that follows may hold up readers of the directory. */
	enum err place_err = directory_walk_find_end(node->directory, &body->last_place);
	if (place_err != ERR_OK)
		body->last_place = INT64_MAX;

	struct complaint why = { "" };
	enum err err = scrub_check_now(node, &why);
	if (err == ERR_OK)
		err = place_err;
	if (err != ERR_DAMAGED)
		return context_fail_err(context, err,
		                        *why.text ? why.text : "checking the state folder");

	body->damage = strdup(*why.text ? why.text : "the directory is damaged");
	return body->damage ? CKR_OK : CKR_HOST_MEMORY;
}

void audit_verify_state(struct audit *audit)
{
	log_audit(audit, "verify state");
}

/* ---- The record of the result */

/* Sets in `status` the times at which `craton cluster verify` last passed and failed. A result from
 * another era is ignored. A new era begins with a restore, a recovery or a replacement of the
 * domain keys. The stored result survives these, but says nothing about the new state. */
enum err verify_describe(struct node *node, Craton__Status *status)
{
	struct buf record;
	buf_init(&record, SETTING_SIZE_MAX);
	enum err err = directory_setting(node->directory, SETTING_VERIFIED, &record);

	struct cursor cursor = cursor_over(record.data, record.size);
	if (err == ERR_OK && cursor_u64(&cursor) == directory_era(node->directory)) {
		status->verify_passed_ms = (int64_t)cursor_u64(&cursor);
		status->verify_failed_ms = (int64_t)cursor_u64(&cursor);
	}

	buf_finish(&record);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static CK_RV commit_result(struct context *context, const struct buf *record)
{
	static char action[] = "cluster.verify", passed[] = "passed=yes", failed[] = "passed=no";
	struct request_source source;
	struct setting_event event;

	setting_event_init(&event, SETTING_VERIFIED, record->data, record->size);
	event.event.source = source_describe(context, &source);
	event.event.source->action = action;
	event.event.source->detail = context->request->verify_end->has_passed ? passed : failed;
	return change_once(context, &event.event, CKR_FUNCTION_FAILED, NULL);
}

CK_RV answer_verify_end(struct context *context)
{
	const Craton__VerifyEnd *request = context->request->verify_end;
	if (request->era != directory_era(context->node->directory))
		return context_fail(
			context, CRATON__FAULT__FAULT_REFUSED,
			"the cluster was restored or recovered during the check; repeat "
			"craton cluster verify");

	Craton__Status last = CRATON__STATUS__INIT;
	enum err err = verify_describe(context->node, &last);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the last result");

	uint64_t now_ms = (uint64_t)clock_wall_ms();
	struct buf record;
	buf_init(&record, RECORD_SIZE);
	buf_add_u64(&record, request->era);
	buf_add_u64(&record, request->has_passed ? now_ms : (uint64_t)last.verify_passed_ms);
	buf_add_u64(&record, request->has_passed ? 0 : now_ms);

	CK_RV rv = record.failed ? CKR_HOST_MEMORY : commit_result(context, &record);
	buf_finish(&record);
	return rv;
}

void audit_verify_end(struct audit *audit)
{
	log_audit(audit, "finish verification passed=%s",
	          audit->request->verify_end->has_passed ? "yes" : "no");
}
