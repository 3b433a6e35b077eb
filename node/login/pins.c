/* C_InitToken, C_InitPIN, C_SetPIN of a virtual slot, and `craton slot pin`. */
#include "node/login/login.h"
#include "node/request/audit.h"

static CK_RV commit_token(struct context *context, const struct id *key,
                          const struct slot_record *slot, struct request_record *record)
{
	const Craton__InitToken *body = context->request->init_token;
	struct pin_about about = { .serial = slot->serial, .role = CRATON__ROLE__ROLE_SO };
	Craton__TokenInitialised change = CRATON__TOKEN_INITIALISED__INIT;
	Craton__PinVerifier pin;
	Craton__Event event = EVENT_OF(TOKEN_INITIALISED, token_initialised, &change);

	CK_RV rv = pin_verifier_make(context->node->domain, &about, body->so_pin.data,
	                             body->so_pin.len, &pin);
	if (rv != CKR_OK)
		return context_check_rv(context, rv);

	change.slot = slot->slot;
	change.label = body->label;
	change.so_pin = &pin;
	change.generation = slot->generation;
	rv = change_commit(context, key, &event, context->deadline, record);

	pin_verifier_finish(&pin);
	return rv;
}

/* Handles one attempt at C_InitToken. PKCS#11 says: "If the token has not been initialized … the
 * pPin parameter becomes the initial value of the SO PIN. If the token is being reinitialized, the
 * pPin parameter is checked against the existing SO PIN". */
static CK_RV init_token(struct context *context, const struct id *key,
                        struct request_record *record)
{
	const Craton__InitToken *body = context->request->init_token;
	struct shown_pin shown = { .role = CRATON__ROLE__ROLE_SO, .pin = &body->so_pin };
	struct slot_record slot;
	if (context->asker.read_only)
		/* C_InitToken has no session, so the code is not CKR_SESSION_READ_ONLY. */
		return CKR_TOKEN_WRITE_PROTECTED;

	enum err err = directory_slot(context->node->directory, context->request->slot, &slot);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the slot");

	CK_RV rv = CKR_OK;
	if (slot.so.is_set)
		rv = login_check(context, &shown, &slot);
	else if (!pin_size_ok(body->so_pin.len))
		rv = CKR_PIN_LEN_RANGE;
	return rv == CKR_OK ? commit_token(context, key, &slot, record) : rv;
}

/* Runs init_token, and repeats it while the outcome is OUTCOME_STALE. That outcome means that a PIN
 * of the slot was changed after the SO's PIN had been checked, so the check must be made again. */
static CK_RV init_token_as_it_is(struct context *context, struct request_record *record)
{
	CK_RV rv = CKR_OK;
	record->outcome = OUTCOME_STALE;
	for (unsigned i = 0; rv == CKR_OK && record->outcome == OUTCOME_STALE &&
	                     !(i && deadline_passed(context->deadline));
	     i++) {
		struct id key = change_key(context->request->slot, &context->request->request_id,
		                           i);
		if (!change_is_known(context, &key, record))
			rv = init_token(context, &key, record);
	}
	return rv;
}

CK_RV answer_init_token(struct context *context)
{
	struct request_record record;
	if (!slot_label_ok(context->request->init_token->label))
		return CKR_ARGUMENTS_BAD;

	CK_RV rv = init_token_as_it_is(context, &record);
	if (rv == CKR_OK && record.outcome == OUTCOME_CONFLICT)
		return CKR_ARGUMENTS_BAD; /* another slot has the label */

	if (rv == CKR_OK)
		rv = change_rv(&record, CKR_SLOT_ID_INVALID);
	if (rv == CKR_OK)
		/* The slot's objects are gone. Wait until no node with a lease serves them. */
		rv = change_settle(context, &record);
	return rv == CKR_OK ? context_set_done(context) : rv;
}

void audit_init_token(struct audit *audit)
{
	log_audit(audit, "initialise token slot=%u label=\"%s\" new_label=\"%s\"",
	          audit->target->slot, audit->target->slot_label,
	          audit->request->init_token->label);
}

static CK_RV set_pin(struct context *context, const struct slot_record *slot, Craton__Role role,
                     const ProtobufCBinaryData *new_pin, bool by_so, struct request_record *record)
{
	struct id key = change_key(slot->slot, &context->request->request_id, 0);
	struct pin_about about = { .serial = slot->serial, .role = role };
	Craton__PinSet change = CRATON__PIN_SET__INIT;
	Craton__PinVerifier pin;
	Craton__Event event = EVENT_OF(PIN_SET, pin_set, &change);

	change.by_administrator = by_so && context->request->body_case == BODY(SLOT_PIN);
	about.generation = change.by_administrator ? slot->generation : 0;

	CK_RV rv = pin_verifier_make(context->node->domain, &about, new_pin->data, new_pin->len,
	                             &pin);
	if (rv != CKR_OK)
		return context_check_rv(context, rv);

	change.slot = slot->slot;
	change.role = role;
	change.pin = &pin;
	change.by_so = by_so;
	change.generation = slot->generation;
	rv = change_commit(context, &key, &event, context->deadline, record);

	pin_verifier_finish(&pin);
	return rv;
}

/* Sets the PIN of `role` to `new_pin` if the PIN in `proof` is right. If an earlier attempt of the
 * request has done so, it only reads that attempt's record. */
static CK_RV prove_and_set_pin(struct context *context, struct shown_pin proof, Craton__Role role,
                               const ProtobufCBinaryData *new_pin, struct request_record *record)
{
	struct id key = change_key(context->request->slot, &context->request->request_id, 0);
	struct slot_record slot;
	if (change_is_known(context, &key, record))
		return CKR_OK;
	if (context->asker.read_only)
		return CKR_SESSION_READ_ONLY;

	proof.change = &key;
	CK_RV rv = login_check(context, &proof, &slot);
	return rv == CKR_OK ? set_pin(context, &slot, role, new_pin, role != proof.role, record)
	                    : rv;
}

