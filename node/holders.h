/* A holder of a resident key is a member that has found the key in its token and serves it. Each
 * member publishes the keys that it holds as a setting of the directory (Holdings in
 * store/events.proto). This module keeps those settings in memory, so that requests can consult
 * them. A member that is down keeps its list, and a removed member's list does not count. Any
 * thread may call these functions. */
#pragma once
#include "store/directory.h"

struct holders;

/* One member's published list. */
struct holder {
	uint64_t id;
	char *name;
	Craton__Holdings *holdings;
};

/* The lists of all members that have published one, as of one moment. It never changes. */
struct holder_view {
	struct holder *members;
	size_t count;
};

/* Returns NULL if memory runs out. */
struct holders *holders_create(struct directory *directory);

/* Accepts NULL. No view may still be borrowed. */
void holders_destroy(struct holders *holders);

/* Notes that a setting of the directory has changed, so that the next view is read from there. It
 * never blocks. */
void holders_invalidate(struct holders *holders);

/* Returns the current lists, which the caller gives back with holders_return. If the directory
 * cannot be read, the result is the previous view, or an empty one. It is never NULL. */
const struct holder_view *holders_borrow(struct holders *holders);

void holders_return(struct holders *holders, const struct holder_view *view);

/* Returns true if `member` lists the key with the object id `key`. */
bool holder_has_key(const struct holder *member, const struct id *key);

/* Returns the list of the member with this id, or NULL if it has published none. */
const struct holder *holder_view_find(const struct holder_view *view, uint64_t member);

/* Returns a new message with the names of the holders of `key`, for a reply. Its field `key` is
 * empty. Returns NULL if memory runs out. */
Craton__KeyHolders *holders_describe(struct holders *holders, const struct id *key);
