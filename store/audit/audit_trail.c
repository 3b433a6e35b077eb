/* Appends records to the audit trail, and prunes the trail to its limits of size and age. The trail
 * has two hash chains: one for changes, and one for the uses of keys. */
#include "store/audit/audit_trail.h"
#include "common/audit/claim.h"
#include "common/base/array.h"
#include "common/cryptoki/key/kmip_head.h"
#include "store/parts.h"
#include "store/cluster/cluster_setting.h"
#include "store/object/retention.h"
#include <string.h>

/* Limits the pruning of the audit trail for one log entry. The entry prunes from each chain of
 * records at most this many bytes, plus DISK_PRUNE_FACTOR times the bytes that it has appended to
 * that chain. */
#define PRUNE_STEP (UINT64_C(64) << 10)

/* A chain that exceeds its size limit is pruned to this many bytes below the limit, so that most
 * log entries need not prune. */
#define PRUNE_SLACK (UINT64_C(8) << 10)

/* The time at which expired records are due for pruning is rounded up to a multiple of this. The
 * leader proposes a log entry (a Tick event) at that time, so one entry prunes the records of a
 * whole minute. */
#define DUE_ROUNDING_MS (60 * QUANTITY_SECOND_MS)

#define DISK_SHARE_MIN (UINT64_C(64) << 10)

/* While a chain exceeds its share of the disk, this many bytes are pruned for each byte that is
 * appended. */
#define DISK_PRUNE_FACTOR 4

/* ------------------------------------------------------------------ appending */

void audit_begin_entry(struct directory *directory, uint64_t index)
{
	directory->audit.index = index;
	directory->audit.clock_ms = -1;
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++)
		directory->audit.chains[i].appended = 0;
}

static enum err read_entry_clock(struct directory *directory, int64_t *now_ms)
{
	enum err err = ERR_OK;
	if (directory->audit.clock_ms < 0)
		err = retention_get_now(directory, &directory->audit.clock_ms);

	*now_ms = directory->audit.clock_ms;
	return err;
}

enum err audit_append(struct directory *directory, const Craton__AuditRecord *record)
{
	struct audit_fields fields;
	int64_t clock_ms;
	if (!audit_chain_name(record->chain))
		return ERR_MALFORMED;
	if (directory->level < AUDIT_LEVEL)
		return ERR_OK;

	Craton__AuditRecord bounded = audit_bound_record(record, &fields);
	bounded.index = directory->audit.index;
	if (!bounded.time_ms)
		bounded.time_ms = directory->state.time_ms;
	if (!bounded.count)
		bounded.count = 1;
	if (!fields.outcome[0])
		memcpy(fields.outcome, AUDIT_OUTCOME_OK, sizeof AUDIT_OUTCOME_OK);

	enum err err = read_entry_clock(directory, &clock_ms);
	if (err != ERR_OK)
		return err;

	return table_audit_add(directory, &bounded, clock_ms);
}

/* Casts away const, because protobuf-c's string fields are not const. That is safe, because
 * appending a record only reads its strings. */
static char *as_field(const char *text)
{
	return (char *)(uintptr_t)text;
}

static void name_object(Craton__AuditRecord *record, const Craton__Object *object,
                        char label[AUDIT_NAME_SIZE])
{
	struct attribute_list attributes = object_list(object);
	const Craton__Attribute *found = attribute_list_get(&attributes, CKA_LABEL);
	audit_escape_text(label, AUDIT_NAME_SIZE, found ? found->value.data : NULL,
	                  found ? found->value.len : 0);
	record->label = label;

	found = attribute_list_get(&attributes, CKA_ID);
	if (found)
		record->key_id = found->value;

	record->slot = object->slot;
	record->object = object->id;
}

enum err audit_append_change(struct directory *directory, const struct audit_change *change)
{
	const Craton__EventSource *source = change->is_automatic ? NULL : directory->source;
	Craton__AuditRecord record = CRATON__AUDIT_RECORD__INIT;
	char label[AUDIT_NAME_SIZE];

	record.action = as_field(change->action);
	record.slot = change->slot;
	record.label = as_field(change->label);
	record.detail = as_field(change->detail);
	record.outcome = as_field(change->outcome);
	if (change->object)
		name_object(&record, change->object, label);

	if (source) {
		record.client = source->client;
		record.origin = source->origin;
		record.program = source->program;
		record.node = source->node;
	}

	struct audit_detail detail;
	if (change->object && directory->level >= KMIP_CLAIM_LEVEL) {
		struct attribute_list attributes = object_list(change->object);
		audit_claim_insert(&detail, change->detail ? change->detail : "",
		                   source ? source->kmip_client : "");
		audit_detail_add_kmip_id(&detail, change->action, kmip_id_of_object(&attributes));
		record.detail = detail.text;
	}

	return audit_append(directory, &record);
}

/* ------------------------------------------------------------------ the bounds */

