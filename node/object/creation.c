#include "node/object/creation.h"
#include "backend/key/make/peer_value.h"
#include "backend/key/physical.h"
#include "backend/key/use/usable.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include "common/base/log/log.h"
#include "common/base/log/reminder.h"
#include "node/health/health.h"
#include "node/object/period.h"
#include "node/proof/proof.h"
#include "common/cryptoki/key/kmip_head.h"
#include "common/cryptoki/key/parameter_set.h"
#include <stdlib.h>

/* A creation counts as quick if making and wrapping its objects takes less than this, including the
 * waits for the token. This is about the time of a Raft commit. The client library sends quick
 * creations straight to the leader, which saves messages between nodes. */
#define QUICK_US 2000

/* ---- The reply */

static CK_RV stored_brief(struct context *context, const struct id *id, Craton__ObjectBrief **out)
{
	Craton__Object *object;
	uint64_t version;
	enum err err = directory_object(context->node->directory, context->request->slot, id,
	                                &object, &version);
	if (err == ERR_NOT_FOUND)
		return object_bare_brief(id, out);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading an object");

	object_brief(object, out);
	object_destroy(object);
	return *out ? CKR_OK : CKR_HOST_MEMORY;
}

static CK_RV add_ciphertext(Craton__Created *created, const uint8_t *ciphertext, size_t size)
{
	if (!size)
		return CKR_OK;
	return wire_set_bytes(&created->ciphertext, ciphertext, size) ? CKR_OK : CKR_HOST_MEMORY;
}

/* Copies the ciphertext from `object`, which store_with_ciphertext has made, into the reply, and
 * frees `object`. */
static CK_RV add_stored_ciphertext(Craton__Created *created, Craton__Object *object)
{
	struct attribute_list view = object_list(object);
	const Craton__Attribute *value = attribute_list_get(&view, CKA_VALUE);
	CK_RV rv = value ? add_ciphertext(created, value->value.data, value->value.len) : CKR_OK;
	object_destroy(object);
	return rv;
}

/* Adds the part of the result that is no token object: the session key of a mixed key pair, or the
 * ciphertext of an encapsulation. That part was committed together with the stored key, so that
 * every attempt of the request gets the part that belongs to this key. */
static CK_RV add_carried(struct context *context, const struct id *key, Craton__Created *created)
{
	Craton__Object *object;
	enum err err = change_read_carried(context, key, &object);
	if (err == ERR_NOT_FOUND)
		return CKR_OK;
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading a session object");

	if (!object->sealed)
		return add_stored_ciphertext(created, object);

	if (ARRAY_APPEND(created->carried, created->n_carried, object))
		return CKR_OK;
	object_destroy(object);
	return CKR_HOST_MEMORY;
}

/* Replies with the objects that the directory has recorded for this request, once every connected
 * member has them. The reply is built before that wait, because another process may destroy the
 * objects during it. */
static CK_RV reply_stored(struct context *context, Craton__Created *created, const struct id *key,
                          const struct request_record *record)
{
	CK_RV rv = change_rv(record, CKR_SLOT_ID_INVALID);
	if (rv != CKR_OK || record->object_count == 0)
		return rv;

	created->list = calloc(record->object_count, sizeof(Craton__ObjectBrief *));
	if (!created->list)
		return CKR_HOST_MEMORY;
	for (size_t i = 0; i < record->object_count && rv == CKR_OK; i++) {
		rv = stored_brief(context, &record->objects[i], &created->list[i]);
		if (rv == CKR_OK)
			created->n_list = i + 1;
	}

	if (rv == CKR_OK)
		rv = add_carried(context, key, created);
	return rv == CKR_OK ? change_spread(context, record) : rv;
}

/* ---- The objects */

void creation_obey(struct creation *creation, const struct attribute_list *key,
                   CK_ATTRIBUTE_TYPE type)
{
	if (attribute_list_get(&creation->templates[0], CKA_TOKEN))
		return;

	if (rules_template_stores(key, type))
		creation->has_token_objects = true;
}

struct id creation_id(const struct creation *creation, uint8_t ordinal, bool is_token)
{
	return is_token ? change_object_id(creation->context, ordinal) : id_random();
}

/* Checks that this node may create a key of the same type as `object`, such as an EC key on a given
 * curve. Keys are stored in wrapped form. The node must not create one that no other member's token
 * could unwrap, because that key would be lost with this token. A copy needs no check, because it
 * is wrapped in the same way as its original. */
