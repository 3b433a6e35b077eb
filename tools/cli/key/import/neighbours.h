/*
 * The neighbours of an import are the keys and certificates in a token that share its label, id or
 * public key. These functions find them, read their attributes, and determine whether they belong
 * to the imported key.
 */
#pragma once
#include "tools/cli/key/import/key_parts.h"
#include "tools/cli/key/import/placement.h"
#include "tools/cli/key/module/session.h"

#define NEIGHBOURS_MAX 1024

struct neighbours {
	struct neighbour *list;
	size_t count;
};

/*
 * Adds the object's class, label, id and public values to `out`. It never
 * reads the value of a private or secret key.
 */
CK_RV neighbours_read_object(const struct key_session *session, CK_OBJECT_HANDLE handle,
                             struct attribute_list *out);

/* Returns the fingerprint of the key or certificate that neighbours_read_object has read. */
struct key_mark neighbours_mark_key(const struct attribute_list *object);

/* Says whether `object` belongs to the key with the fingerprint `mark`. */
enum likeness neighbours_compare(const struct attribute_list *object, const struct key_mark *mark);

/*
 * Adds the keys and certificates that match `template` to `neighbours`, unless they are in it
 * already. Each is compared with the fingerprint `mark`, which sets its `likeness`. Returns
 * CKR_BUFFER_TOO_SMALL if there are more than NEIGHBOURS_MAX.
 */
CK_RV neighbours_search(struct neighbours *neighbours, const struct key_session *session,
                        CK_ATTRIBUTE *template, size_t count, const struct key_mark *mark);

/*
 * Finds the public key of the private key `key`, and writes its attributes to `out`. It looks at
 * the objects with the same CKA_ID, or with the same label if `key` has no id. `out` stays empty
 * unless they all have the same public key.
 */
CK_RV neighbours_find_partner(const struct key_session *session, const struct attribute_list *key,
                              struct attribute_list *out);

/* Frees the list, and leaves `neighbours` empty and ready for reuse. */
void neighbours_finish(struct neighbours *neighbours);
