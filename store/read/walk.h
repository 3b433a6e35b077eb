/* Reads the objects of all slots one at a time, in the order of their places, which is the same on
 * all nodes. No transaction stays open between two calls, so the caller may take its time. */
#pragma once
#include "store/directory.h"

struct walked_object {
	/* The caller frees the object. */
	Craton__Object *object;

	/* The object's position in the order of creation, and its version. directory_walk_destroyed
	 * sets both to Destroyed.number. */
	uint64_t place, version;

	/* True if the object or its slot is destroyed, and kept for the grace period. */
	bool is_destroyed;
};

/* Reads the first object whose place is above `after`. The objects of destroyed slots are included.
 * Returns ERR_NOT_FOUND if there is none. */
enum err directory_walk_objects(struct directory *directory, uint64_t after,
                                struct walked_object *out);

/* Does the same for the objects that were destroyed one by one. */
enum err directory_walk_destroyed(struct directory *directory, uint64_t after,
                                  struct walked_object *out);

/* Reads the place of the newest object, or 0 if there is none. */
enum err directory_walk_find_end(struct directory *directory, uint64_t *out);