static CK_RV check_kind(struct context *context, const Craton__Object *object)
{
	enum request_creation creation = request_type(context->request)->creation;
	enum proof proof = PROOF_MADE_HERE;
	if (creation != CREATION_COPY)
		proof = proofs_look(context->node, object);

	if (proof == PROOF_PENDING)
		return context_fail(context, CRATON__FAULT__FAULT_BUSY,
		                    "this node is still testing the other members' sample keys; "
		                    "try again in a moment");
	if (proof == PROOF_MADE_ELSEWHERE)
		return context_fail(context, CRATON__FAULT__FAULT_UNABLE,
		                    "this node does not create keys of this kind, other members "
		                    "do; see craton status");
	if (proof != PROOF_NOT_MADE)
		return CKR_OK;
	return creation == CREATION_GENERATE ? CKR_MECHANISM_INVALID : CKR_ATTRIBUTE_VALUE_INVALID;
}

static bool is_stored_key(const Craton__Object *object)
{
	CK_OBJECT_CLASS class = object_class(object);
	return object_is_stored(object) && (class == CKO_PRIVATE_KEY || class == CKO_SECRET_KEY);
}

/* Refuses a new private or secret key if the slot does not allow software keys, which are keys that
 * the cluster itself stores. Applying the log entry would refuse the key too, but by then it would
 * be in the log on every disk. The node first catches up with the log, because an earlier attempt
 * of the request may have stored the key, or the slot may allow such keys by now. */
static CK_RV refuse_software_key(struct context *context)
{
	static struct seldom seldom;
	struct slot_record slot;
	unsigned untold;

	enum err err = context_catch_up(context, NODE_ELECTIONS_MS(context->node));
	if (err == ERR_OK)
		err = directory_slot(context->node->directory, context->request->slot, &slot);
	if (err == ERR_NOT_FOUND)
		return CKR_SLOT_ID_INVALID;
	if (err != ERR_OK)
		return context_fail_err(context, err, "refusing a key");
	if (!slot.limits.refuses_software_keys)
		return CKR_OK;

	if (seldom_may_tell(&seldom, &untold))
		log_warn("node",
		         "software key refused slot=%u client=%s do=\"to allow such keys, run "
		         "`craton slot set %u --software-keys allow`\" suppressed=%u",
		         slot.slot, context->client->name, slot.slot, untold);
	return CKR_TOKEN_WRITE_PROTECTED;
}

CK_RV creation_add(struct creation *creation, const struct id *id,
                   struct attribute_list *attributes)
{
	Craton__Object *object = object_create(creation->context->request->slot, id, attributes);
	if (!object)
		return CKR_HOST_MEMORY;

	creation->objects[creation->count++] = object;
	object->defers_check_value = deferred_check_is_allowed(creation->context, object);

	CK_RV rv = period_check_new_version(creation->context, object);
	if (rv == CKR_OK && creation->refuses_software_keys && is_stored_key(object))
		rv = refuse_software_key(creation->context);
	return rv == CKR_OK ? check_kind(creation->context, object) : rv;
}

/* Checks that the token can use the new key. For an unwrapped key it also repeats check_kind, the
 * check that other members could load such a key. That check depends on the key's curve, which is
 * known only after the unwrapping. */
static CK_RV check_usable(struct context *context, const Craton__Object *object)
{
	static const enum key_origin origins[] = {
		[CREATION_GENERATE] = ORIGIN_GENERATED,
		[CREATION_IMPORT] = ORIGIN_IMPORTED,
		[CREATION_UNWRAP] = ORIGIN_UNWRAPPED,
		[CREATION_DERIVE] = ORIGIN_DERIVED,
	};
	enum request_creation creation = request_type(context->request)->creation;
	if (creation == CREATION_COPY)
		return CKR_OK;

	enum key_origin origin = origins[creation];
	CK_RV rv = origin == ORIGIN_UNWRAPPED ? check_kind(context, object) : CKR_OK;
	if (rv != CKR_OK)
		return rv;

	rv = context_check_rv(context, usable_check(context->node->domain, object, origin));
	if (rv == CKR_OK || answer_classify(rv) != ANSWER_CALL)
		return rv;
	return origin == ORIGIN_UNWRAPPED ? CKR_WRAPPED_KEY_INVALID : CKR_ATTRIBUTE_VALUE_INVALID;
}

static void destroy_objects(struct creation *creation)
{
	for (size_t i = 0; i < creation->count; i++)
		object_destroy(creation->objects[i]);
	creation->count = 0;
}

static CK_RV seal_session_objects(struct creation *creation)
{
	CK_RV rv = CKR_OK;
	for (size_t i = 0; i < creation->count && rv == CKR_OK; i++) {
		if (object_is_stored(creation->objects[i]))
			continue;

		rv = session_object_seal(creation->context->node, creation->objects[i]);
		rv = context_check_rv(creation->context, rv);
	}
	return rv;
}

/* ---- The commit */

/* Commits the new objects, and builds the reply. The commit gets a new deadline, because the token
 * may have used up the old one while heartbeats kept the client waiting. */
