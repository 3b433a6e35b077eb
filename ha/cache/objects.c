#include "ha/cache/objects.h"
#include "ha/cache/iv_counters.h"
#include "ha/table.h"
#include "common/cryptoki/attribute/attribute_match.h"
#include "common/messages/bytes.h"
#include "common/wire/transport/call.h"
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define EARLY_USES 16

/* A session object that has ended. */
struct released {
	struct id id;
	uint32_t members; /* a bit for each member that has seen it and has not been told yet */
};

struct objects_watch {
	struct table destroyed; /* token objects, by id; holds one reference each */
	struct objects_watch *next;
};

struct objects {
	pthread_mutex_t lock;
	struct table by_handle; /* holds one reference each */
	struct table by_id;     /* token objects, which may be found again */
	struct table carried;   /* session objects, by handle */
	struct briefs briefs;   /* of token objects */
	struct iv_registry iv_registry;
	struct objects_watch *watches;
	struct released released[RELEASED_MAX]; /* a ring that overwrites its oldest entry */
	size_t released_next;
	atomic_uint released_members; /* at least those in `released`; read without the lock */
};

/* C_Finalize does not reset this counter, so a process never uses a handle for two objects. */
static atomic_ulong handle_last;

struct object *object_hold(struct object *object)
{
	atomic_fetch_add(&object->references, 1);
	return object;
}

void object_release(struct object *object)
{
	if (!object)
		return;
	if (atomic_fetch_sub(&object->references, 1) > 1)
		return;

	brief_release(object->brief);
	if (object->hint && atomic_fetch_sub(&object->hint->references, 1) == 1)
		free(object->hint);
	if (object->carried)
		/* The memory is wiped, because a data object's value is not sealed. */
		craton__object__free_unpacked(object->carried, &unpack_wiping);
	free(object);
}

bool object_is_private(const struct object *object)
{
	return object->brief->is_private;
}

void object_set_loaded(struct object *object, uint32_t members)
{
	atomic_fetch_or(&object->shown, members);
	atomic_store(&object->early_uses, EARLY_USES);
}

uint32_t object_take_preference(struct object *object)
{
	unsigned left = object->carried ? atomic_load(&object->early_uses) : 0;
	if (!left)
		return 0;

	atomic_compare_exchange_strong(&object->early_uses, &left, left - 1);
	return atomic_load(&object->shown);
}

struct objects *objects_create(void)
{
	struct objects *objects = calloc(1, sizeof *objects);
	if (!objects)
		return NULL;

	pthread_mutex_init(&objects->lock, NULL);
	iv_registry_init(&objects->iv_registry);
	return objects;
}

void objects_destroy(struct objects *objects)
{
	if (!objects)
		return;

	objects_forget_all(objects);
	iv_registry_finish(&objects->iv_registry);
	pthread_mutex_destroy(&objects->lock);
	free(objects);
}

/* Ids are hashes or random, so half of one is a good key; the whole id is compared after that. */
static uint64_t id_key(const struct id *id)
{
	uint64_t key;
	memcpy(&key, id->bytes, sizeof key);
	return key ? key : 1;
}

static struct object *find_by_id(const struct table *table, const struct id *id)
{
	struct object *object = table_get(table, id_key(id));
	return object && id_equal(&object->id, id) ? object : NULL;
}

/* Returns NULL if there is no memory or `id` is not a valid id. */
static struct object *object_create(const ProtobufCBinaryData *id, uint64_t index)
{
	struct object *object = calloc(1, sizeof *object);
	if (!object)
		return NULL;

	object->references = 1;
	object->index = index;
	if (!id_from_bytes(&object->id, id->data, id->len)) {
		free(object);
		return NULL;
	}
	return object;
}

/* Takes over the brief. Returns false if `brief` is NULL. */
static bool set_brief(struct object *object, struct brief *brief)
{
	object->brief = brief;
	if (brief)
		object->attributes = brief->attributes;
	return brief != NULL;
}

/* Gives a resident key the hint of its earlier version `known`, or a new one. Without memory the
 * key gets none, and its calls search for a holder each time. */
static void set_hint(struct object *object, const struct object *known, bool is_resident)
{
	if (known && known->hint) {
		object->hint = known->hint;
		atomic_fetch_add(&object->hint->references, 1);
	} else if (is_resident) {
		object->hint = malloc(sizeof *object->hint);
		if (object->hint)
			*object->hint = (struct holder_hint){ .references = 1, .key = object->id };
	}
}

