#include "node/request/change.h"
#include "common/base/crypto/digest.h"
#include "tools/keys/interface.h"
#include "node/propose.h"
#include "node/request/approval.h"
#include "node/request/contact.h"
#include "node/request/source.h"
#include "store/approvals.h"
#include "store/audit.h"
#include "store/bound_key.h"
#include "store/cluster/certificates.h"
#include <stdlib.h>
#include <string.h>

static struct id derive(const char *what, uint32_t slot, const ProtobufCBinaryData *request_id,
                        struct bytes ordinal)
{
	uint8_t slot_bytes[4] = { (uint8_t)(slot >> 24), (uint8_t)(slot >> 16),
		                  (uint8_t)(slot >> 8), (uint8_t)slot };
	uint8_t digest[SHA256_SIZE];
	struct id id;

	sha256((struct bytes[]){ { what, strlen(what) },
	                         { slot_bytes, sizeof slot_bytes },
	                         { request_id->data, request_id->len },
	                         ordinal },
	       4, digest);

	memcpy(id.bytes, digest, ID_SIZE);
	return id;
}

struct id change_key(uint32_t slot, const ProtobufCBinaryData *request_id, unsigned attempt)
{
	uint8_t ordinal[4] = { (uint8_t)(attempt >> 24), (uint8_t)(attempt >> 16),
		               (uint8_t)(attempt >> 8), (uint8_t)attempt };
	return derive("request", slot, request_id,
	              (struct bytes){ ordinal, attempt ? sizeof ordinal : 0 });
}

struct id change_object_id(struct context *context, uint8_t ordinal)
{
	const Craton__Request *request = context->request;
	struct id id = derive("object", request->slot, &request->request_id,
	                      (struct bytes){ &ordinal, 1 });
	return binding_apply(context, &id);
}

/* Sets a fault that explains the outcome if the event was not carried out because of the rules for
 * approval by other administrators. That can happen to any administrator's event. The handlers need
 * not know these outcomes: a reply keeps its first fault, so they cannot overwrite this one. */
static void explain_approval(struct context *context, const struct request_record *record)
{
	if (record->outcome == OUTCOME_WAITS) {
		context->waiting_act = record->slot;
		approval_explain_wait(context, record->slot);
	} else if (record->outcome == OUTCOME_TOO_MANY_ACTS) {
		context_fail(
			context, CRATON__FAULT__FAULT_REFUSED,
			"this needs approval, and too many acts wait already (%d of each "
			"administrator, and %d of all "
			"who are not approvers); list them with `craton approve`, and withdraw one",
			ACTS_OF_ASKER_MAX, ACTS_OF_OTHERS_MAX);
	} else if (record->outcome == OUTCOME_TOO_FEW_APPROVERS) {
		context_fail(context, CRATON__FAULT__FAULT_REFUSED,
		             "there would be fewer approvers than an act needs votes; first add "
		             "one with `craton approver add`, "
		             "or choose a lower number with `craton cluster set approvals`");
	}
}

/* Sets `out` to the key under which the request's outcome is recorded, if it is. That is the bound
 * form of `key`, or `key` itself for an attempt that was applied below BOUND_KEY_LEVEL. */
static enum err find_recorded_key(struct context *context, const struct id *key, struct id *out)
{
	struct id bound = binding_bind(context, key);
	enum err err = directory_find_bound_key(context->node->directory, &bound, out);
	if (err != ERR_NOT_FOUND)
		return err;

	*out = *key;
	return ERR_OK;
}

static enum err read_record(struct context *context, const struct id *key,
                            struct request_record *out)
{
	struct id recorded;
	*out = (struct request_record){ .index = 0 };

	enum err err = find_recorded_key(context, key, &recorded);
	if (err == ERR_OK)
		err = directory_request(context->node->directory, &recorded, out);
	if (err != ERR_OK)
		return err;

	explain_approval(context, out);
	if (out->outcome == OUTCOME_SUPERSEDED)
		context_fail(
			context, CRATON__FAULT__FAULT_REFUSED,
			"this cluster was restored or recovered elsewhere, and accepts no more "
			"changes; see `craton status`");
	return ERR_OK;
}

