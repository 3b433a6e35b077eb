/* The quota and the disk space for changes that store an object. */
#include "common/base/log/log.h"
#include "common/base/log/reminder.h"
#include "node/object/object.h"
#include "store/object/destroyed.h"
#include "store/size.h"
#include <inttypes.h>

/* The most calls of prune_records, each of which adds a log entry, for one request. */
#define PRUNING_ENTRIES_MAX 64
/* A margin for clock differences: request records expire by the leader's clock, not this node's. */
#define CLOCK_SKEW_MS 60000

/* Checks the slot's quota in advance, to keep an event that cannot fit out of the log. The check
 * that decides is made later, when the event is applied. */
static CK_RV check_quota(struct context *context, struct slot_usage added)
{
	struct slot_record slot;
	enum err err = directory_slot(context->node->directory, context->request->slot, &slot);
	if (err == ERR_NOT_FOUND)
		return CKR_OK;
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the slot");

	return quota_admits(&slot, added) ? CKR_OK : CKR_DEVICE_MEMORY;
}

/* Frees space by making the directory drop its expired records of past requests. Returns true if
 * there were any and they are dropped. The directory drops such records only when it applies a log
 * entry, and no entries are proposed while it is full. So this function commits a dummy entry: the
 * destruction of a random object id, which has no other effect in any release. */
static bool prune_records(struct context *context)
{
	struct id key = id_random();
	struct request_record record;
	Craton__ObjectDestroyed change = CRATON__OBJECT_DESTROYED__INIT;
	Craton__Event event = EVENT_OF(OBJECT_DESTROYED, object_destroyed, &change);
	Craton__EventSource unrecorded = CRATON__EVENT_SOURCE__INIT;

	if (!directory_has_expired_records(context->node->directory,
	                                   clock_wall_ms() - CLOCK_SKEW_MS))
		return false;

	change.id = (ProtobufCBinaryData){ ID_SIZE, key.bytes };
	event.source = &unrecorded;
	return change_commit(context, &key, &event, context->deadline, &record) == CKR_OK;
}

static void log_refusal(const struct context *context)
{
	static struct seldom seldom;
	unsigned untold;
	if (!seldom_may_tell(&seldom, &untold))
		return;

	struct space_disk least = space_measure_least(context->node);
	log_warn("node",
	         "no disk space for object slot=%u client=%s member=%s size_kib=%" PRIu64
	         " limit_kib=%" PRIu64 " suppressed=%u",
	         context->request->slot, context->client->name, least.name,
	         directory_used(context->node->directory) >> 10, least.directory_max >> 10, untold);
}

static CK_RV reserve_space(struct context *context, uint64_t size, bool grows)
{
	if (grows && directory_is_full(context->node->directory))
		return CKR_DEVICE_MEMORY;

	enum err err = space_reserve(context->node, size, grows, context->deadline);
	for (unsigned pruned = 0; err == ERR_TOO_BIG && pruned < PRUNING_ENTRIES_MAX; pruned++) {
		if (!prune_records(context))
			break;
		err = space_reserve(context->node, size, grows, context->deadline);
	}

	if (err == ERR_TOO_BIG)
		log_refusal(context);
	return context_fail_err(context, err, "waiting for other changes on a small disk");
}

/* Warns if destroyed objects still take up space. During their grace period they can be undeleted,
 * so destroying objects does not make room. */
static void log_kept_objects(const struct context *context, bool is_over_quota)
{
	static struct seldom seldom;
	Craton__GraceStatus grace;
	unsigned untold;
	if (!seldom_may_tell(&seldom, &untold))
		return;

	enum err err = directory_grace_status(context->node->directory, &grace);
	if (err != ERR_OK || !grace.objects)
		return;

	log_warn("node",
	         "destroyed objects take up room slot=%u client=%s limit=%s destroyed=%" PRIu64
	         " do=\"%s\" suppressed=%u",
	         context->request->slot, context->client->name, is_over_quota ? "quota" : "disk",
	         grace.objects,
	         is_over_quota ? "raise the quota, or run `craton slot purge` as root on a node"
	                       : "add disk space, or run `craton cluster purge` as root on a node",
	         untold);
}

/* Catches up with the majority before the request is refused for lack of space. A refusal tells the
 * client that nothing was stored, but an earlier attempt of its request may still be in some node's
 * log, and only a majority decides whether that is committed. */
static CK_RV confirm_refusal(struct context *context)
{
	enum err err = context_catch_up(context, NODE_ELECTIONS_MS(context->node));
	if (err != ERR_OK)
		return context_fail_err(context, err, "refusing an object");
	return CKR_DEVICE_MEMORY;
}

CK_RV growth_commit(struct context *context, const struct id *key, const Craton__Event *event,
                    struct slot_usage added, struct request_record *out)
{
	uint64_t size = craton__event__get_packed_size(event);
	CK_RV rv = check_quota(context, added);
	bool is_over_quota = rv == CKR_DEVICE_MEMORY;
	if (rv == CKR_OK)
		rv = reserve_space(context, size, added.bytes > 0);

	if (rv == CKR_DEVICE_MEMORY) {
		log_kept_objects(context, is_over_quota);
		rv = confirm_refusal(context);
	}
	if (rv != CKR_OK)
		return change_after_all(context, key, rv, out);

	rv = change_commit(context, key, event, context->deadline, out);
	space_release(context->node, size);
	return rv;
}
