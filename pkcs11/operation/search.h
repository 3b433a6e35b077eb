/* An object search, from C_FindObjectsInit to C_FindObjectsFinal. The library finds the matching
 * session objects in its own cache. It fetches the matching token objects from a member (a node of
 * the cluster) one page at a time, as the application asks for more handles. */
#pragma once
#include "ha/cache/objects.h"

struct session;

/* The state of one search: the handles found so far, and the position of the next page. */
struct search {
	/* The handles that have been found. Those already returned are removed from the array
	 * before the next page is fetched. */
	CK_OBJECT_HANDLE *handles;

	/* `count` is the number of entries in `handles`, and `next` is the index of the first entry
	 * that the application has not received yet. */
	size_t count, next;

	/* The total number of objects received from members. Pages grow with this number. */
	size_t total;

	/* True if the cluster has more matching token objects than the pages so far contained. */
	bool has_more;

	/* The position, in the order of creation, after which the next page begins. */
	uint64_t place;

	/* The search template. */
	struct attribute_list wanted;
};

/* Starts a search for the objects that match `template_`, for C_FindObjectsInit. The caller stores
 * `*out` in the session, and frees it with search_destroy.
 *
 * The function usually needs one round trip, or none if only session objects can match. It needs
 * more if the template contains a value that the cluster stores only encrypted, such as a secret
 * key's CKA_VALUE. That costs up to two more searches, and one request for each candidate. */
CK_RV search_create(struct session *session, const CK_ATTRIBUTE *template_, CK_ULONG count,
                    struct search **out);

/* Wipes the search's template and frees the search. `search` may be NULL. */
void search_destroy(struct search *search);

/* Writes up to `count_max` further handles to `out`, and their number to `*count`, for
 * C_FindObjects. It fetches more pages as needed, normally with at most one round trip per thousand
 * objects. After an error no handle is lost, so the application can repeat the call. */
CK_RV search_next(struct session *session, struct search *search, CK_OBJECT_HANDLE *out,
                  CK_ULONG count_max, CK_ULONG *count);
