#include "store/object/master_keys.h"
#include "common/messages/bytes.h"
#include "store/object/history.h"
#include "store/parts.h"
#include "store/sql/search.h"
#include "common/naming/naming.h"
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

/* Older versions of a master key have labels of the form "NAME (version N)". They are looked up if
 * the version with the plain label has been destroyed. The index cannot search for the start of a
 * label, so at most this many values of N are tried. */
#define RENAMED_LOOKUPS_MAX 16

/* ---- one version */

struct stored_version {
	struct id id;

	/* The object's position in the order of creation. It is 0 if the struct holds no version.
	 */
	uint64_t place;

	/* The version's number, if the key was generated in a token and is sensitive and
	 * non-extractable. Otherwise it is 0. */
	uint32_t rank;

	bool encrypts, stores_period;
	uint64_t period_s;
};

/* Returns the key's CKA_ID, or an empty id unless it has the size that the ids of a master key's
 * versions have. */
static struct key_id get_version_id(const struct attribute_list *key)
{
	struct bytes value = attribute_list_bytes(key, CKA_ID);
	struct key_id id = { .size = 0 };
	if (value.size == VERSION_ID_SIZE) {
		memcpy(id.bytes, value.data, value.size);
		id.size = value.size;
	}
	return id;
}

static uint32_t get_rank(const struct attribute_list *key)
{
	struct key_id id = get_version_id(key);
	bool is_generated = attribute_list_bool(key, CKA_LOCAL, false) &&
	                    attribute_list_bool(key, CKA_SENSITIVE, false) &&
	                    !attribute_list_bool(key, CKA_EXTRACTABLE, true);
	return is_generated ? version_id_number(&id) : 0;
}

static bool is_renamed(const struct attribute_list *key)
{
	struct bytes label = attribute_list_bytes(key, CKA_LABEL);
	struct key_id id = get_version_id(key);
	return version_label_measure_name(label.data, label.size, &id) != label.size;
}

/* Returns true if `key` is a version of a master key that has never been put into use: it may not
 * encrypt, decrypt or sign, and has no end date. A start date does not count as use, because a
 * rotation also sets one when it abandons a new version. A concurrent rotation may still put that
 * version into use. */
static bool is_unused(const struct attribute_list *key)
{
	struct key_id id = get_version_id(key);
	return version_id_number(&id) && !attribute_list_bool(key, CKA_ENCRYPT, false) &&
	       !attribute_list_bool(key, CKA_DECRYPT, false) &&
	       !attribute_list_bool(key, CKA_SIGN, false) &&
	       !attribute_list_bytes(key, CKA_END_DATE).size;
}

static bool may_wrap(const struct attribute_list *key)
{
	return attribute_list_bool(key, CKA_ENCRYPT, false) && key_is_master(key) &&
	       !is_renamed(key);
}

/* Reads the history of the object whose rowid is `place`. The caller frees *out. */
static enum err read_history(struct database *database, uint64_t place, Craton__ObjectHistory **out)
{
	struct packed_history packed;
	enum err err = history_read_at(database, place, &packed);
	if (err != ERR_OK)
		return err;

	*out = craton__object_history__unpack(NULL, packed.size, packed.data);
	return *out ? ERR_OK : ERR_NO_MEMORY;
}

/* ---- the versions of one label */

struct master_versions {
	/* The version that wraps keys now. If none does, it is the latest version that has been in
	 * use. */
	struct stored_version current;

	/* The version that supplies the rotation period. Of the versions that may encrypt and store
	 * a period, it is the one that takes_precedence() prefers. */
	struct stored_version with_period;

	/* True if any of the versions is marked as never to be rotated. */
	bool refuses_rotation;

	/* The number of versions and labels that were read, which limits the work of a scan. */
	size_t cost;
};

/* Returns true if `version` is a better choice than `other` for a master key's current version, or
 * if `other` is empty. The first of these rules that tells them apart decides:
 *
 * 1. A version that was generated in a token (its `rank` is not 0) is better.
 * 2. A version that may encrypt is better.
 * 3. The higher version number is better.
 * 4. The object that was created first is better. */
static bool takes_precedence(const struct stored_version *version,
                             const struct stored_version *other)
{
	if (!other->place)
		return true;
	if (!version->rank != !other->rank)
		return version->rank != 0;
	if (version->encrypts != other->encrypts)
		return version->encrypts;
	if (version->rank != other->rank)
		return version->rank > other->rank;
	return version->place < other->place;
}

