/* A search (C_FindObjectsInit): the handles found so far, and where the next request continues. */
#pragma once
#include "ha/cache/objects.h"

struct session;

struct search {
	CK_OBJECT_HANDLE *handles;
	size_t count, next; /* handles found, handles returned */
	size_t total;       /* objects received from members */
	/* members have more objects: after `place`, or after the id `after` if `place` is 0 */
	bool has_more;
	uint64_t place;
	struct id after;
	struct attribute_list wanted;
};
/* Starts a search, which the session then owns. One round trip, or none if only session objects can
 * match. Sealed values in the template take up to two more, and one for each object that may
 * match. */
CK_RV search_create(struct session *session, const CK_ATTRIBUTE *template_, CK_ULONG count,
                    struct search **out);
void search_destroy(struct search *search); /* accepts NULL */
/* Returns up to count_max more handles. At most one round trip per thousand objects. An error
 * leaves the search unchanged. */
CK_RV search_next(struct session *session, struct search *search, CK_OBJECT_HANDLE *out,
                  CK_ULONG count_max, CK_ULONG *count);
