/* Finds the data objects, certificates and public keys that an owner's token has and a slot lacks.
 * They stay behind when an application changes to the slot. */
#pragma once
#include "backend/token/key_source.h"
#include "common/base/clock.h"
#include "store/directory.h"

struct unattached_search {
	struct key_source *source;
	uint64_t generation;

	struct directory *directory;
	const struct slot_record *slot;
	deadline_ms deadline;
};

/* Appends an element to list->left_behind for each class that has such objects. An administrator
 * learns the label only of an object that one of list->offers to the slot matches.
 *
 * Returns the token's code, or CKR_FUNCTION_CANCELED if the directory fails or the deadline passes.
 * The list then has what was found so far. */
CK_RV unattached_list(const struct unattached_search *search, Craton__OfferList *list);
