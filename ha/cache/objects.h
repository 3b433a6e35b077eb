/* The objects that an application has handles of.
 *
 * A handle means the same object for the life of the process and is never given to another,
 * whatever happens to members and sessions; handles of private objects end with the login. An
 * object that is found again has the handle it had. objects_look_up gives a counted view that does
 * not change when the object does.
 *
 * Session objects exist only here: the library keeps them sealed (`carried`) and sends them along
 * to a member that has not seen them. Safe from many threads; each call holds one lock for a few
 * lines.
 *
 * A search may find hundreds of thousands: a token object takes up to 180 bytes, with its places in
 * the tables. */
#pragma once
#include "common/base/err.h"
#include "common/base/id.h"
#include "ha/cache/brief.h"
#include "common/messages/craton.pb-c.h"
#include "common/cryptoki/cryptoki.h"
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct object {
	atomic_uint references;
	union {
		/* session object: the members that have seen `carried`, a bit each */
		atomic_uint shown;
		/* token object: its handle has another form by now, or none */
		atomic_uint is_outdated;
	};
	CK_OBJECT_HANDLE handle;
	struct id id;
	uint64_t index; /* of the log: a member that has applied less may not know this form */
	union {
		/* token object: log index by which a member reported it destroyed; 0: none has */
		atomic_uint_fast64_t gone_by;
		/* session object: requests that may still prefer the members in `shown` */
		atomic_uint early_uses;
	};
	atomic_uint mutations; /* calls of this process that are changing or destroying it */
	struct attribute_list attributes; /* the brief's: to be read only */
	struct brief *brief;
	CK_SESSION_HANDLE session; /* it ends with this session; 0 for a token object */
	Craton__Object *carried;   /* NULL for a token object */
};
void object_release(struct object *object); /* accepts NULL */
struct object *object_hold(struct object *object);
bool object_is_private(const struct object *object);
/* A new session key is loaded on these members (a bit each), and would cost any other some token
 * calls. */
void object_set_loaded(struct object *object, uint32_t members);
/* The members that the next request about the object should prefer; 0: none. Only a key's first
 * requests do, so that one in heavy use is spread over all. */
uint32_t object_take_preference(struct object *object);

struct objects;
struct objects *objects_create(void); /* NULL without memory */
void objects_destroy(struct objects *objects);

/* Adds a token object, or updates it if `index` is not lower than before. CK_INVALID_HANDLE without
 * memory, or if the id is malformed. */
CK_OBJECT_HANDLE objects_learn(struct objects *objects, const Craton__ObjectBrief *brief,
                               uint64_t index);
/* Adds a session object; takes `carried` over in any case. CK_INVALID_HANDLE as above. */
CK_OBJECT_HANDLE objects_carry(struct objects *objects, CK_SESSION_HANDLE session,
                               Craton__Object *carried, uint64_t index);
/* Replaces the session object `before` by its changed form, which no member has seen yet; takes
 * `carried` over in any case. ERR_BUSY: it has been changed or removed since, and stays as it is.
 * ERR_NO_MEMORY. */
enum err objects_carry_changed(struct objects *objects, const struct object *before,
                               Craton__Object *carried, uint64_t index);
/* NULL if there is none. The caller releases it. */
struct object *objects_look_up(struct objects *objects, CK_OBJECT_HANDLE handle);
/* The handle is invalid from now on. */
void objects_forget(struct objects *objects, CK_OBJECT_HANDLE handle);
/* The same for an object that this process has destroyed. Each watch notes it. */
void objects_forget_destroyed(struct objects *objects, struct object *object);

/* A watch lasts from a search's request until its reply is taken. The reply may be older than a
 * destruction by another thread, and must not give that object a new handle. */
struct objects_watch;
struct objects_watch *objects_watch_begin(struct objects *objects); /* NULL without memory */
void objects_watch_end(struct objects *objects, struct objects_watch *watch);
/* As objects_learn, but also CK_INVALID_HANDLE if the watch has noted the object. */
CK_OBJECT_HANDLE objects_learn_found(struct objects *objects, const struct objects_watch *watch,
                                     const Craton__ObjectBrief *brief, uint64_t index);

/* The ids of the latest session objects that have ended after this member (a bit) saw them, each
 * once. The member can unload their keys. */
#define RELEASED_MAX 32
size_t objects_take_released(struct objects *objects, uint32_t member, struct id out[RELEASED_MAX]);

/* The end of a session; of a login (PKCS#11, C_Logout: private session objects are destroyed,
 * handles of private token objects stay invalid also after another login); of a token's life
 * (everything). */
void objects_forget_session(struct objects *objects, CK_SESSION_HANDLE session);
void objects_forget_private(struct objects *objects);
void objects_forget_all(struct objects *objects);

/* Handles of session objects that have all of `wanted` (C_FindObjects), oldest first; free().
 * ERR_NO_MEMORY. */
enum err objects_find_carried(struct objects *objects, const struct attribute_list *wanted,
                              bool with_private, CK_OBJECT_HANDLE **handles, size_t *count);