static void note_version(struct master_versions *versions, const Craton__Object *object,
                         uint64_t place)
{
	struct attribute_list key = object_list(object);
	if (!key_is_master(&key) || is_unused(&key))
		return;

	struct stored_version version = { .place = place,
		                          .rank = get_rank(&key),
		                          .encrypts = may_wrap(&key),
		                          .stores_period = key_period_is_stored(&key),
		                          .period_s = key_period_get(&key) };
	id_from_bytes(&version.id, object->id.data, object->id.len);

	versions->refuses_rotation |= key_refuses_rotation(&key);
	if (takes_precedence(&version, &versions->current))
		versions->current = version;
	if (version.encrypts && version.stores_period &&
	    takes_precedence(&version, &versions->with_period))
		versions->with_period = version;
}

static enum err note_row(struct master_versions *versions, sqlite3_stmt *row, struct bytes label)
{
	Craton__Object *object = column_unpack(row, 1, &craton__object__descriptor);
	if (!object)
		return ERR_NO_MEMORY;

	versions->cost++;
	struct attribute_list attributes = object_list(object);
	if (bytes_equal(attribute_list_bytes(&attributes, CKA_LABEL), label))
		note_version(versions, object, column_u64(row, 0));

	craton__object__free_unpacked(object, NULL);
	return ERR_OK;
}

static enum err note_label(struct database *database, uint32_t slot, struct bytes label,
                           struct master_versions *versions)
{
	sqlite3_stmt *rows = DATABASE_BIND(database, SEARCH_PRIVATE, SQL_INT(slot),
	                                   SQL_INT(CKA_LABEL), SQL_INT(search_hash(label)));
	enum err err = ERR_OK;
	while (err == ERR_OK) {
		err = database_step(database, rows);
		if (err == ERR_OK)
			err = note_row(versions, rows, label);
	}

	sqlite3_reset(rows);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* Reads the versions of the master key whose name is the label of `sample`. It first reads the keys
 * with exactly that label. If none of them is a version that was generated in a token, it also
 * looks for older versions, which are labelled "NAME (version N)". */
static enum err read_versions(struct database *database, const Craton__Object *sample,
                              struct master_versions *out)
{
	struct attribute_list key = object_list(sample);
	struct bytes label = attribute_list_bytes(&key, CKA_LABEL);
	*out = (struct master_versions){ .current.place = 0 };

	enum err err = note_label(database, sample->slot, label, out);
	if (!label.size || label.size > VERSION_LABEL_SIZE_MAX)
		return err;

	struct version_label name = { "" };
	memcpy(name.text, label.data, label.size);
	uint32_t number = get_rank(&key) ? get_rank(&key) : RENAMED_LOOKUPS_MAX;

	for (int i = 0; i < RENAMED_LOOKUPS_MAX; i++) {
		if (err != ERR_OK || out->current.rank || number == 0)
			break;

		out->cost++;
		struct version_label renamed = version_label_format(name.text, --number, NULL);
		err = note_label(database, sample->slot,
		                 (struct bytes){ renamed.text, strlen(renamed.text) }, out);
	}
	return err;
}

/* Returns a master key's rotation period in seconds, or 0 if it has none. Normally the current
 * version stores the period, because the node copies it there when that version is changed to allow
 * encryption. A version that an application generates ready for use never undergoes that change,
 * and stores no period. The period of an older version then applies. */
static uint64_t get_period(const struct master_versions *versions)
{
	if (versions->current.stores_period)
		return versions->current.period_s;
	if (versions->with_period.place < versions->current.place)
		return versions->with_period.period_s;
	return 0;
}

/* ---- schedules */

/* Stores in `out` the rotation schedule of the master key whose name is the label of `sample`. If
 * `out` has the result for that label already, nothing is read. */
static enum err judge_label(struct database *database, const Craton__Object *sample, int64_t now_ms,
                            struct schedule_memo *out)
{
	struct attribute_list key = object_list(sample);
	uint64_t label_hash = search_hash(attribute_list_bytes(&key, CKA_LABEL));
	if (out->slot == sample->slot && out->label_hash == label_hash) {
		out->cost++;
		return ERR_OK;
	}

	struct master_versions versions;
	enum err err = read_versions(database, sample, &versions);
	*out = (struct schedule_memo){ .slot = sample->slot,
		                       .label_hash = label_hash,
		                       .cost = out->cost + versions.cost };
	if (err != ERR_OK || !versions.current.encrypts || !get_period(&versions))
		return err;

	Craton__ObjectHistory *history;
	err = read_history(database, versions.current.place, &history);
	if (err != ERR_OK)
		return err;