/* Returns the table that holds the object besides `by_handle`, and sets *key to its key there. */
static struct table *other_table(struct objects *objects, const struct object *object,
                                 uint64_t *key)
{
	*key = object->carried ? object->handle : id_key(&object->id);
	return object->carried ? &objects->carried : &objects->by_id;
}

static void note_released_locked(struct objects *objects, const struct object *object)
{
	uint32_t members = object && object->carried ? atomic_load(&object->shown) : 0;
	if (!members)
		return;

	size_t place = objects->released_next++ % RELEASED_MAX;
	objects->released[place] = (struct released){ object->id, members };
	atomic_fetch_or(&objects->released_members, members);
}

size_t objects_take_released(struct objects *objects, uint32_t member, struct id out[RELEASED_MAX])
{
	size_t count = 0;
	if (!(atomic_load(&objects->released_members) & member))
		return 0;

	pthread_mutex_lock(&objects->lock);
	atomic_fetch_and(&objects->released_members, ~member);
	for (struct released *released = objects->released;
	     released < objects->released + RELEASED_MAX; released++) {
		if (released->members & member)
			out[count++] = released->id;
		released->members &= ~member;
	}
	pthread_mutex_unlock(&objects->lock);

	return count;
}

/* Releases the table's reference. From now on, the object's handle refers to a newer version of the
 * object, or to nothing. */
static void drop_locked(struct object *object)
{
	if (object && !object->carried)
		atomic_store(&object->is_outdated, true);
	object_release(object);
}

/* Enters the object in its two tables. Takes over the caller's reference if it returns true. */
static bool put_locked(struct objects *objects, struct object *object)
{
	uint64_t key;
	struct table *other = other_table(objects, object, &key);
	struct object *before = table_get(&objects->by_handle, object->handle);

	if (!table_put(&objects->by_handle, object->handle, object))
		return false;
	if (!table_put(other, key, object)) {
		/* Only a new entry needs memory, so no earlier version has to be restored. */
		table_take(&objects->by_handle, object->handle);
		return false;
	}

	note_released_locked(objects, before);
	drop_locked(before);
	return true;
}

static void forget_locked(struct objects *objects, struct object *object)
{
	uint64_t key;
	struct table *other = other_table(objects, object, &key);

	table_take(&objects->by_handle, object->handle);
	if (table_get(other, key) == object)
		table_take(other, key);

	note_released_locked(objects, object);
	drop_locked(object);
}

/* Takes over the caller's reference. */
static CK_OBJECT_HANDLE put_new_locked(struct objects *objects, struct object *object)
{
	object->handle = atomic_fetch_add(&handle_last, 1) + 1;
	if (put_locked(objects, object))
		return object->handle;

	object_release(object);
	return CK_INVALID_HANDLE;
}

/* Replaces a known object, unless the new version comes from a member that has applied less of the
 * log. A report that the object was destroyed is kept. Takes over the caller's reference. */
static CK_OBJECT_HANDLE renew_locked(struct objects *objects, struct object *known,
                                     struct object *object)
{
	CK_OBJECT_HANDLE handle = known->handle;
	object->handle = handle;
	atomic_store(&object->gone_by, atomic_load(&known->gone_by));

	bool is_put = false;
	if (object->index >= known->index)
		is_put = put_locked(objects, object);
	if (!is_put)
		object_release(object);
	return handle;
}

/* Takes over the caller's reference. */
static CK_OBJECT_HANDLE learn_locked(struct objects *objects, const struct objects_watch *watch,
                                     struct object *object, struct brief *brief, bool is_resident)
{
	struct object *known = find_by_id(&objects->by_id, &object->id);
	bool is_destroyed = watch && find_by_id(&watch->destroyed, &object->id);
	bool has_brief = set_brief(object, brief);
	if (!has_brief || is_destroyed) {
		object_release(object);
		return CK_INVALID_HANDLE;
	}

	set_hint(object, known, is_resident);
	if (known)
		return renew_locked(objects, known, object);
	return put_new_locked(objects, object);
}