enum err change_read_carried(struct context *context, const struct id *key, Craton__Object **out)
{
	struct id recorded;
	enum err err = find_recorded_key(context, key, &recorded);
	return err == ERR_OK ? directory_carried(context->node->directory, &recorded, out) : err;
}

bool change_is_known(struct context *context, const struct id *key, struct request_record *out)
{
	return read_record(context, key, out) == ERR_OK;
}

CK_RV change_after_all(struct context *context, const struct id *key, CK_RV rv,
                       struct request_record *out)
{
	if (rv == CKR_OK)
		return rv;
	if (!change_is_known(context, key, out))
		return rv;

	context_clear_fault(context);
	if (context->reply->body_case == CRATON__REPLY__BODY_HOLDERS) {
		reply_drop_body(context->reply);
		context->reply->may_differ = false;
	}
	return CKR_OK;
}

/* Fills `actor` from the client's certificate. */
static void describe_actor(const struct context *context, Craton__CertificateInfo *actor)
{
	*actor = certificate_summary_message(&context->client->certificate->summary);
	actor->serial.len = 0;
	actor->expires_ms = 0;

	/* `forms` has a hash for each encoding of the public key. The first is the canonical one.
	 */
	if (actor->forms.len)
		actor->key.data = actor->forms.data;
}

/* Names the client in the event, so that the client's rights in the slot are checked again when the
 * event is applied. The first check may be outdated by then: this node may be behind, or the rights
 * may be lowered while the token works. An administrator is not named, so the slot's access list
 * never rejects an administrator's event. */
static void name_slot_client(struct context *context, Craton__Event *event)
{
	if (!(request_type(context->request)->needs & NEEDS_SLOT) ||
	    context->client->may_administer)
		return;

	event->slot_client = context->client->called;
	event->client_slot = context->request->slot;
}

/* Proposes `event` with `entry_id` as the log entry's request id, and reads the outcome of `key`.
 */
static CK_RV commit_entry(struct context *context, const struct id *key, const struct id *entry_id,
                          const Craton__Event *event, deadline_ms deadline,
                          struct request_record *out)
{
	struct node *node = context->node;
	Craton__Event dated = *event;
	Craton__CertificateInfo actor;
	struct request_source source;
	if (context->asker.read_only)
		return CKR_SESSION_READ_ONLY;
	if (context->asker.lacks_login)
		return CKR_USER_NOT_LOGGED_IN;

	name_slot_client(context, &dated);
	dated.since = context->since;
	if (!dated.source)
		dated.source = source_describe(context, &source);
	if (context->client->certificate) {
		describe_actor(context, &actor);
		dated.actor = &actor;
	}

	enum err err = ERR_TIMEOUT;
	if (!contact_refuses_proposal(context))
		err = node_propose(node, entry_id, &dated, contact_begin_wait(context, deadline));
	contact_end_wait(context, err);
	if (err == ERR_TOO_BIG)
		return CKR_DEVICE_MEMORY;
	if (err == ERR_NO_MEMORY)
		return CKR_HOST_MEMORY;

	if (err == ERR_OK)
		err = read_record(context, key, out);
	if (err == ERR_OK && audit_is_recorded(dated.source, out->outcome))
		context->has_proposed = true;
	return context_fail_err(context, err, "changing the directory");
}

/* The bound key needs no Event.level. It has no effect before the version gate opens, and a program
 * that does not know it stops at the gate's own event. */
CK_RV change_commit(struct context *context, const struct id *key, const Craton__Event *event,
                    deadline_ms deadline, struct request_record *out)
{
	struct id bound = binding_bind(context, key);
	struct id entry_id = binding_apply(context, key);
	Craton__Event with_key = *event;

	with_key.bound_key = (ProtobufCBinaryData){ ID_SIZE, bound.bytes };
	return commit_entry(context, key, &entry_id, &with_key, deadline, out);
}

CK_RV change_commit_shared(struct context *context, const struct id *key,
                           const Craton__Event *event, struct request_record *out)
{
	return commit_entry(context, key, key, event, context->deadline, out);
}