	int64_t created_ms = history->created ? history->created->time_ms : 0;
	out->wrapping = versions.current.id;
	out->with_period = versions.with_period.id;
	out->schedule = key_schedule_judge(get_period(&versions), created_ms, now_ms);
	craton__object_history__free_unpacked(history, NULL);
	return ERR_OK;
}

enum err master_read_schedule(struct database *database, const Craton__Object *object,
                              int64_t now_ms, struct schedule_memo *memo, struct key_schedule *out)
{
	struct attribute_list key = object_list(object);
	*out = (struct key_schedule){ .period_s = 0 };
	if ((!key_period_get(&key) && !get_rank(&key)) || !may_wrap(&key))
		return ERR_OK;

	enum err err = judge_label(database, object, now_ms, memo);
	struct id id;
	if (id_from_bytes(&id, object->id.data, object->id.len) && id_equal(&id, &memo->wrapping))
		*out = memo->schedule;
	return err;
}

enum err directory_key_schedule(struct directory *directory, const Craton__Object *object,
                                int64_t now_ms, struct key_schedule *out)
{
	struct database *reader = NULL;
	struct schedule_memo memo = { .slot = 0 };

	enum err err = readers_begin(directory->readers, &reader);
	if (err == ERR_OK)
		err = master_read_schedule(reader, object, now_ms, &memo, out);
	readers_return(directory->readers, reader);
	return err;
}

/* ---- all keys with a period */

struct period_scan {
	pthread_mutex_t lock;

	/* The scan continues after the object `last` in `slot`. `slot` is 0 when a scan begins. */
	uint32_t slot;
	struct id last;

	struct period_summary partial, complete;
	bool has_completed;
};

/* The part of a scan that one call performs. */
struct period_walk {
	struct period_scan *scan;
	struct database *reader;
	int64_t now_ms;
	struct schedule_memo memo;
	bool is_paused;
};

struct period_scan *period_scan_create(void)
{
	struct period_scan *scan = calloc(1, sizeof *scan);
	if (scan)
		pthread_mutex_init(&scan->lock, NULL);
	return scan;
}

void period_scan_destroy(struct period_scan *scan)
{
	if (scan)
		pthread_mutex_destroy(&scan->lock);
	free(scan);
}

/* Adds the master key to which `object` belongs to the scan's summary. Several of its versions may
 * store a period, so the key is counted only when `object` is the version whose period is in force.
 */
static enum err count_key(struct period_walk *walk, const Craton__Object *object)
{
	struct schedule_memo *key = &walk->memo;
	enum err err = judge_label(walk->reader, object, walk->now_ms, key);
	if (err != ERR_OK)
		return err;

	struct period_scan *scan = walk->scan;
	scan->slot = object->slot;
	id_from_bytes(&scan->last, object->id.data, object->id.len);
	walk->is_paused = key->cost > PERIOD_SCAN_VERSIONS;
	if (!id_equal(&scan->last, &key->with_period))
		return ERR_OK;

	struct period_summary *summary = &scan->partial;
	if (key->schedule.is_due && summary->due < DUE_EXAMPLES_MAX)
		summary->examples[summary->due] = (struct due_example){ key->slot, key->wrapping };
	summary->keys++;
	summary->due += key->schedule.is_due;
	return ERR_OK;
}

static enum err count_slot(struct period_walk *walk, uint32_t slot)
{
	struct id after = { 0 };
	if (slot == walk->scan->slot)
		after = walk->scan->last;

	sqlite3_stmt *rows = DATABASE_BIND(
		walk->reader, SEARCH_FROM, SQL_INT(slot), SQL_INT(search_period_key.type),
		SQL_INT(search_period_key.value), SQL_BLOB(after.bytes, ID_SIZE));
	enum err err = database_step(walk->reader, rows);
	while (err == ERR_OK && !walk->is_paused) {
		Craton__Object *object = column_unpack(rows, 1, &craton__object__descriptor);
		err = object ? count_key(walk, object) : ERR_NO_MEMORY;
		craton__object__free_unpacked(object, NULL);

		if (err == ERR_OK)
			err = database_step(walk->reader, rows);
	}

