/* The operation Import of KMIP 1.4 stores an object with the identifier, the state and the
 * dates that it had on another server. It never changes a stored object, whatever Replace Existing
 * is set to: the request succeeds if that object is the same, and is refused otherwise.
 *
 * This header has the additions that `craton-kmip import` needs. */
#pragma once
#include "tools/kmip/service/object/object.h"

/* While session->import_job points to this structure, each Import obeys and fills it. */
struct import_job {
	/* True if Import is to check and compare the object, but store nothing. */
	bool is_trial;

	/* True if the slot had an object with the identifier before the request. */
	bool was_present;

	/* The states of the given and of the stored object. Both are 0 unless the two objects have
	 * the same value and different states. */
	enum kmip_state given_state, stored_state;

	/* After a trial, the other object that has the given name, or an empty text. The trial
	 * does not fail for that. */
	struct kmip_id namesake;

	/* True if clients cannot fetch the object. */
	bool is_closed;

	/* True for a Symmetric Key that fits no cipher of this server. */
	bool is_inert;
};

/* Adds `attribute` to `list`, even if only a server may set it. It keeps its index if that is free.
 * The function uses `call` only for the Result Message. */
enum reason import_take_attribute(struct batch_item *call, struct attribute attribute,
                                  struct buf *list);
