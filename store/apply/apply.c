/* Applies committed log entries to the directory's tables. Every node runs this code on the same
 * entries and must end with the same rows, so it uses no clock, no randomness and no token. An
 * entry is applied completely or not at all. A malformed entry gets OUTCOME_MALFORMED and changes
 * nothing. A function here returns an error only if the disk or the memory fails, or if this
 * software is too old for the entry. */
#include "common/base/log/log.h"
#include "store/audit/audit_trail.h"
#include "store/event.h"
#include "store/approval/approval_private.h"
#include "store/cluster/backup_mark.h"
#include "store/cluster/superseded.h"
#include "store/parts.h"
#include "store/repair.h"
#include "store/object/retention.h"
#include "common/messages/unpacking.h"
#include <limits.h>

/* Returns the functions that handle the event's kind of change. Returns NULL if the event has no
 * change, or a kind of change from a later release that this node may ignore (see EVENT_LEVEL). The
 * switch has no default, so the build fails if the generated file event_kinds.h lacks a kind. */
static const struct event_kind *find_kind(const Craton__Event *event)
{
	switch (event->change_case) {
#define EVENT_KIND(CASE, name) \
	case CRATON__EVENT__CHANGE_##CASE: \
		return &event_##name;
#include "store/event_kinds.h"
	case CRATON__EVENT__CHANGE__NOT_SET:
	case INT_MAX: /* protobuf-c's last value of each enum */
		break;
	}
	return NULL;
}

/* Applies the event with its audit records, in one transaction. It then updates the backup mark,
 * which tells whether there are changes that no backup contains, and prunes the audit trail. */
static enum err apply_and_record(struct directory *directory, const Craton__Event *event,
                                 struct request_record *record)
{
	const struct event_kind *kind = find_kind(event);
	if (!kind || kind->revocation == EVENT_MAY_REVOKE)
		directory->revoked = record->index;

	audit_begin_entry(directory, record->index);
	enum err err = ERR_OK;
	if (kind)
		err = approvals_apply_event(directory, kind, event, record);
	if (err == ERR_OK && record->outcome == OUTCOME_DONE)
		err = backup_mark_note_event(directory, event);
	if (err != ERR_OK)
		return err;

	return audit_prune_chains(directory, event->disk);
}

static enum err refuse_to_guess(const struct committed *entry, const Craton__Event *event)
{
	log_error("store",
	          "log entry needs newer cratond index=%llu level=%u known=%u do=\"upgrade this "
	          "node\"",
	          (unsigned long long)entry->index, event->level, EVENT_LEVEL);
	return ERR_REFUSED;
}

/* Applies the event, unless it has to be rejected for one of these reasons:
 *
 * - It is so old that the record of its request id may have been pruned. The event could then be
 *   a retry of a change that was applied, and later reverted.
 * - Its client's certificate is revoked by now.
 * - Its client no longer has all rights in the slot. */
static enum err apply_in_time(struct directory *directory, const Craton__Event *event,
                              struct request_record *record)
{
	bool is_too_late = false, is_read_only = false;
	enum err err = ERR_OK;
	if (event->since)
		err = table_request_forgotten(directory, event->since, &is_too_late);

	/* The proposing node has checked the client's certificate, but it may have been too far
	 * behind to know of a revocation. */
	if (err == ERR_OK && !is_too_late)
		err = certificates_judge_actor(directory, event->actor, &is_too_late);
	if (err == ERR_OK && !is_too_late)
		err = slot_judge_client(directory, event, &is_read_only);

	if (is_too_late || is_read_only) {
		record->outcome = is_too_late ? OUTCOME_STALE : OUTCOME_READ_ONLY;
		return err;
	}
	if (err != ERR_OK)
		return err;

	return apply_and_record(directory, event, record);
}

/* Applies the event, unless it is a change of a cluster that was restored elsewhere. */
static enum err apply_in_era(struct directory *directory, const Craton__Event *event,
                             struct request_record *record)
{
	bool is_refused;
	enum err err = superseded_judge_event(directory, event, &is_refused);
	if (err != ERR_OK)
		return err;
	if (!is_refused)
		return apply_in_time(directory, event, record);

	record->outcome = OUTCOME_SUPERSEDED;
	return ERR_OK;
}

/* Applies `event`, which is NULL if the entry cannot be unpacked. */
static enum err apply_event(struct directory *directory, const struct committed *entry,
                            const Craton__Event *event, struct request_record *record)
{
	enum err err = ERR_OK;
	directory->source = event ? event->source : NULL;
	if (event && event->level > EVENT_LEVEL)
		err = refuse_to_guess(entry, event);
	else if (event)
		err = apply_in_era(directory, event, record);

	if (err == ERR_OK && record->outcome == OUTCOME_MALFORMED)
		log_warn("store", "invalid log entry ignored index=%llu kind=%d",
		         (unsigned long long)entry->index, event ? (int)event->change_case : -1);

	directory->source = NULL;
	return err;
}

