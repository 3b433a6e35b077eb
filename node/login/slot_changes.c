/* The administrators' requests that create, remove and configure virtual slots. */
#include "common/base/log/log_text.h"
#include "common/base/text/format.h"
#include "common/messages/bytes.h"
#include "common/wire/access_list.h"
#include "node/login/login.h"
#include "node/request/audit.h"
#include "store/level.h"
#include <stdio.h>
#include <string.h>

/* ---- The defaults of a new slot */

/* The quota only stops a runaway client. Destroyed objects count during their grace period. */
constexpr uint64_t DEFAULT_OBJECTS_MAX = 1'000'000;
constexpr uint64_t DEFAULT_BYTES_MAX = UINT64_C(1) << 30;

/* Returns the limits that the request gives, and the defaults for the others. It takes no word
 * about software keys, because allowing those beside a second token may need approval. */
static Craton__SlotSet choose_limits(const Craton__SlotCreate *body)
{
	Craton__SlotSet limits = CRATON__SLOT_SET__INIT;
	const Craton__SlotSet given = body->limits ? *body->limits : limits;

	limits.sets_objects_max = limits.sets_bytes_max = true;
	limits.objects_max = given.sets_objects_max ? given.objects_max : DEFAULT_OBJECTS_MAX;
	limits.bytes_max = given.sets_bytes_max ? given.bytes_max : DEFAULT_BYTES_MAX;

	limits.sets_requires_login = true;
	limits.requires_login = !given.sets_requires_login || given.requires_login;
	limits.spares_session_objects = !given.sets_requires_login || given.spares_session_objects;

	limits.sets_refuses_copying = true;
	limits.refuses_copying = !given.sets_refuses_copying || given.refuses_copying;
	return limits;
}

/* Sets *out to the new slot's access list, and returns its length. */
static size_t choose_access(const Craton__SlotCreate *body, char ***out)
{
	static char none[] = ACCESS_LIST_NONE;
	static char *closed[] = { none };
	if (body->n_allowed || body->is_open) {
		*out = body->allowed;
		return body->n_allowed;
	}

	*out = closed;
	return 1;
}

/* Gives its limits to a slot that was created below SLOT_DEFAULTS_LEVEL (store/slot/choices.h).
 * `record` becomes that of this second event. */
static CK_RV add_limits(struct context *context, struct request_record *record)
{
	Craton__SlotSet limits = choose_limits(context->request->slot_create);
	Craton__EventSource source = CRATON__EVENT_SOURCE__INIT;
	Craton__Event event = EVENT_OF(SLOT_SET, slot_set, &limits);
	struct id key = change_key(0, &context->request->request_id, 1);

	limits.slot = record->slot;
	source.node = wire_text(context->node->config->name);
	event.source = &source;

	CK_RV rv = change_is_known(context, &key, record)
	                   ? CKR_OK
	                   : change_commit(context, &key, &event, context->deadline, record);
	return rv == CKR_OK ? change_rv(record, CKR_SLOT_ID_INVALID) : rv;
}

/* ---- Requests */

/* Replies with the id and the serial number of the slot that the request has created. */
static CK_RV created_slot(struct context *context, struct request_record *record)
{
	struct slot_record slot;
	CK_RV rv = change_rv(record, CKR_SLOT_ID_INVALID);
	if (rv != CKR_OK)
		return rv;

	enum err err = directory_slot(context->node->directory, record->slot, &slot);
	if (err != ERR_OK) /* ERR_NOT_FOUND: a late retry, after the slot's removal */
		return err == ERR_NOT_FOUND
		               ? CKR_SLOT_ID_INVALID
		               : context_fail_err(context, err, "reading the new slot");

	if (!slot.limits.choices)
		rv = add_limits(context, record);

	/* Wait until every connected member has the slot, because an application that learns of it
	 * may ask any of them. */
	if (rv == CKR_OK)
		rv = change_spread(context, record);
	if (rv != CKR_OK)
		return rv;

	Craton__SlotCreateReply *body = REPLY_BODY(context->reply, SLOT_CREATE, slot_create);
	if (!body)
		return CKR_HOST_MEMORY;
	body->slot = slot.slot;
	body->serial = strdup(slot.serial);
	return body->serial ? CKR_OK : CKR_HOST_MEMORY;
}

static CK_RV make_verifiers(struct context *context, const char *serial, Craton__PinVerifier *so,
                            Craton__PinVerifier *user)
{
	const Craton__SlotCreate *body = context->request->slot_create;
	struct pin_about so_about = { .serial = serial, .role = CRATON__ROLE__ROLE_SO },
			 user_about = { .serial = serial, .role = CRATON__ROLE__ROLE_USER };
	struct domain *domain = context->node->domain;

	CK_RV rv = pin_verifier_make(domain, &so_about, body->so_pin.data, body->so_pin.len, so);
	if (rv == CKR_OK && body->user_pin.len)
		rv = pin_verifier_make(domain, &user_about, body->user_pin.data, body->user_pin.len,
		                       user);
	return context_check_rv(context, rv);
}

