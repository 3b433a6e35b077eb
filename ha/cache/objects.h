/* The object cache, which maps the application's object handles to what the library knows about
 * each object.
 *
 * A handle means the same object for the life of the process, whatever happens to members and
 * sessions. It is never reused for another object. An object that a search finds again keeps its
 * handle. The handles of private objects become invalid when the login ends.
 *
 * A struct object is a reference-counted snapshot of one version of an object. When the object
 * changes, the cache replaces the snapshot, and a thread that holds the old snapshot can go on
 * using it.
 *
 * Session objects are stored only in this cache, and not in the cluster. They are called "carried",
 * because the library sends the whole object along with a request if the member has not seen it.
 * A session key is kept sealed (wrapped under a key that only the cluster's tokens hold).
 *
 * All functions are thread-safe. They hold the cache's single lock only briefly.
 *
 * A search may find hundreds of thousands of objects, so the entries are small. A token object
 * takes up to 180 bytes, including its entries in the hash tables. */
#pragma once
#include "common/base/err.h"
#include "common/base/id.h"
#include "ha/cache/brief.h"
#include "common/messages/craton.pb-c.h"
#include "common/cryptoki/cryptoki.h"
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* The library's knowledge of the members that hold a resident key (ha/holder_route.h). All versions
 * of the key share it. The group's lock guards the fields after `key`. */
struct holder_hint {
	atomic_uint references;
	struct id key;

	/* The members that were last named as holders, as a bit mask. It may be outdated. */
	uint32_t members;

	/* The time at which a call first found that no holder is left. It is 0 if a member has
	 * served the key since. */
	int64_t outage_since_ms;

	/* The time at which a call last found that no holder is left. */
	int64_t outage_seen_ms;
};

/* A reference-counted snapshot of one version of an object. Only its atomic fields change while it
 * is in the cache. */
struct object {
	atomic_uint references;

	union {
		/* The members that have already received this session object, as a bit mask. A
		 * request that uses the key at one of these members only names the key, and does
		 * not include the whole object again. */
		atomic_uint shown;

		/* Nonzero if this snapshot of a token object is out of date. The cache has replaced
		 * it by a newer version, or has removed the handle. */
		atomic_uint is_outdated;
	};

	CK_OBJECT_HANDLE handle;
	struct id id;

	/* The Raft log index at which the library learned this version of the object. A member
	 * that has applied less of the log may not know this version. */
	uint64_t index;

	union {
		/* The highest log index at which a member has reported that this token object no
		 * longer exists. It is 0 if no member has reported that. */
		atomic_uint_fast64_t gone_by;

		/* A countdown for a new session key. This many further requests go preferably to
		 * the members that have the key in their tokens already (the bit mask `shown`). */
		atomic_uint early_uses;
	};

	/* The number of calls in this process that are changing or destroying the object at the
	 * moment. */
	atomic_uint mutations;

	/* The object's cached attributes. The list belongs to `brief` and must not be modified. */
	struct attribute_list attributes;

	/* The cached attributes and the facts extracted from them. Other objects may share it. */
	struct brief *brief;

	/* The session that owns this session object. Closing the session destroys the object. The
	 * field is 0 for a token object. */
	CK_SESSION_HANDLE session;

	/* The whole session object, in the form in which it is sent to members. It is NULL for a
	 * token object. */
	Craton__Object *carried;

	/* The holders of a resident key. It is NULL for any other object. */
	struct holder_hint *hint;
};

/* Drops one reference, and frees the object with the last reference. `object` may be NULL. */
void object_release(struct object *object);

/* Takes another reference to `object` and returns `object`. */
struct object *object_hold(struct object *object);

/* Returns the object's CKA_PRIVATE. */
bool object_is_private(const struct object *object);

/* Records that `members` (a bit mask) already have this new session key loaded in their tokens. The
 * key's first requests then prefer these members, because any other member would need several token
 * calls to load the key. */
void object_set_loaded(struct object *object, uint32_t members);

/* Returns the members, as a bit mask, that the next request for `object` should prefer, and counts
 * that request. Returns 0 if there is no preference. Only the first requests for a new session key
 * have a preference, so that a heavily used key is spread over all members. */
uint32_t object_take_preference(struct object *object);

struct objects;

/* Creates an empty cache. Returns NULL if memory runs out. */
struct objects *objects_create(void);

/* Frees the cache and drops its references to the objects. `objects` may be NULL. */
void objects_destroy(struct objects *objects);

/* Adds a token object to the cache, and returns its handle. `brief` holds the object's id and main
 * attributes, as a node has sent them. `index` is the log index of the reply that contained
 * `brief`. An object that is cached already keeps its handle, and is updated unless `index` is
 * lower than the cached index. Returns CK_INVALID_HANDLE if memory runs out, or if the id or an
 * attribute is malformed.
 *
 * A resident key gets a `hint`, which is empty until the caller passes it to group_note_holders. */
