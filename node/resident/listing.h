/* A listing has the handles of the token objects that each offer's label and id match. It takes one
 * search for each offer and no reading, so it is a cheap way to see whether anything has changed.
 * It misses an object that has changed in another way and kept its handle. */
#pragma once
#include "node/resident/offers.h"

/* For more offers no listing is taken, because many tokens look at every object in each search. */
#define LISTED_OFFERS_MAX 64

struct listed_object {
	/* The handle comes first, so that array_compare_keys sorts by it. */
	uint64_t handle;

	/* Bit N is set if the search for offer N has found the object. */
	uint64_t offers;
};

/* A zeroed structure is a listing that has failed. */
struct object_listing {
	bool is_valid;
	struct listed_object *objects;
	size_t count;
};

/* Lists the objects of `source`. The caller frees `out` with listing_finish, also if it is not
 * valid because the token has failed or there are too many offers. */
void listing_take(struct key_source *source, uint64_t generation, const struct key_offers *offers,
                  struct object_listing *out);

void listing_finish(struct object_listing *listing);

/* Returns true if both listings are valid and show the same. */
bool listing_is_equal(const struct object_listing *first, const struct object_listing *second);

/* Returns true if both listings are valid and show the same about `handle`. */
bool listing_agrees_on(const struct object_listing *first, const struct object_listing *second,
                       uint64_t handle);