/* Creates a slot, and builds the reply. The slot's id is assigned only when the log entry is
 * applied, but the PIN verifiers must be made before that. So they are bound to the slot's serial
 * number, which is chosen here and never changes. */
static CK_RV create_slot(struct context *context, const struct id *key)
{
	Craton__SlotCreated change = CRATON__SLOT_CREATED__INIT;
	Craton__PinVerifier so = CRATON__PIN_VERIFIER__INIT, user = CRATON__PIN_VERIFIER__INIT;
	Craton__Event event = EVENT_OF(SLOT_CREATED, slot_created, &change);
	struct request_record record;
	struct id random = id_random();
	char serial[17];

	hex_write(serial, random.bytes, 8);
	CK_RV rv = make_verifiers(context, serial, &so, &user);
	change.label = context->request->slot_create->label;
	change.serial = serial;
	change.so_pin = &so;
	change.user_pin = user.mac.len ? &user : NULL;
	change.n_allowed = choose_access(context->request->slot_create, &change.allowed);

	/* The limits need no Event.level, because they have no effect before the gate opens. */
	Craton__SlotSet limits = choose_limits(context->request->slot_create);
	change.limits = &limits;

	/* A node with a second token serves keys that stay in their HSMs. A slot created there
	 * refuses private and secret keys that the cluster would store itself. The log entry must
	 * carry this flag, because the other nodes may not know of the second token yet when they
	 * apply the entry. */
	change.refuses_software_keys = context->node->config->resident.module != NULL;

	if (rv == CKR_OK)
		rv = change_commit(context, key, &event, context->deadline, &record);
	pin_verifier_finish(&so);
	pin_verifier_finish(&user);
	return rv == CKR_OK ? created_slot(context, &record) : rv;
}

/* Returns true if the access list is valid. Otherwise sets the error. */
static bool names_ok(struct context *context, char *const *names, size_t count)
{
	struct slot_access access;
	enum err err = slot_access_copy(&access, names, count);
	slot_access_finish(&access);

	if (err == ERR_MALFORMED)
		context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		             "invalid access list: write client:NAME or user:NAME, at most %d of "
		             "them, each once and optionally with =all, =use or =sign",
		             SLOT_ACCESS_MAX);
	else if (err != ERR_OK)
		context_fail_err(context, err, "the list");

	return err == ERR_OK;
}

CK_RV answer_slot_create(struct context *context)
{
	const Craton__SlotCreate *body = context->request->slot_create;
	struct id key = change_key(0, &context->request->request_id, 0);
	struct request_record record;
	if (!slot_label_ok(body->label))
		return CKR_ARGUMENTS_BAD;
	if (!pin_size_ok(body->so_pin.len) ||
	    (body->user_pin.len && !pin_size_ok(body->user_pin.len)))
		return CKR_PIN_LEN_RANGE;
	if (!names_ok(context, body->allowed, body->n_allowed))
		return CKR_FUNCTION_FAILED;

	return change_is_known(context, &key, &record) ? created_slot(context, &record)
	                                               : create_slot(context, &key);
}

static const char *format_access(char text[LOG_TEXT_SIZE], char *const *names, size_t count)
{
	for (size_t i = 0, used = 0; i < count && used < LOG_TEXT_SIZE; i++)
		used += (size_t)snprintf(text + used, LOG_TEXT_SIZE - used, "%s%s", i ? "," : "",
		                         names[i]);
	return count ? text : "everyone";
}

void audit_slot_create(struct audit *audit)
{
	const Craton__SlotCreate *body = audit->request->slot_create;
	char slot[16] = "", allowed[LOG_TEXT_SIZE], **names;
	size_t count = choose_access(body, &names);
	if (audit->reply->body_case == CRATON__REPLY__BODY_SLOT_CREATE)
		snprintf(slot, sizeof slot, "%u", audit->reply->slot_create->slot);
	log_audit(audit, "create slot slot=%s label=\"%s\" allow=%s", slot, body->label,
	          format_access(allowed, names, count));
}