static CK_RV propose(struct creation *creation, const Craton__ObjectCreated *change,
                     Craton__Created *created)
{
	struct context *context = creation->context;
	Craton__Event event = EVENT_OF(OBJECT_CREATED, object_created,
	                               (Craton__ObjectCreated *)(uintptr_t)change);
	struct request_record record;
	created->is_quick_leader = clock_us() - creation->begun_us < QUICK_US &&
	                           consensus_leads(context->node->consensus);

	enum err err = health_await_era(context->node->health, deadline_in(context->patience_ms));
	if (err != ERR_OK)
		return context_fail_err(context, err, "changing the directory");

	context->deadline = deadline_in(context->patience_ms);
	CK_RV rv = growth_commit(context, &creation->key, &event,
	                         quota_measure(change->objects, change->n_objects), &record);
	return rv == CKR_OK ? reply_stored(context, created, &creation->key, &record) : rv;
}

/* Commits an encapsulation's key together with its ciphertext, so that a retry can return both. The
 * ciphertext is packed as the CKA_VALUE of a session object in the field `carried`. Nodes of every
 * release store that field with the request's result, even if they know nothing of
 * encapsulation. */
static CK_RV store_with_ciphertext(struct creation *creation, Craton__ObjectCreated change,
                                   Craton__Created *created)
{
	struct attribute_list attributes = { NULL, 0 };
	struct id id = id_random();
	if (attribute_list_set(&attributes, CKA_VALUE, creation->ciphertext.data,
	                       creation->ciphertext.size) != ERR_OK)
		return CKR_HOST_MEMORY;

	change.carried = object_create(creation->context->request->slot, &id, &attributes);
	CK_RV rv = CKR_HOST_MEMORY;
	if (change.carried)
		rv = propose(creation, &change, created);

	object_destroy(change.carried);
	return rv;
}

static CK_RV store(struct creation *creation, Craton__Created *created)
{
	Craton__Object *stored[CREATION_OBJECTS_MAX];
	Craton__ObjectCreated change = CRATON__OBJECT_CREATED__INIT;
	change.objects = stored;
	change.life = creation->life;

	for (size_t i = 0; i < creation->count; i++) {
		if (object_is_stored(creation->objects[i]))
			stored[change.n_objects++] = creation->objects[i];
		else
			change.carried = creation->objects[i];
	}

	if (change.carried && craton__object__get_packed_size(change.carried) > CARRIED_SIZE_MAX)
		return CKR_DEVICE_MEMORY;

	if (creation->ciphertext.size)
		return store_with_ciphertext(creation, change, created);
	return propose(creation, &change, created);
}

/* Replies to a request that made only session objects. The reply owns them from here on, and their
 * keys stay loaded for their first use. */
static CK_RV hand_out(struct creation *creation, Craton__Created *created)
{
	created->carried = calloc(creation->count, sizeof(Craton__Object *));
	if (!created->carried)
		return CKR_HOST_MEMORY;

	for (size_t i = 0; i < creation->count; i++) {
		if (key_cache_add_new(creation->context->node->key_cache, creation->objects[i]))
			created->is_loaded = true;
		created->carried[created->n_carried++] = creation->objects[i];
	}
	creation->count = 0;

	return add_ciphertext(created, creation->ciphertext.data, creation->ciphertext.size);
}

static CK_RV commit(struct creation *creation)
{
	Craton__Created *created = REPLY_BODY(creation->context->reply, CREATED, created);
	if (!created)
		return CKR_HOST_MEMORY;

	CK_RV rv = seal_session_objects(creation);
	if (rv != CKR_OK)
		return rv;

	if (creation->has_token_objects)
		return store(creation, created);
	return hand_out(creation, created);
}

/* ---- The request */

/* Looks for the request's `count` objects by their ids, and builds a request record if all exist.
 * This is needed after a restore: a backup has the objects but no records of requests, and the
 * client that created the last of them may still be retrying. */
static bool find_objects(struct context *context, size_t count, struct request_record *out)
{
	const Craton__Request *request = context->request;
	*out = (struct request_record){ .outcome = OUTCOME_DONE };

	for (; out->object_count < count; out->object_count++) {
		struct id id = change_object_id(context, (uint8_t)out->object_count);
		Craton__Object *object;
		uint64_t version;
		if (directory_object(context->node->directory, request->slot, &id, &object,
		                     &version) != ERR_OK)
			return false;
		object_destroy(object);

		out->objects[out->object_count] = id;
		out->index = version > out->index ? version : out->index;
	}
	return true;
}

static CK_RV reply_earlier(struct creation *creation, const struct request_record *record)
{
	Craton__Created *created = REPLY_BODY(creation->context->reply, CREATED, created);
	if (!created)
		return CKR_HOST_MEMORY;
	return reply_stored(creation->context, created, &creation->key, record);
}

