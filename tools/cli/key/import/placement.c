#include "tools/cli/key/import/placement.h"
#include "common/messages/bytes.h"

static bool is_key(const struct neighbour *neighbour)
{
	return neighbour->class == CKO_PRIVATE_KEY || neighbour->class == CKO_SECRET_KEY;
}

/* How well an object suits as the source of the name. 0: not at all. For a certificate alone, the
 * given label may be that of the key's certificate. */
static unsigned rate_name(const struct placement_request *request,
                          const struct neighbour *neighbour)
{
	bool has_label = bytes_equal(neighbour->label, request->label),
	     has_id = bytes_equal(neighbour->id, request->id);
	bool may_stand_in = neighbour->class == CKO_PUBLIC_KEY && !request->has_key;
	unsigned lead = is_key(neighbour) ? 4 : 0; /* any private key beats a public one */
	if (!(lead || may_stand_in) || neighbour->likeness != LIKENESS_SAME ||
	    (request->is_id_given && !has_id))
		return 0;
	if (request->is_label_given && !has_label && neighbour->label.size)
		return request->has_key ? 0 : lead + 1;
	return lead + (has_label ? 4 : neighbour->label.size ? 3 : 2);
}

static struct placement choose_name(const struct placement_request *request,
                                    const struct neighbour *neighbours, size_t count)
{
	const struct neighbour *best = NULL, *rival = NULL;
	unsigned best_rate = 0;
	for (size_t i = 0; i < count; i++) {
		unsigned rate = rate_name(request, &neighbours[i]);
		if (rate > best_rate) {
			best = &neighbours[i];
			best_rate = rate;
			rival = NULL;
		} else if (best && rate == best_rate && !bytes_equal(neighbours[i].id, best->id)) {
			rival = &neighbours[i];
		}
	}
	if (!best)
		return (struct placement){ PLACEMENT_NEW, request->label, request->id, NULL };
	return (struct placement){ rival ? PLACEMENT_AMBIGUOUS : PLACEMENT_KNOWN,
		                   best->label.size ? best->label : request->label, best->id,
		                   rival ? rival : best };
}

/* A key that is in the slot may share its label or id with others. A new one must not, or the name
 * would become ambiguous. */
struct placement placement_decide(const struct placement_request *request,
                                  const struct neighbour *neighbours, size_t count)
{
	struct placement placement = choose_name(request, neighbours, count);
	if (placement.verdict != PLACEMENT_NEW)
		return placement;
	if (!request->has_key)
		return (struct placement){ PLACEMENT_NO_KEY, placement.label, placement.id, NULL };
	for (size_t i = 0; i < count; i++) {
		bool has_label = bytes_equal(neighbours[i].label, placement.label),
		     has_id = placement.id.size && bytes_equal(neighbours[i].id, placement.id);
		if (is_key(&neighbours[i]) && (has_label || has_id))
			return (struct placement){ has_label ? PLACEMENT_LABEL_TAKEN
				                             : PLACEMENT_ID_TAKEN,
				                   placement.label, placement.id, &neighbours[i] };
	}
	return placement;
}