CK_RV answer_slot_access(struct context *context)
{
	const Craton__SlotAccess *body = context->request->slot_access;
	Craton__SlotAccessSet change = CRATON__SLOT_ACCESS_SET__INIT;
	Craton__Event event = EVENT_OF(SLOT_ACCESS_SET, slot_access_set, &change);
	if (!names_ok(context, body->allowed, body->n_allowed))
		return CKR_FUNCTION_FAILED;

	change.slot = body->slot;
	change.allowed = body->allowed;
	change.n_allowed = body->n_allowed;

	struct own_users users;
	access_add_own_users(&event, &users);
	return change_once(context, &event, CKR_SLOT_ID_INVALID, NULL);
}

void audit_slot_access(struct audit *audit)
{
	const Craton__SlotAccess *body = audit->request->slot_access;
	char allowed[LOG_TEXT_SIZE];
	log_audit(audit, "change slot access slot=%u label=\"%s\" allow=%s", audit->target->slot,
	          audit->target->slot_label,
	          format_access(allowed, body->allowed, body->n_allowed));
}

CK_RV answer_slot_remove(struct context *context)
{
	Craton__SlotRemoved change = CRATON__SLOT_REMOVED__INIT;
	Craton__Event event = EVENT_OF(SLOT_REMOVED, slot_removed, &change);
	change.slot = context->request->slot_remove->slot;
	return change_once(context, &event, CKR_SLOT_ID_INVALID, NULL);
}

void audit_slot_remove(struct audit *audit)
{
	log_audit(audit, "remove slot slot=%u label=\"%s\"", audit->target->slot,
	          audit->target->slot_label);
}

CK_RV answer_slot_unlock(struct context *context)
{
	Craton__SlotUnlocked change = CRATON__SLOT_UNLOCKED__INIT;
	Craton__Event event = EVENT_OF(SLOT_UNLOCKED, slot_unlocked, &change);
	struct request_record record;
	change.slot = context->request->slot_unlock->slot;

	CK_RV rv = change_once(context, &event, CKR_SLOT_ID_INVALID, &record);
	if (record.outcome == OUTCOME_NEEDS_ROOT)
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		                    "resident keys are offered to this slot, so administrators can "
		                    "unlock it only once a day; wait for the lockout to end, or "
		                    "run the command as root on a node's Unix socket");
	return rv;
}

void audit_slot_unlock(struct audit *audit)
{
	log_audit(audit, "unlock slot slot=%u label=\"%s\"", audit->target->slot,
	          audit->target->slot_label);
}

CK_RV answer_slot_logout(struct context *context)
{
	Craton__SlotLoggedOut change = CRATON__SLOT_LOGGED_OUT__INIT;
	Craton__Event event = EVENT_OF(SLOT_LOGGED_OUT, slot_logged_out, &change);
	change.slot = context->request->slot_logout->slot;
	return change_once(context, &event, CKR_SLOT_ID_INVALID, NULL);
}

void audit_slot_logout(struct audit *audit)
{
	log_audit(audit, "end slot logins slot=%u label=\"%s\"", audit->target->slot,
	          audit->target->slot_label);
}

/* Changes a slot's limits (store/slot/quota.h). */
CK_RV answer_slot_set(struct context *context)
{
	Craton__Event event = EVENT_OF(SLOT_SET, slot_set, context->request->slot_set);
	if (event.slot_set->spares_session_objects &&
	    directory_level(context->node->directory) < SLOT_DEFAULTS_LEVEL)
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		                    "a login for token objects alone needs the formats of this "
		                    "release; run `craton cluster upgrade` first");

	return change_once(context, &event, CKR_SLOT_ID_INVALID, NULL);
}

static const char *format_limit(char out[24], bool is_set, uint64_t limit)
{
	snprintf(out, 24, "%llu", (unsigned long long)limit);
	return !is_set ? "-" : limit ? out : "none";
}

static const char *format_switch(bool is_set, bool is_on, const char *on, const char *off)
{
	if (!is_set)
		return "-";
	return is_on ? on : off;
}

void audit_slot_set(struct audit *audit)
{
	const Craton__SlotSet *body = audit->request->slot_set;
	const char *login = body->spares_session_objects ? "token-objects" : "yes";
	char objects[24], bytes[24];
	log_audit(audit,
	          "change slot limits slot=%u label=\"%s\" max_objects=%s max_bytes=%s "
	          "require_login=%s software_keys=%s copying_mechanisms=%s",
	          audit->target->slot, audit->target->slot_label,
	          format_limit(objects, body->sets_objects_max, body->objects_max),
	          format_limit(bytes, body->sets_bytes_max, body->bytes_max),
	          format_switch(body->sets_requires_login, body->requires_login, login, "no"),
	          format_switch(body->sets_refuses_software_keys, body->refuses_software_keys,
	                        "refuse", "allow"),
	          format_switch(body->sets_refuses_copying, body->refuses_copying, "refuse",
	                        "allow"));
}
