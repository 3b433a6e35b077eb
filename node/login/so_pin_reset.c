/* `craton slot reset-so-pin`: root on this node sets a slot's SO PIN without the old one.
 *
 * Root on a node with a token can already use every key, so this gives it no new power. The
 * dispatcher keeps the request from a witness. */
#include "node/access.h"
#include "node/login/login.h"
#include "node/request/audit.h"
#include "store/slot/so_pin_reset.h"

/* Commits the new SO PIN. If the reset needs the administrators' approval, root repeats the command
 * after they have voted, and the repetition must produce the same PIN verifier. So the salt is
 * derived from the log index at which the slot was last created, initialised or undeleted. It does
 * not depend on slot.generation, which changes with every PIN, because a thief could then void the
 * votes by changing a PIN. */
static CK_RV commit_reset(struct context *context, const struct id *key,
                          struct request_record *record)
{
	const Craton__SoPinResetRequest *body = context->request->so_pin_reset;
	struct slot_record slot;
	enum err err = directory_slot(context->node->directory, body->slot, &slot);
	if (err == ERR_NOT_FOUND)
		return CKR_SLOT_ID_INVALID;
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the slot");

	Craton__PinVerifier verifier;
	Craton__SoPinReset change = CRATON__SO_PIN_RESET__INIT;
	change.slot = slot.slot;
	change.life_start = slot_get_life_start(&slot);
	change.pin = &verifier;

	struct pin_about about = { slot.serial, CRATON__ROLE__ROLE_SO, change.life_start };
	CK_RV rv = pin_verifier_make(context->node->domain, &about, body->pin.data, body->pin.len,
	                             &verifier);
	if (rv != CKR_OK)
		return context_check_rv(context, rv);

	Craton__Event event = EVENT_OF(SO_PIN_RESET, so_pin_reset, &change);
	rv = change_commit(context, key, &event, context->deadline, record);
	pin_verifier_finish(&verifier);
	return rv;
}

static CK_RV reply_to_reset(struct context *context, const struct request_record *record)
{
	if (record->outcome == OUTCOME_STALE)
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		                    "the slot has changed since the command began; check it with "
		                    "`craton slot list`, and repeat the command");

	CK_RV rv = change_rv(record, CKR_SLOT_ID_INVALID);
	if (rv == CKR_OK)
		rv = change_settle(context, record);
	return rv == CKR_OK ? context_set_done(context) : rv;
}

CK_RV answer_so_pin_reset(struct context *context)
{
	const Craton__SoPinResetRequest *body = context->request->so_pin_reset;
	if (!access_is_root(&context->client->identity)) {
		credentials_refused(context, "may not reset an SO PIN");
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		                    "only root on a node's Unix socket may reset a slot's SO PIN");
	}
	if (!pin_size_ok(body->pin.len))
		return CKR_PIN_LEN_RANGE;

	struct id key = change_key(0, &context->request->request_id, 0);
	struct request_record record;
	CK_RV rv = CKR_OK;
	if (!change_is_known(context, &key, &record))
		rv = commit_reset(context, &key, &record);
	return rv == CKR_OK ? reply_to_reset(context, &record) : rv;
}

void audit_so_pin_reset(struct audit *audit)
{
	log_audit(audit, "reset SO PIN slot=%u label=\"%s\"", audit->target->slot,
	          audit->target->slot_label);
}