/* Applies the event, and stores its outcome under `key`, unless that is zero. */
static enum err apply_under_key(struct directory *directory, const struct committed *entry,
                                const Craton__Event *event, const struct id *key)
{
	struct request_row row = { .id = *key,
		                   .time_ms = directory->state.time_ms,
		                   .record = { .outcome = OUTCOME_MALFORMED,
		                               .index = entry->index } };
	buf_init(&directory->carried, CARRIED_SIZE_MAX);
	enum err err = apply_event(directory, entry, event, &row.record);

	row.carried = (struct bytes){ directory->carried.data, directory->carried.size };
	if (err == ERR_OK && !id_is_zero(key))
		err = table_request_add(directory, &row);

	buf_finish(&directory->carried);
	return err;
}

/* Sets `key` to the key for the entry's outcome. Returns ERR_OK if an earlier attempt of the same
 * request is recorded, and otherwise ERR_NOT_FOUND.
 *
 * A node that had not yet seen the version gate open has proposed under the unbound key. Its event
 * also has the bound key, so the attempts before and after the gate find each other. */
static enum err find_earlier_attempt(struct directory *directory, const struct committed *entry,
                                     const Craton__Event *event, struct id *key)
{
	struct id recorded;
	*key = entry->request;
	if (id_is_zero(key))
		return ERR_NOT_FOUND;

	enum err err = table_request_known(directory, key);
	if (err != ERR_NOT_FOUND || !event || directory->level < BOUND_KEY_LEVEL)
		return err;

	if (!id_from_bytes(key, event->bound_key.data, event->bound_key.len))
		return ERR_NOT_FOUND;
	return request_find_bound_key(&directory->writer, key, &recorded);
}

/* Applies the entry and stores its outcome, unless the entry is a retry. A retry is skipped, and
 * the first outcome stays valid. */
static enum err apply_once(struct directory *directory, const struct committed *entry)
{
	struct unpacking unpacking;
	struct id key;
	unpacking_begin(&unpacking, SIZE_MAX);
	Craton__Event *event = craton__event__unpack(&unpacking.allocator, entry->size,
	                                             entry->data);

	/* An event that cannot be unpacked is malformed, and every node ignores it. The exception
	 * is a lack of memory, which is returned as an error. Ignoring the event then would make
	 * this node's state differ from that of the others. */
	if (!event && unpacking_failure(&unpacking) == ERR_NO_MEMORY)
		return ERR_NO_MEMORY;

	enum err err = find_earlier_attempt(directory, entry, event, &key);
	if (err == ERR_NOT_FOUND)
		err = apply_under_key(directory, entry, event, &key);

	craton__event__free_unpacked(event, NULL);
	return err;
}

static enum err begin(struct directory *directory)
{
	if (directory->in_batch)
		return ERR_OK;

	enum err err = database_do(&directory->writer, BEGIN_WRITE);
	directory->in_batch = err == ERR_OK;
	return err;
}

enum err directory_apply(void *machine, const struct committed *entry)
{
	struct directory *directory = machine;

	/* After a restart, Raft replays entries that the directory has applied already. */
	if (entry->index <= directory->state.applied)
		return ERR_OK;

	enum err err = begin(directory);
	directory->index = entry->index;
	directory->now_ms = entry->time_ms;

	if (err == ERR_OK && (entry->time_ms > directory->state.time_ms ||
	                      (directory->level >= TIME_LEVEL && entry->time_ms > 0)))
		err = retention_advance(directory, entry->time_ms);

	if (err == ERR_OK)
		err = apply_once(directory, entry);
	if (err == ERR_OK)
		err = table_requests_prune(directory);
	if (err == ERR_OK)
		err = table_carried_prune(directory);

	directory->state.applied = entry->index;
	return err;
}

/* Commits the entries that were applied since the last call. The applied index is written in the
 * same transaction, so it agrees with the tables after a crash. */
enum err directory_flush(void *machine, uint64_t index)
{
	struct directory *directory = machine;
	if (directory_is_damaged(directory, NULL))
		return ERR_DAMAGED;

	if (index > directory->state.applied)
		directory->state.applied = index;
	else if (!directory->in_batch)
		return ERR_OK;

	enum err err = begin(directory);
	if (err == ERR_OK)
		err = state_write(&directory->writer, &directory->key, &directory->state);
	if (err == ERR_OK)
		err = size_commit(directory);
	if (err != ERR_OK)
		return err;

	/* The batch is committed: publish it to the other threads. */
	directory->in_batch = false;
	slot_cache_resume(&directory->slot_cache);
	atomic_store(&directory->open_level, directory->level);
	atomic_store(&directory->open_members, directory->members);
	atomic_store(&directory->open_revocations, directory->revocations);
	atomic_store(&directory->applied, directory->state.applied);

	news_tell(&directory->news, &directory->watch);
	return ERR_OK;
}