CK_OBJECT_HANDLE objects_learn_found(struct objects *objects, const struct objects_watch *watch,
                                     const Craton__ObjectBrief *brief, uint64_t index)
{
	struct object *object = object_create(&brief->id, index);
	if (!object)
		return CK_INVALID_HANDLE;

	uint64_t hash = brief_hash(brief->attributes, brief->n_attributes);
	pthread_mutex_lock(&objects->lock);
	struct brief *shared = briefs_share(&objects->briefs, hash, brief->attributes,
	                                    brief->n_attributes);
	CK_OBJECT_HANDLE handle = learn_locked(objects, watch, object, shared,
	                                       brief->holders != NULL);
	pthread_mutex_unlock(&objects->lock);
	return handle;
}

CK_OBJECT_HANDLE objects_learn(struct objects *objects, const Craton__ObjectBrief *brief,
                               uint64_t index)
{
	return objects_learn_found(objects, NULL, brief, index);
}

/* AES key wrap is deterministic, so the seal shows that two keys have the same value. Returns false
 * if memory runs out. */
static bool set_iv_counters(struct objects *objects, struct object *object,
                            const struct object *original)
{
	const Craton__Object *carried = object->carried;
	struct brief *brief = object->brief;
	if (brief->key_type != CKK_AES)
		return true;
	if (original) {
		brief->iv_counters = iv_counters_hold(original->brief->iv_counters);
		return true;
	}

	struct bytes name = bytes_of_field(carried->sealed ? carried->sealed->wrapped
	                                                   : carried->id);
	brief->iv_counters = iv_counters_share(&objects->iv_registry, name);
	return brief->iv_counters != NULL;
}

/* `original` is the object of which `carried` is a copy or a changed version, or NULL. */
static struct object *carried_create(struct objects *objects, CK_SESSION_HANDLE session,
                                     const struct object *original, Craton__Object *carried,
                                     uint64_t index)
{
	struct object *object = object_create(&carried->id, index);
	if (object)
		set_brief(object, brief_create(carried->attributes, carried->n_attributes));
	if (!object || !object->brief) {
		object_release(object);
		craton__object__free_unpacked(carried, &unpack_wiping);
		return NULL;
	}

	object->session = session;
	object->carried = carried;
	if (set_iv_counters(objects, object, original))
		return object;

	object_release(object);
	return NULL;
}

CK_OBJECT_HANDLE objects_carry(struct objects *objects, CK_SESSION_HANDLE session,
                               Craton__Object *carried, uint64_t index)
{
	return objects_carry_copy(objects, session, NULL, carried, index);
}

CK_OBJECT_HANDLE objects_carry_copy(struct objects *objects, CK_SESSION_HANDLE session,
                                    const struct object *original, Craton__Object *carried,
                                    uint64_t index)
{
	struct object *object = carried_create(objects, session, original, carried, index);
	if (!object)
		return CK_INVALID_HANDLE;

	pthread_mutex_lock(&objects->lock);
	CK_OBJECT_HANDLE handle = put_new_locked(objects, object);
	pthread_mutex_unlock(&objects->lock);
	return handle;
}

enum err objects_carry_changed(struct objects *objects, const struct object *before,
                               Craton__Object *carried, uint64_t index)
{
	struct object *object = carried_create(objects, before->session, before, carried,
	                                       index > before->index ? index : before->index);
	if (!object)
		return ERR_NO_MEMORY;
	object->handle = before->handle;

	pthread_mutex_lock(&objects->lock);
	enum err err = ERR_OK;
	if (table_get(&objects->carried, before->handle) != before)
		err = ERR_BUSY;
	else if (!put_locked(objects, object))
		err = ERR_NO_MEMORY;
	pthread_mutex_unlock(&objects->lock);

	if (err != ERR_OK)
		object_release(object);
	return err;
}

struct object *objects_look_up(struct objects *objects, CK_OBJECT_HANDLE handle)
{
	pthread_mutex_lock(&objects->lock);
	struct object *object = table_get(&objects->by_handle, handle);
	if (object)
		object_hold(object);
	pthread_mutex_unlock(&objects->lock);
	return object;
}

void objects_forget(struct objects *objects, CK_OBJECT_HANDLE handle)
{
	pthread_mutex_lock(&objects->lock);
	struct object *object = table_get(&objects->by_handle, handle);
	if (object)
		forget_locked(objects, object);
	pthread_mutex_unlock(&objects->lock);
}

