#include "cli/key/import/placement.h"
#include "wire/encoding/bytes.h"

/* Java and NSS give a key and its certificate one id, but not always one label. */
bool placement_includes(const struct placement *placement, const struct neighbour *neighbour)
{
	if (!bytes_equal(neighbour->id, placement->id) || neighbour->likeness == LIKENESS_OTHER)
		return false;
	return bytes_equal(neighbour->label, placement->label) || (placement->verdict == PLACEMENT_KNOWN && neighbour->likeness == LIKENESS_SAME);
}

/* How well an object of the same key suits as the source of the name. 0: not at all. */
static unsigned rate_name(const struct placement_request *request, const struct neighbour *neighbour)
{
	bool has_label = bytes_equal(neighbour->label, request->label), has_id = bytes_equal(neighbour->id, request->id);
	if (neighbour->likeness != LIKENESS_SAME || (request->is_label_given && !has_label && neighbour->label.size) || (request->is_id_given && !has_id))
		return 0;
	return has_label ? 3 : neighbour->label.size ? 2 : 1;
}

static struct placement choose_name(const struct placement_request *request, const struct neighbour *neighbours, size_t count)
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
	return (struct placement){ rival ? PLACEMENT_AMBIGUOUS : PLACEMENT_KNOWN, best->label.size ? best->label : request->label, best->id, rival };
}

static bool includes_key(const struct placement *placement, const struct neighbour *neighbours, size_t count)
{
	for (size_t i = 0; placement->verdict == PLACEMENT_KNOWN && i < count; i++)
		if (neighbours[i].class != CKO_CERTIFICATE && placement_includes(placement, &neighbours[i]))
			return true;
	return false;
}

/* A key that is in the slot may share its label or id with others. A new one must not, or the name would become ambiguous. */
static enum placement_verdict judge_neighbour(const struct placement *placement, const struct neighbour *neighbour, bool is_key_present)
{
	bool has_label = bytes_equal(neighbour->label, placement->label), has_id = bytes_equal(neighbour->id, placement->id);
	if (placement->verdict == PLACEMENT_KNOWN && placement_includes(placement, neighbour))
		return placement->verdict;
	if (has_label && (has_id || !is_key_present))
		return PLACEMENT_LABEL_TAKEN;
	return has_id && placement->id.size && !is_key_present ? PLACEMENT_ID_TAKEN : placement->verdict;
}

struct placement placement_decide(const struct placement_request *request, const struct neighbour *neighbours, size_t count)
{
	struct placement placement = choose_name(request, neighbours, count);
	if (placement.verdict == PLACEMENT_AMBIGUOUS)
		return placement;
	bool is_key_present = includes_key(&placement, neighbours, count);
	if (!is_key_present && !request->has_key)
		return (struct placement){ PLACEMENT_NO_KEY, placement.label, placement.id, NULL };
	for (size_t i = 0; i < count; i++) {
		enum placement_verdict verdict = judge_neighbour(&placement, &neighbours[i], is_key_present);
		if (verdict != placement.verdict)
			return (struct placement){ verdict, placement.label, placement.id, &neighbours[i] };
	}
	return placement;
}