bool change_is_permitted(struct context *context)
{
	struct slot_record slot;
	if (!context_has_role(context, CRATON__ROLE__ROLE_NONE))
		return true;

	enum err err = directory_slot(context->node->directory, context->request->slot, &slot);
	if (err == ERR_OK && !slot.limits.requires_login)
		return true;
	if (err == ERR_OK && slot.limits.spares_session_objects) {
		context->asker.lacks_login = true;
		return true;
	}

	if (err == ERR_OK)
		context->reply->rv = CKR_USER_NOT_LOGGED_IN;
	else if (err == ERR_NOT_FOUND)
		context->reply->rv = CKR_SLOT_ID_INVALID;
	else
		context->reply->rv = context_fail_err(context, err, "reading the slot");
	return false;
}

CK_RV change_rv(const struct request_record *record, CK_RV not_found)
{
	switch (record->outcome) {
	case OUTCOME_DONE:
		return CKR_OK;
	case OUTCOME_NOT_FOUND:
		return not_found;
	case OUTCOME_LOCKED:
		return CKR_PIN_LOCKED;
	case OUTCOME_OVER_QUOTA:
		return CKR_DEVICE_MEMORY;
	case OUTCOME_READ_ONLY:
		return CKR_SESSION_READ_ONLY;
	case OUTCOME_NAME_TAKEN:
		return CKR_CRATON_NAME_TAKEN;
	case OUTCOME_ID_TAKEN:
		return CKR_CRATON_ID_TAKEN;
	case OUTCOME_SOFTWARE_KEY:
	case OUTCOME_SUPERSEDED:
		return CKR_TOKEN_WRITE_PROTECTED;
	case OUTCOME_NEEDS_ROOT:
	case OUTCOME_STALE:
	case OUTCOME_CONFLICT:
	case OUTCOME_MALFORMED:
	case OUTCOME_WAITS:
	case OUTCOME_TOO_MANY_ACTS:
	case OUTCOME_TOO_FEW_APPROVERS:
		break;
	}
	return CKR_FUNCTION_FAILED;
}

/* ---- The apply barrier */

#define UNSETTLED "the change is committed, but not confirmed by every member in contact"
#define UNSPREAD "the creation is committed, but not confirmed by every connected member"

typedef enum err apply_barrier(struct consensus *consensus, uint64_t index, deadline_ms deadline);

/* Returns true if a wait for the other members to apply a change should be repeated after it has
 * timed out. Without a majority, such a wait ends after two election timeouts, so that the client
 * can finish on another member. A client that has no other member is better served by waiting up to
 * its own deadline. A wait that took less than one election timeout is not repeated: it ends that
 * early only if the node was removed or its disk has failed. */
static bool should_wait_again(const struct context *context, int64_t waited_ms)
{
	return contact_is_last_resort(context) && !deadline_passed(context->deadline) &&
	       waited_ms >= context->node->config->election_ms;
}

static CK_RV await_barrier(struct context *context, apply_barrier *barrier, uint64_t index,
                           const char *failure)
{
	deadline_ms deadline = contact_begin_wait(context, context->deadline);
	if (contact_is_last_resort(context) && deadline < context->deadline)
		deadline = context->deadline;

	enum err err;
	int64_t begun_ms;
	do {
		begun_ms = clock_ms();
		err = barrier(context->node->consensus, index, deadline);
	} while (err == ERR_TIMEOUT && should_wait_again(context, clock_ms() - begun_ms));

	contact_end_wait(context, err);
	return context_fail_err(context, err, failure);
}

CK_RV change_settle(struct context *context, const struct request_record *record)
{
	return await_barrier(context, consensus_settle, record->index, UNSETTLED);
}

CK_RV change_settle_object(struct context *context, const struct request_record *record)
{
	return await_barrier(context, consensus_settle_object, record->index, UNSETTLED);
}

CK_RV change_spread(struct context *context, const struct request_record *record)
{
	return await_barrier(context, consensus_spread, record->index, UNSPREAD);
}

CK_RV change_once(struct context *context, const Craton__Event *event, CK_RV not_found,
                  struct request_record *out)
{
	struct id key = change_key(0, &context->request->request_id, 0);
	struct request_record record = { .index = 0 };

	CK_RV rv = CKR_OK;
	if (!change_is_known(context, &key, &record))
		rv = change_commit(context, &key, event, context->deadline, &record);
	if (out)
		*out = record;

	if (rv == CKR_OK)
		rv = change_rv(&record, not_found);
	if (rv == CKR_OK)
		rv = change_settle(context, &record);
	return rv == CKR_OK ? context_set_done(context) : rv;
}