void objects_forget_destroyed(struct objects *objects, struct object *object)
{
	uint64_t key = id_key(&object->id);

	pthread_mutex_lock(&objects->lock);
	struct objects_watch *watches = object->carried ? NULL : objects->watches;
	for (struct objects_watch *watch = watches; watch; watch = watch->next) {
		if (table_get(&watch->destroyed, key))
			continue;
		if (table_put(&watch->destroyed, key, object))
			object_hold(object);
	}

	struct object *current = table_get(&objects->by_handle, object->handle);
	if (current)
		forget_locked(objects, current);
	pthread_mutex_unlock(&objects->lock);
}

struct objects_watch *objects_watch_begin(struct objects *objects)
{
	struct objects_watch *watch = calloc(1, sizeof *watch);
	if (!watch)
		return NULL;

	pthread_mutex_lock(&objects->lock);
	watch->next = objects->watches;
	objects->watches = watch;
	pthread_mutex_unlock(&objects->lock);
	return watch;
}

void objects_watch_end(struct objects *objects, struct objects_watch *watch)
{
	pthread_mutex_lock(&objects->lock);
	struct objects_watch **at = &objects->watches;
	while (*at != watch)
		at = &(*at)->next;
	*at = watch->next;
	pthread_mutex_unlock(&objects->lock);

	struct object *object;
	for (size_t place = 0; (object = table_next(&watch->destroyed, &place));)
		object_release(object);
	table_finish(&watch->destroyed);
	free(watch);
}

typedef bool object_test(const struct object *object, const void *context);
static void forget_where(struct objects *objects, const struct table *table, object_test *test,
                         const void *context)
{
	struct object *object;
	size_t place = 0;

	pthread_mutex_lock(&objects->lock);
	while ((object = table_next(table, &place))) {
		if (!test(object, context))
			continue;
		forget_locked(objects, object);
		place--; /* another object may have moved there */
	}
	pthread_mutex_unlock(&objects->lock);
}

static bool is_of_session(const struct object *object, const void *session)
{
	return object->session == *(const CK_SESSION_HANDLE *)session;
}

static bool is_private(const struct object *object, const void *context)
{
	(void)context;
	return object_is_private(object);
}

void objects_forget_session(struct objects *objects, CK_SESSION_HANDLE session)
{
	forget_where(objects, &objects->carried, is_of_session, &session);
}

void objects_forget_private(struct objects *objects)
{
	forget_where(objects, &objects->by_handle, is_private, NULL);
}

void objects_forget_all(struct objects *objects)
{
	pthread_mutex_lock(&objects->lock);
	struct table all = objects->by_handle;
	table_finish(&objects->by_id);
	table_finish(&objects->carried);
	objects->by_handle = (struct table){ 0 };
	briefs_finish(&objects->briefs);
	pthread_mutex_unlock(&objects->lock);

	struct object *object;
	for (size_t place = 0; (object = table_next(&all, &place));)
		drop_locked(object);
	table_finish(&all);
}

/* Sorts handles into the order of their creation, because handles count up. */
static int by_handle(const void *a, const void *b)
{
	CK_OBJECT_HANDLE x = *(const CK_OBJECT_HANDLE *)a, y = *(const CK_OBJECT_HANDLE *)b;
	return x < y ? -1 : x > y;
}

enum err objects_find_carried(struct objects *objects, const struct attribute_list *wanted,
                              bool with_private, CK_OBJECT_HANDLE **handles, size_t *count)
{
	const struct object *object;
	struct match_cache cache = { .next = 0 };
	size_t place = 0;
	*count = 0;

	pthread_mutex_lock(&objects->lock);
	*handles = malloc((objects->carried.count + 1) * sizeof **handles);
	if (!*handles) {
		pthread_mutex_unlock(&objects->lock);
		return ERR_NO_MEMORY;
	}

	while ((object = table_next(&objects->carried, &place))) {
		if (!with_private && object_is_private(object))
			continue;
		if (attributes_match(&object->attributes, wanted, &cache))
			(*handles)[(*count)++] = object->handle;
	}
	pthread_mutex_unlock(&objects->lock);

	if (*count)
		qsort(*handles, *count, sizeof **handles, by_handle);
	return ERR_OK;
}