/* Replies to a change of PIN. A client that is logged in gets its ticket back, the proof of its
 * login, which a library of 0.6.0 stores. */
static CK_RV answer_with_ticket(struct context *context)
{
	struct slot_record slot;
	if (context_has_role(context, CRATON__ROLE__ROLE_NONE))
		return context_set_done(context);

	enum err err = directory_slot(context->node->directory, context->request->slot, &slot);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the slot");
	return login_ticket(context, context->asker.role, &slot);
}

/* Replies to a change of PIN. It first waits until every member with a lease has applied the
 * change, so that none accepts the old PIN, or a ticket that the change has ended. */
static CK_RV answer_pin(struct context *context, const struct request_record *record)
{
	CK_RV rv = change_rv(record, CKR_SLOT_ID_INVALID);
	if (rv == CKR_OK)
		rv = change_settle(context, record);
	return rv == CKR_OK ? answer_with_ticket(context) : rv;
}

CK_RV answer_init_pin(struct context *context)
{
	const ProtobufCBinaryData *pin = &context->request->init_pin->pin;
	struct id key = change_key(context->request->slot, &context->request->request_id, 0);
	struct request_record record;
	struct slot_record slot;
	CK_RV rv = CKR_OK;
	if (!context_has_role(context, CRATON__ROLE__ROLE_SO))
		return CKR_USER_NOT_LOGGED_IN;
	if (!pin_size_ok(pin->len))
		return CKR_PIN_LEN_RANGE;

	if (!change_is_known(context, &key, &record)) {
		enum err err = directory_slot(context->node->directory, context->request->slot,
		                              &slot);
		rv = err == ERR_OK
		             ? set_pin(context, &slot, CRATON__ROLE__ROLE_USER, pin, true, &record)
		             : context_fail_err(context, err, "reading the slot");
	}

	return rv == CKR_OK ? answer_pin(context, &record) : rv;
}

void audit_init_pin(struct audit *audit)
{
	log_audit(audit, "reset user PIN slot=%u label=\"%s\"", audit->target->slot,
	          audit->target->slot_label);
}

CK_RV answer_set_pin(struct context *context)
{
	const Craton__SetPin *body = context->request->set_pin;
	struct request_record record;
	if (!pin_size_ok(body->new_pin.len))
		return CKR_PIN_LEN_RANGE;

	CK_RV rv = prove_and_set_pin(
		context, (struct shown_pin){ .role = body->role, .pin = &body->old_pin },
		body->role, &body->new_pin, &record);
	return rv == CKR_OK ? answer_pin(context, &record) : rv;
}

void audit_set_pin(struct audit *audit)
{
	log_audit(audit, "change PIN slot=%u label=\"%s\" role=%s", audit->target->slot,
	          audit->target->slot_label,
	          audit->request->set_pin->role == CRATON__ROLE__ROLE_SO ? "so" : "user");
}

/* ---- `craton slot pin`. The administrator needs no access to the slot, and gets no ticket. */

static CK_RV reply_slot_pin(struct context *context, bool has_ended_logins)
{
	Craton__SlotPinReply *body = REPLY_BODY(context->reply, SLOT_PIN, slot_pin);
	if (!body)
		return CKR_HOST_MEMORY;
	body->has_ended_logins = has_ended_logins;
	return CKR_OK;
}

static CK_RV verify_slot_pin(struct context *context, const Craton__SlotPin *body)
{
	struct slot_record slot;
	CK_RV rv = login_check(
		context, &(struct shown_pin){ .role = body->shown_role, .pin = &body->pin }, &slot);
	return rv == CKR_OK ? reply_slot_pin(context, false) : rv;
}

static CK_RV change_slot_pin(struct context *context, const Craton__SlotPin *body, bool by_so)
{
	struct request_record record;
	CK_RV rv = prove_and_set_pin(
		context, (struct shown_pin){ .role = body->shown_role, .pin = &body->pin },
		body->role, &body->new_pin, &record);
	if (rv == CKR_OK)
		rv = change_rv(&record, CKR_SLOT_ID_INVALID);
	if (rv == CKR_OK)
		rv = change_settle(context, &record);

	return rv == CKR_OK ? reply_slot_pin(context, by_so) : rv;
}

CK_RV answer_slot_pin(struct context *context)
{
	const Craton__SlotPin *body = context->request->slot_pin;
	bool by_so = body->role == CRATON__ROLE__ROLE_USER &&
	             body->shown_role == CRATON__ROLE__ROLE_SO;
	if (body->role != body->shown_role && !by_so)
		return CKR_USER_TYPE_INVALID;

	if (!body->new_pin.len)
		return verify_slot_pin(context, body);
	return pin_size_ok(body->new_pin.len) ? change_slot_pin(context, body, by_so)
	                                      : CKR_PIN_LEN_RANGE;
}

void audit_slot_pin(struct audit *audit)
{
	const Craton__SlotPin *body = audit->request->slot_pin;
	const struct audit_target *target = audit->target;
	const char *role = body->shown_role == CRATON__ROLE__ROLE_SO ? "so" : "user";

	if (!body->new_pin.len)
		log_audit(audit, "verify PIN slot=%u label=\"%s\" role=%s", target->slot,
		          target->slot_label, role);
	else if (body->role != body->shown_role)
		audit_init_pin(audit);
	else
		log_audit(audit, "change PIN slot=%u label=\"%s\" role=%s", target->slot,
		          target->slot_label, role);
}
