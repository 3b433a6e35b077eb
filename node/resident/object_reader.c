#include "node/resident/object_reader.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include <stdlib.h>

/* The pause before a failed call is repeated doubles from the first value to the last. Together the
 * pauses last longer than a second, in case the HSM limits its calls per second. */
#define PAUSE_FIRST_MS 50
#define PAUSE_LAST_MS 800

/* Once this many calls have failed in spite of all pauses, a search repeats no further calls. */
#define GIVEN_UP_MAX 2

struct object_reading {
	/* The handle comes first, so that array_compare_keys sorts by it. */
	uint64_t handle;

	/* The object's class, which has determined the set of attributes that were read. */
	CK_OBJECT_CLASS class;

	/* The list is empty if the object was unreadable. */
	struct attribute_list attributes;
};

static bool is_key_class(CK_OBJECT_CLASS class)
{
	return class == CKO_PRIVATE_KEY || class == CKO_SECRET_KEY;
}

/* Returns true if the failure `rv` may concern only this call, and not the whole search. */
static bool is_local_failure(const struct object_reader *reader, CK_RV rv)
{
	if (rv == CKR_OK || rv == CKR_HOST_MEMORY || answer_classify(rv) == ANSWER_SESSION)
		return false;
	return reader->token->ops->get_generation(reader->token) == reader->generation;
}

/* Decides whether to repeat a call that has returned `rv`, and if so pauses and returns true. The
 * caller sets `*pause_ms` to 0 before the first attempt. */
static bool await_repetition(struct object_reader *reader, CK_RV rv, int64_t *pause_ms)
{
	if (!is_local_failure(reader, rv) || answer_classify(rv) == ANSWER_KEY)
		return false;
	if (!reader->pause || reader->given_up >= GIVEN_UP_MAX)
		return false;

	if (*pause_ms >= PAUSE_LAST_MS) {
		reader->given_up++;
		return false;
	}

	*pause_ms = *pause_ms ? 2 * *pause_ms : PAUSE_FIRST_MS;
	return reader->pause(reader->context, *pause_ms);
}

static void count_unread(struct object_reader *reader, CK_RV rv)
{
	if (is_key_class(reader->class))
		reader->out->unread_keys++;
	else
		reader->out->unread_others++;
	reader->out->unread_rv = rv;
}

static CK_RV find_objects(struct key_source *source, uint64_t generation,
                          const struct attribute_list *match, CK_OBJECT_HANDLE **out, size_t *count)
{
	struct object_reader *reader = (struct object_reader *)source;
	int64_t pause_ms = 0;
	CK_RV rv;
	reader->class = attribute_list_ulong(match, CKA_CLASS, CKO_DATA);

	do
		rv = reader->token->ops->find(reader->token, generation, match, out, count);
	while (await_repetition(reader, rv, &pause_ms));

	if (!is_local_failure(reader, rv) || is_key_class(reader->class))
		return rv;

	count_unread(reader, rv);
	*out = NULL;
	*count = 0;
	return CKR_OK;
}

/* Returns the attributes that the previous search has read for `handle`, or NULL if there are none.
 * Also returns NULL unless the handle is known to match the same offers (selections by label and
 * id) as it did then, because the object may otherwise have changed. */
static const struct attribute_list *find_earlier(const struct object_reader *reader,
                                                 uint64_t handle)
{
	const struct object_readings *earlier = reader->earlier;
	size_t at = array_find_key(earlier->list, earlier->count, sizeof *earlier->list, handle);
	if (at == earlier->count || earlier->list[at].handle != handle ||
	    earlier->list[at].class != reader->class)
		return NULL;

	if (!listing_agrees_on(&earlier->listing, &reader->out->listing, handle))
		return NULL;
	return &earlier->list[at].attributes;
}

static CK_RV keep_reading(struct object_reader *reader, uint64_t handle,
                          const struct attribute_list *attributes)
{
	struct object_reading reading = { .handle = handle, .class = reader->class };
	if (attribute_list_set_all(&reading.attributes, attributes) == ERR_OK &&
	    ARRAY_APPEND(reader->out->list, reader->out->count, reading))
		return CKR_OK;

	attribute_list_finish(&reading.attributes);
	return CKR_HOST_MEMORY;
}

/* Reads an object's attributes from the token, or takes them from the previous search. An object
 * that is unreadable gets an empty list. It then has no CKA_CLASS, and the search ignores it. */
static CK_RV read_attributes(struct key_source *source, struct source_object object,
                             const CK_ATTRIBUTE_TYPE *types, size_t count,
                             struct attribute_list *out)
{
	struct object_reader *reader = (struct object_reader *)source;
	const struct attribute_list *earlier = find_earlier(reader, object.handle);
	bool was_read = earlier && earlier->count;
	bool is_patient = !earlier || reader->reads_all;
	bool is_recalled = was_read && !reader->reads_all;
	int64_t pause_ms = 0;
	CK_RV rv = CKR_OK;

	if (!is_recalled) {
		do
			rv = reader->token->ops->read(reader->token, object, types, count, out);
		while (is_patient && await_repetition(reader, rv, &pause_ms));
	}

	if (is_local_failure(reader, rv) && answer_classify(rv) != ANSWER_KEY) {
		is_recalled = was_read;
		if (!was_read)
			count_unread(reader, rv);
		rv = CKR_OK;
	}

	if (is_recalled)
		rv = attribute_list_rv(attribute_list_set_all(out, earlier));
	return rv == CKR_OK ? keep_reading(reader, object.handle, out) : rv;
}

void object_reader_begin(struct object_reader *reader, const struct key_offers *offers)
{
	static const struct key_source_ops ops = { .find = find_objects, .read = read_attributes };
	reader->source.ops = &ops;
	listing_take(reader->token, reader->generation, offers, &reader->out->listing);
}

CK_RV object_reader_end(struct object_reader *reader)
{
	struct object_readings *readings = reader->out;
	if (readings->count)
		qsort(readings->list, readings->count, sizeof *readings->list, array_compare_keys);

	for (size_t i = 0; i < readings->count; i++)
		if (is_key_class(readings->list[i].class) && readings->list[i].attributes.count)
			return CKR_OK;
	return readings->unread_keys ? readings->unread_rv : CKR_OK;
}

void object_readings_finish(struct object_readings *readings)
{
	for (size_t i = 0; i < readings->count; i++)
		attribute_list_finish(&readings->list[i].attributes);
	free(readings->list);
	listing_finish(&readings->listing);
}