/* Looks for an earlier attempt of this request, which creates `count` objects. If there is one, it
 * sets *is_done and replies with that result. Otherwise it reads the slot's state into `creation`.
 */
static CK_RV find_earlier(struct creation *creation, size_t count, bool *is_done)
{
	struct context *context = creation->context;
	struct request_record record;
	struct slot_record slot;
	uint32_t slot_id = context->request->slot;

	creation->key = change_key(slot_id, &context->request->request_id, 0);
	*is_done = change_is_known(context, &creation->key, &record);
	if (!*is_done)
		*is_done = find_objects(context, count, &record);
	if (*is_done)
		return reply_earlier(creation, &record);

	enum err err = directory_slot(context->node->directory, slot_id, &slot);
	if (err == ERR_NOT_FOUND)
		return CKR_SLOT_ID_INVALID;
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the slot");

	creation->life = slot.life;
	creation->refuses_software_keys = slot.limits.refuses_software_keys;
	return CKR_OK;
}

/* A stored key meets many peers, who could each learn some of its bits. The group of an unwrapped
 * key is known only after the token has opened it. */
static CK_RV check_group(const Craton__Object *object)
{
	if (object_is_stored(object) && peer_value_may_reveal(object))
		return CKR_DOMAIN_PARAMS_INVALID;
	return CKR_OK;
}

static CK_RV make_usable(struct creation *creation, creation_step *make_objects)
{
	CK_RV rv = make_objects(creation);
	for (size_t i = 0; rv == CKR_OK && i < creation->count; i++)
		rv = check_usable(creation->context, creation->objects[i]);
	for (size_t i = 0; rv == CKR_OK && i < creation->count; i++)
		rv = check_group(creation->objects[i]);
	return rv;
}

static CK_RV make(struct creation *creation, creation_step *make_objects)
{
	CK_RV rv = make_usable(creation, make_objects);
	if (creation->context->reply->fault != CRATON__FAULT__FAULT_NONE)
		return rv;

	/* If the token was full and evicting keys has made room, try once more. */
	if (!key_cache_make_room_after(creation->context->node->key_cache, rv))
		return rv;
	destroy_objects(creation);
	return make_usable(creation, make_objects);
}

/* Makes the objects and commits them. If making them fails, it checks once more whether another
 * attempt of the same request has succeeded, and then replies with that result. This attempt may
 * have failed only because the key that it needs, such as a base key, was destroyed or changed
 * after that success. */
static CK_RV make_and_commit(struct creation *creation, creation_step *make_objects,
                             bool may_be_stored)
{
	struct request_record record;
	CK_RV rv = make(creation, make_objects);
	if (rv == CKR_OK)
		rv = creation_keep_given_curve(creation);
	if (rv == CKR_OK)
		return commit(creation);

	if (may_be_stored)
		rv = change_after_all(creation->context, &creation->key, rv, &record);
	return rv == CKR_OK ? reply_earlier(creation, &record) : rv;
}

static CK_RV find_or_make(struct creation *creation, const struct creation_kind *kind, size_t count)
{
	bool is_done = false;
	bool may_be_stored = creation->has_token_objects || kind->is_token_implied;

	CK_RV rv = may_be_stored ? find_earlier(creation, count, &is_done) : CKR_OK;
	if (rv == CKR_OK && !is_done)
		rv = make_and_commit(creation, kind->make, may_be_stored);

	if (rv == CKR_OK)
		count_one(&creation->context->node->counters, kind->counter);
	return rv;
}

CK_RV creation_run(struct context *context, const struct creation_kind *kind,
                   const struct attribute_list *templates, size_t count)
{
	struct creation creation = { .context = context, .begun_us = clock_us() };
	CK_RV rv = CKR_OK;
	buf_init(&creation.ciphertext, PARAMETER_SET_CIPHERTEXT_SIZE_MAX);

	for (size_t i = 0; i < count && rv == CKR_OK; i++) {
		rv = object_template(&creation.templates[i], templates[i].items,
		                     templates[i].count);
		if (attribute_list_bool(&creation.templates[i], CKA_TOKEN, false))
			creation.has_token_objects = true;
	}

	if (rv == CKR_OK)
		rv = find_or_make(&creation, kind, count);

	destroy_objects(&creation);
	buf_finish(&creation.ciphertext);
	for (size_t i = 0; i < count; i++)
		attribute_list_finish(&creation.templates[i]);
	return rv;
}

CK_RV creation_reply_changed(struct context *context, Craton__Object *object)
{
	struct creation creation = { .context = context, .objects = { object }, .count = 1 };
	CK_RV rv = commit(&creation);
	destroy_objects(&creation);
	return rv;
}