static uint64_t get_lower(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

static uint64_t get_higher(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

static enum err read_held(struct database *database, struct audit_trail *out)
{
	uint64_t held[3];
	enum err err = setting_read_numbers(database, SETTING_AUDIT_HELD, held, COUNT(held));

	out->held.size = get_lower(held[0], QUANTITY_MAX);
	out->held.retention_ms = get_lower(held[1], QUANTITY_MAX);
	out->held_until_ms = (int64_t)get_lower(held[2], INT64_MAX / 2);
	return err;
}

static enum err read_bounds(struct database *database, struct audit_trail *out)
{
	enum err err = cluster_setting_read(database, SETTING_AUDIT_SIZE, &out->bounds.size);
	if (err == ERR_OK)
		err = cluster_setting_read(database, SETTING_AUDIT_RETENTION,
		                           &out->bounds.retention_ms);
	if (err == ERR_OK)
		err = read_held(database, out);
	return err;
}

static enum err read_trail(struct database *database, struct audit_trail *out)
{
	enum err err = read_bounds(database, out);
	for (Craton__AuditChain chain = 0; err == ERR_OK && chain < AUDIT_CHAIN_COUNT; chain++)
		err = audit_chain_read(database, chain, &out->chains[chain]);
	return err;
}

enum err directory_take_audit(struct directory *directory)
{
	return read_trail(&directory->writer, &directory->audit);
}

/* Returns the limits that apply at `now_ms`. After a limit was lowered, its earlier value (`held`)
 * still applies until held_until_ms. */
static struct audit_bounds get_bounds_in_force(const struct audit_trail *trail, int64_t now_ms)
{
	if (now_ms >= trail->held_until_ms)
		return trail->bounds;
	return (struct audit_bounds){ get_higher(trail->bounds.size, trail->held.size),
		                      get_higher(trail->bounds.retention_ms,
		                                 trail->held.retention_ms) };
}

/* Returns the time at which the chain's oldest record must be pruned under these `bounds`: now if
 * the chain is too large, and otherwise when that record expires. */
static int64_t get_due_time(const struct audit_chain *chain, struct audit_bounds bounds,
                            int64_t now_ms)
{
	if (chain->extent.size > bounds.size / AUDIT_CHAIN_COUNT)
		return now_ms;
	if (!chain->extent.size)
		return RETENTION_NEVER;
	return chain->first_clock_ms + (int64_t)bounds.retention_ms;
}

static int64_t get_first_due_time(const struct audit_trail *trail, struct audit_bounds bounds,
                                  int64_t now_ms)
{
	int64_t changes_ms = get_due_time(&trail->chains[CRATON__AUDIT_CHAIN__AUDIT_CHANGES],
	                                  bounds, now_ms);
	int64_t uses_ms = get_due_time(&trail->chains[CRATON__AUDIT_CHAIN__AUDIT_USES], bounds,
	                               now_ms);
	return changes_ms < uses_ms ? changes_ms : uses_ms;
}

enum err audit_lower_due_time(struct database *database, int64_t now_ms, int64_t *due_ms)
{
	struct audit_trail trail;
	enum err err = read_trail(database, &trail);
	if (err != ERR_OK)
		return err;

	int64_t first_ms = get_first_due_time(&trail, get_bounds_in_force(&trail, now_ms), now_ms);
	if (first_ms != now_ms && first_ms != RETENTION_NEVER)
		first_ms += DUE_ROUNDING_MS - first_ms % DUE_ROUNDING_MS;
	if (now_ms < trail.held_until_ms && trail.held_until_ms < first_ms)
		first_ms = trail.held_until_ms;

	*due_ms = first_ms < *due_ms ? first_ms : *due_ms;
	return ERR_OK;
}

enum err directory_audit_hold(struct directory *directory, int64_t *left_ms)
{
	struct database *reader = NULL;
	struct retention_time time = { 0, 0 };
	struct audit_trail trail = { .held_until_ms = 0 };

	enum err err = readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = read_held(reader, &trail);
	if (err == ERR_OK)
		err = retention_read(reader, &time);
	readers_return(directory->readers, reader);

	*left_ms = trail.held_until_ms > time.now_ms ? trail.held_until_ms - time.now_ms : 0;
	return err;
}

/* Updates the stored delay after the audit trail's limit of size (`is_of_size`) or of age has
 * changed. `held` has the limits that were in force before. If a limit was lowered, they stay in
 * force for AUDIT_HOLD_MS. So a thief with an administrator's certificate cannot wipe the trail at
 * once. The delay applies even if the lower limit prunes nothing yet, because many such small steps
 * would prune everything.
 *
 * A limit that is set through a node's Unix socket takes effect at once. A running delay of the
 * other limit then continues. */
static enum err update_hold(struct directory *directory, bool is_of_size, struct audit_bounds held,
                            bool is_lower, int64_t now_ms)
{
	const struct audit_trail *trail = &directory->audit;
	bool is_local = directory->source && directory->source->is_local;
	if (is_local && is_of_size)
		held.size = 0;
	else if (is_local)
		held.retention_ms = 0;

	bool is_higher = held.size > trail->bounds.size ||
	                 held.retention_ms > trail->bounds.retention_ms;
	if (!is_higher)
		return table_setting_remove(directory, SETTING_AUDIT_HELD);

	int64_t until_ms = is_lower && !is_local ? now_ms + AUDIT_HOLD_MS : trail->held_until_ms;
	uint64_t numbers[] = { held.size, held.retention_ms, (uint64_t)until_ms };
	return table_setting_write_numbers(directory, SETTING_AUDIT_HELD, numbers, COUNT(numbers));
}

enum err audit_take_setting(struct directory *directory, const char *name)
{
	struct audit_trail *trail = &directory->audit;
	bool is_of_size = strcmp(name, cluster_settings[SETTING_AUDIT_SIZE].name) == 0;
	int64_t now_ms;
	if (directory->level < AUDIT_LEVEL ||
	    (!is_of_size && strcmp(name, cluster_settings[SETTING_AUDIT_RETENTION].name) != 0))
		return ERR_OK;

	enum err err = read_entry_clock(directory, &now_ms);
	struct audit_bounds in_force = get_bounds_in_force(trail, now_ms);
	struct audit_bounds before = trail->bounds;
	if (err == ERR_OK)
		err = read_bounds(&directory->writer, trail);

	bool is_lower = trail->bounds.size < before.size ||
	                trail->bounds.retention_ms < before.retention_ms;
	if (err == ERR_OK)
		err = update_hold(directory, is_of_size, in_force, is_lower, now_ms);
	if (err == ERR_OK)
		err = read_held(&directory->writer, trail);
	return err;
}

/* ------------------------------------------------------------------ pruning */

/* Returns the bytes that each of the audit trail's two chains may take on the disk. That is a
 * quarter of the space that the directory's other rows leave free, so the trail shrinks as objects
 * fill the directory. The result is at least 1/32 of the disk's limit, and at least DISK_SHARE_MIN.
 * There is no limit if `disk` is NULL. */
static uint64_t get_disk_share(const struct audit_trail *trail, const Craton__DiskSpace *disk)
{
	if (!disk)
		return UINT64_MAX;

	uint64_t own = trail->chains[CRATON__AUDIT_CHAIN__AUDIT_CHANGES].extent.size +
	               trail->chains[CRATON__AUDIT_CHAIN__AUDIT_USES].extent.size;
	uint64_t others = disk->used - get_lower(own, disk->used);
	uint64_t room = disk->limit - get_lower(others, disk->limit);
	return get_higher(room / 4, get_higher(disk->limit / 32, DISK_SHARE_MIN));
}

/* Returns the bytes to prune from `chain` because it exceeds `size_max` or `disk_share`. A shortage
 * of disk space may be temporary, so for `disk_share` the amount is limited in proportion to the
 * bytes that this log entry has appended. Bytes appended to the chain of changes count for both
 * chains, and bytes appended to the chain of key uses only for that chain. So records of uses never
 * displace records of changes. */
static uint64_t get_size_to_prune(const struct audit_trail *trail, Craton__AuditChain chain,
                                  uint64_t size_max, uint64_t disk_share)
{
	const struct audit_chain *state = &trail->chains[chain];
	uint64_t size = state->extent.size, appended = state->appended;
	if (chain != CRATON__AUDIT_CHAIN__AUDIT_CHANGES)
		appended += trail->chains[CRATON__AUDIT_CHAIN__AUDIT_CHANGES].appended;

	uint64_t for_disk = 0;
	if (size > disk_share)
		for_disk = get_lower(size - disk_share, DISK_PRUNE_FACTOR * appended);

	uint64_t for_bound = size > size_max ? size - size_max + PRUNE_SLACK : 0;
	return get_higher(for_disk, for_bound);
}

enum err audit_prune_chains(struct directory *directory, const Craton__DiskSpace *disk)
{
	struct audit_trail *trail = &directory->audit;
	int64_t now_ms = 0;
	if (directory->level < AUDIT_LEVEL)
		return ERR_OK;

	enum err err = read_entry_clock(directory, &now_ms);
	struct audit_bounds bounds = get_bounds_in_force(trail, now_ms);
	uint64_t disk_share = get_disk_share(trail, disk);

	for (Craton__AuditChain chain = 0; err == ERR_OK && chain < AUDIT_CHAIN_COUNT; chain++) {
		const struct audit_chain *state = &trail->chains[chain];
		struct audit_pruning pruning = {
			.expired_ms = now_ms - (int64_t)bounds.retention_ms,
			.size_wanted = get_size_to_prune(
				trail, chain, bounds.size / AUDIT_CHAIN_COUNT, disk_share),
			.size_max = PRUNE_STEP + DISK_PRUNE_FACTOR * state->appended
		};
		if (pruning.size_wanted || get_due_time(state, bounds, now_ms) <= now_ms)
			err = table_audit_prune(directory, chain, &pruning);
	}
	return err;
}