	sqlite3_reset(rows);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err count_slots(struct directory *directory, struct period_walk *walk)
{
	struct slot_record *slots = NULL;
	size_t count = 0;
	enum err err = directory_slots(directory, &slots, &count);
	if (err == ERR_OK)
		err = readers_begin(directory->readers, &walk->reader);

	for (size_t i = 0; err == ERR_OK && !walk->is_paused && i < count; i++)
		if (slots[i].slot >= walk->scan->slot)
			err = count_slot(walk, slots[i].slot);

	readers_return(directory->readers, walk->reader);
	free(slots);
	return err;
}

enum err directory_summarize_periods(struct directory *directory, int64_t now_ms,
                                     struct period_summary *out)
{
	struct period_scan *scan = directory->period_scan;
	struct period_walk walk = { .scan = scan, .now_ms = now_ms };
	pthread_mutex_lock(&scan->lock);

	enum err err = count_slots(directory, &walk);
	if (err == ERR_OK && !walk.is_paused) {
		scan->complete = scan->partial;
		scan->has_completed = true;
		scan->partial = (struct period_summary){ .keys = 0 };
		scan->slot = 0;
	}

	*out = scan->has_completed ? scan->complete : scan->partial;
	pthread_mutex_unlock(&scan->lock);
	return err;
}

/* ---- rotations */

bool master_is_switched_on(const struct attribute_list *before, const struct attribute_list *after)
{
	return get_rank(before) && is_unused(before) && may_wrap(after) &&
	       get_rank(after) == get_rank(before) &&
	       bytes_equal(attribute_list_bytes(before, CKA_LABEL),
	                   attribute_list_bytes(after, CKA_LABEL));
}

/* Sets *is_retired if this version of a master key has been in use before. Its attributes cannot
 * show that, because a version whose usage flags an application has all cleared looks like a new
 * one. So the object's stored history is read. */
static enum err detect_retirement(struct database *database, const Craton__Object *version,
                                  bool *is_retired)
{
	uint64_t place;
	Craton__ObjectHistory *history = NULL;
	sqlite3_stmt *row = DATABASE_BIND(database, HISTORY_PLACE, SQL_INT(version->slot),
	                                  SQL_BLOB(version->id.data, version->id.len));
	enum err err = database_read_number(database, row, &place);
	if (err == ERR_OK)
		err = read_history(database, place, &history);

	*is_retired = history && history->retired;
	craton__object_history__free_unpacked(history, NULL);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err find_predecessor(struct database *database, const Craton__Object *version,
                                 struct master_predecessor *out)
{
	bool is_retired;
	*out = (struct master_predecessor){ .exists = false };
	enum err err = detect_retirement(database, version, &is_retired);
	if (err != ERR_OK || is_retired)
		return err;

	struct master_versions versions;
	struct attribute_list key = object_list(version);
	err = read_versions(database, version, &versions);
	if (err != ERR_OK || versions.current.rank >= get_rank(&key))
		return err;

	/* A predecessor exists if an earlier version was found. Only RENAMED_LOOKUPS_MAX earlier
	 * versions were looked up, and all of those may be destroyed. So a version number above
	 * that limit also shows that there were earlier versions. */
	out->exists = versions.current.place || get_rank(&key) > RENAMED_LOOKUPS_MAX;
	out->period_s = get_period(&versions);
	return ERR_OK;
}

enum err directory_find_predecessor(struct directory *directory, const Craton__Object *version,
                                    struct master_predecessor *out)
{
	struct database *reader = NULL;
	enum err err = readers_begin(directory->readers, &reader);
	if (err == ERR_OK)
		err = find_predecessor(reader, version, out);
	readers_return(directory->readers, reader);
	return err;
}

enum err directory_refuses_version(struct directory *directory, const Craton__Object *version,
                                   bool *is_refused)
{
	struct attribute_list key = object_list(version);
	*is_refused = false;
	if (!key_is_master(&key) || !is_unused(&key))
		return ERR_OK;

	struct database *reader = NULL;
	struct master_versions versions = { .refuses_rotation = false };
	enum err err = readers_begin(directory->readers, &reader);
	if (err == ERR_OK)
		err = note_label(reader, version->slot, attribute_list_bytes(&key, CKA_LABEL),
		                 &versions);
	readers_return(directory->readers, reader);

	*is_refused = versions.refuses_rotation;
	return err;
}

enum err master_detect_rotation(struct database *database, const Craton__Object *before,
                                const Craton__Object *after, uint32_t *number)
{
	struct attribute_list old = object_list(before);
	struct attribute_list now = object_list(after);
	*number = 0;
	if (!master_is_switched_on(&old, &now))
		return ERR_OK;

	struct master_predecessor predecessor;
	enum err err = find_predecessor(database, before, &predecessor);
	if (predecessor.exists)
		*number = get_rank(&now);
	return err;
}