CK_OBJECT_HANDLE objects_learn(struct objects *objects, const Craton__ObjectBrief *brief,
                               uint64_t index);

/* Adds a session object that belongs to `session`, and returns its new handle. `carried` is the
 * whole object, in the form in which it is sent to members. The function takes ownership of
 * `carried`, even if it fails. Returns CK_INVALID_HANDLE if memory runs out, or if the id or an
 * attribute is malformed. */
CK_OBJECT_HANDLE objects_carry(struct objects *objects, CK_SESSION_HANDLE session,
                               Craton__Object *carried, uint64_t index);

/* Works like objects_carry, for a copy of `original`, unless that is NULL. */
CK_OBJECT_HANDLE objects_carry_copy(struct objects *objects, CK_SESSION_HANDLE session,
                                    const struct object *original, Craton__Object *carried,
                                    uint64_t index);

/* Replaces the session object `before` by its changed version `carried`, under the same handle. The
 * new version has to be sent to each member again. The function takes ownership of `carried`, even
 * if it fails.
 *
 * Returns ERR_BUSY, and changes nothing, if the object was changed or removed after the caller
 * looked `before` up. Returns ERR_NO_MEMORY if memory runs out or `carried` is malformed. */
enum err objects_carry_changed(struct objects *objects, const struct object *before,
                               Craton__Object *carried, uint64_t index);

/* Returns the current version of the object with this handle, or NULL if the handle is invalid. The
 * caller releases the object with object_release. */
struct object *objects_look_up(struct objects *objects, CK_OBJECT_HANDLE handle);

/* Removes an object from the cache, which makes `handle` invalid. An unknown handle is ignored. */
void objects_forget(struct objects *objects, CK_OBJECT_HANDLE handle);

/* Removes `object` from the cache, after this process has destroyed it. For a token object, this
 * call also notes the destruction for every search in progress (see objects_watch_begin), so that a
 * late search reply does not put the object back into the cache. */
void objects_forget_destroyed(struct objects *objects, struct object *object);

/* A watch records the token objects that this process destroys while a search is in progress. The
 * search's reply may still list an object that another thread has just destroyed, and that object
 * must not get a new handle. */
struct objects_watch;

/* Begins a watch, which records the token objects that this process destroys from then on, so that
 * a late search reply cannot put them back into the cache. The caller does this before it sends a
 * search request. Returns NULL if memory runs out. */
struct objects_watch *objects_watch_begin(struct objects *objects);

/* Stops recording destroyed objects for a search, and frees `watch`. The caller does this after it
 * has processed the search's reply. */
void objects_watch_end(struct objects *objects, struct objects_watch *watch);

/* Adds a token object that a search has found to the cache and returns its handle, as objects_learn
 * does. `watch` records the objects that this process has destroyed since the search began. Such an
 * object is not added, and the result is CK_INVALID_HANDLE. */
CK_OBJECT_HANDLE objects_learn_found(struct objects *objects, const struct objects_watch *watch,
                                     const Craton__ObjectBrief *brief, uint64_t index);

/* The number of destroyed or replaced session objects that the cache remembers, so that it can tell
 * the members to unload them. Beyond this number the oldest entry is overwritten. */
#define RELEASED_MAX 32

/* Writes to `out` the ids of the session objects that `member` (the member's bit) has received and
 * that have since been destroyed or replaced. Returns the number of ids. Each id is returned only
 * once for each member. The caller sends the ids to the member, which can then unload the keys. */
size_t objects_take_released(struct objects *objects, uint32_t member, struct id out[RELEASED_MAX]);

/* Destroys the session objects that belong to `session`. It is called when the session closes. */
void objects_forget_session(struct objects *objects, CK_SESSION_HANDLE session);

/* Removes all private objects when the login ends, as PKCS#11 requires of C_Logout. Private session
 * objects are destroyed. The handles of private token objects stay invalid, even after another
 * login. */
void objects_forget_private(struct objects *objects);

/* Removes all objects and makes all handles invalid, for example after C_InitToken. */
void objects_forget_all(struct objects *objects);

/* Finds the session objects that match the template `wanted`, for C_FindObjects. Private objects
 * are included only if `with_private` is true. `*handles` receives an array of `*count` handles,
 * oldest object first, which the caller frees with free(). Returns ERR_NO_MEMORY if memory runs
 * out. */
enum err objects_find_carried(struct objects *objects, const struct attribute_list *wanted,
                              bool with_private, CK_OBJECT_HANDLE **handles, size_t *count);
