/* Finds objects by their hashes, so that many equal labels cost no more than different ones. */
#include "tools/cli/key/move/move_private.h"
#include <stdlib.h>
#include <string.h>

static int compare_hashes(const struct move_hashes *a, const struct move_hashes *b,
                          enum move_order order)
{
	int result = 0;

	if (order != BY_ID)
		result = memcmp(a->label, b->label, SHA256_SIZE);
	if (!result && order != BY_LABEL)
		result = memcmp(a->id, b->id, SHA256_SIZE);
	if (!result && order == BY_CONTENT)
		result = memcmp(a->content, b->content, SHA256_SIZE);
	return result;
}

static int compare_entries(const void *first, const void *second, void *order)
{
	const struct move_object *a = *(struct move_object *const *)first;
	const struct move_object *b = *(struct move_object *const *)second;

	int result = compare_hashes(&a->hashes, &b->hashes, *(enum move_order *)order);
	return result ? result : (a->place > b->place) - (a->place < b->place);
}

bool move_index_build(const struct move_objects *objects, move_filter *filter,
                      enum move_order order, struct move_index *out)
{
	*out = (struct move_index){ calloc(objects->count + 1, sizeof(struct move_object *)), 0 };
	if (!out->list)
		return false;

	for (size_t i = 0; i < objects->count; i++)
		if (!filter || filter(&objects->list[i]))
			out->list[out->count++] = &objects->list[i];

	qsort_r(out->list, out->count, sizeof(struct move_object *), compare_entries, &order);
	return true;
}

/* Counts the entries whose comparison with `hashes` gives less than `bound`. */
static size_t count_below(const struct move_index *index, enum move_order order,
                          const struct move_hashes *hashes, int bound)
{
	size_t low = 0, high = index->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;
		if (compare_hashes(&index->list[middle]->hashes, hashes, order) < bound)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

struct move_index move_index_find(const struct move_index *index, enum move_order order,
                                  const struct move_hashes *hashes)
{
	size_t begin = count_below(index, order, hashes, 0);
	size_t end = count_below(index, order, hashes, 1);

	return (struct move_index){ index->list + begin, end - begin };
}
