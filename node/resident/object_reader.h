/* The key source through which one search reads the token. It spares the token, and keeps one bad
 * object from hiding the others:
 *
 * - It answers a reading from the previous search, unless the object may have changed.
 * - It repeats a failed call after growing pauses, because some HSMs limit the rate of reads.
 * - It leaves out an object that stays unreadable, and the certificates or public keys if they
 *   cannot be searched. A key works without them. */
#pragma once
#include "node/resident/listing.h"

/* All that one search has read. A zeroed structure is empty. */
struct object_readings {
	struct object_listing listing;

	/* The readings, sorted by handle once the search has ended. */
	struct object_reading *list;
	size_t count;

	/* The numbers of keys and of other objects or searches that were left out, and the token's
	 * code for the last of them. */
	size_t unread_keys, unread_others;
	CK_RV unread_rv;
};

/* Waits for `ms` milliseconds. Returns false if the search is to give up. */
typedef bool object_reader_pause(void *context, int64_t ms);

/* The caller sets the fields from `token` to `out`, and then calls object_reader_begin. */
struct object_reader {
	/* Only `find` and `read` work. */
	struct key_source source;

	struct key_source *token;
	uint64_t generation;

	/* The previous search's readings, which are empty if it was in another generation. With
	 * `reads_all`, they serve only for objects that have become unreadable. */
	const struct object_readings *earlier;
	bool reads_all;

	/* Without `pause`, no call is repeated. */
	object_reader_pause *pause;
	void *context;

	struct object_readings *out;

	/* The number of calls that have failed after all pauses. */
	unsigned given_up;

	/* The class of the last search, to which the following readings belong. */
	CK_OBJECT_CLASS class;
};

/* Takes the listing for `offers` into the empty `reader->out`. */
void object_reader_begin(struct object_reader *reader, const struct key_offers *offers);

/* Completes `reader->out`. Returns the token's code if it has keys, but none could be read. */
CK_RV object_reader_end(struct object_reader *reader);

void object_readings_finish(struct object_readings *readings);
