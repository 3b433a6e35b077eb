#include "node/resident/listing.h"
#include "common/base/array.h"
#include <stdlib.h>

static bool add_matches(struct key_source *source, uint64_t generation,
                        const struct attribute_list *match, uint64_t offers,
                        struct object_listing *out)
{
	struct attribute_list wanted = { NULL, 0 };
	CK_OBJECT_HANDLE *handles = NULL;
	size_t count = 0;

	bool is_listed = attribute_list_set_all(&wanted, match) == ERR_OK &&
	                 attribute_list_set_bool(&wanted, CKA_TOKEN, true) == ERR_OK &&
	                 source->ops->find(source, generation, &wanted, &handles, &count) == CKR_OK;
	for (size_t i = 0; is_listed && i < count; i++)
		is_listed = ARRAY_APPEND(out->objects, out->count,
		                         (struct listed_object){ handles[i], offers });

	attribute_list_finish(&wanted);
	free(handles);
	return is_listed;
}

/* Sorts the objects by handle, and merges the entries of an object that several offers match. */
static void merge_objects(struct object_listing *listing)
{
	struct listed_object *objects = listing->objects;
	if (!listing->count)
		return;
	qsort(objects, listing->count, sizeof *objects, array_compare_keys);

	size_t last = 0;
	for (size_t i = 1; i < listing->count; i++) {
		if (objects[i].handle == objects[last].handle)
			objects[last].offers |= objects[i].offers;
		else
			objects[++last] = objects[i];
	}
	listing->count = last + 1;
}

void listing_take(struct key_source *source, uint64_t generation, const struct key_offers *offers,
                  struct object_listing *out)
{
	*out = (struct object_listing){ .is_valid = offers->count <= LISTED_OFFERS_MAX };

	for (size_t i = 0; out->is_valid && i < offers->count; i++)
		out->is_valid = add_matches(source, generation, &offers->list[i].match,
		                            UINT64_C(1) << i, out);
	merge_objects(out);
}

void listing_finish(struct object_listing *listing)
{
	free(listing->objects);
	*listing = (struct object_listing){ .is_valid = false };
}

static uint64_t find_offers(const struct object_listing *listing, uint64_t handle)
{
	const struct listed_object *objects = listing->objects;
	size_t at = array_find_key(objects, listing->count, sizeof *objects, handle);
	return at < listing->count && objects[at].handle == handle ? objects[at].offers : 0;
}

bool listing_agrees_on(const struct object_listing *first, const struct object_listing *second,
                       uint64_t handle)
{
	return first->is_valid && second->is_valid &&
	       find_offers(first, handle) == find_offers(second, handle);
}

bool listing_is_equal(const struct object_listing *first, const struct object_listing *second)
{
	bool is_equal = first->is_valid && second->is_valid && first->count == second->count;
	for (size_t i = 0; is_equal && i < first->count; i++)
		is_equal = listing_agrees_on(first, second, first->objects[i].handle);
	return is_equal;
}
