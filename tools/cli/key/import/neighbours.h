/* The objects of a token that an import has to know: their attributes, and whether they are of the
 * imported key. */
#pragma once
#include "tools/cli/key/import/key_parts.h"
#include "tools/cli/key/import/placement.h"
#include "tools/cli/key/module/session.h"

#define NEIGHBOURS_MAX 1024

struct neighbours {
	struct neighbour *list;
	size_t count;
};

/* Adds those of `types` that the object has and shows. Works with any module. */
CK_RV neighbours_read(const struct key_session *session, CK_OBJECT_HANDLE handle,
                      const CK_ATTRIBUTE_TYPE *types, size_t count, struct attribute_list *out);
/* The same for its name and public parts. The value of a private or secret key is never read. */
CK_RV neighbours_read_object(const struct key_session *session, CK_OBJECT_HANDLE handle,
                             struct attribute_list *out);
struct key_mark neighbours_mark_key(const struct attribute_list *object);
enum likeness neighbours_compare(const struct attribute_list *object, const struct key_mark *mark);

/* Adds the keys and certificates that match, each once, and compares them with `mark`.
 * CKR_BUFFER_TOO_SMALL beyond NEIGHBOURS_MAX. */
CK_RV neighbours_search(struct neighbours *neighbours, const struct key_session *session,
                        CK_ATTRIBUTE *template, size_t count, const struct key_mark *mark);
/* Describes the public key or certificate that shares the key's id, or without one its label. `out`
 * stays empty unless they all agree. */
CK_RV neighbours_find_partner(const struct key_session *session, const struct attribute_list *key,
                              struct attribute_list *out);
/* Leaves them empty. */
void neighbours_finish(struct neighbours *neighbours);
