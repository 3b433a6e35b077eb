/* Notes which objects a connection's current operation has used, for the audit trail. Handlers note
 * each object that they look up, and the server counts the operation when it has ended
 * (node/server/count.c). The connection's thread owns the notes. */
#pragma once
#include "common/audit/claim.h"
#include "common/cryptoki/attribute/attributes.h"
#include "common/cryptoki/mechanism/mechanism.h"

/* The largest number of objects that are noted for one operation: its key, and the keys that the
 * mechanism's parameter names. */
#define USAGE_OBJECTS_MAX (1 + MECHANISM_KEYS_MAX)

/* The facts by which the audit trail identifies an object that was used. */
struct usage_object {
	/* The id under which the use is counted. For a session copy of a token object, it is the id
	 * of that token object. */
	struct id id;

	/* The id of the object itself. It differs from `id` only for a session copy. */
	struct id own_id;

	/* True for a token object, and for a session copy of one. For other session objects,
	 * `label` and `key_id` stay empty. */
	bool is_token;

	/* True for a session copy of a token object. `id`, `label` and `key_id` are then those that
	 * the token object had when it was copied. */
	bool is_copy;

	size_t label_size, key_id_size;

	/* The object's CKA_LABEL. It has `label_size` arbitrary bytes, and need not end in a
	 * NUL. */
	char label[AUDIT_NAME_SIZE];

	/* The object's CKA_ID, shortened if it is too long. It has `key_id_size` bytes. */
	uint8_t key_id[AUDIT_KEY_ID_SIZE_MAX];
};

struct usage_notes {
	/* The objects that the operation has looked up, each once, in the order of lookup. */
	struct usage_object objects[USAGE_OBJECTS_MAX];
	size_t count;

	/* `has_read_secret` is true if C_GetAttributeValue was allowed to read a secret attribute.
	 * `was_denied_secret` is true if it got CKR_ATTRIBUTE_SENSITIVE for one. */
	bool has_read_secret, was_denied_secret;

	/* True if C_GetAttributeValue has read the digest of a secret (CKA_CRATON_KMIP_DIGEST). */
	bool has_read_digest;

	/* The audit trail's name for the multi-part operation that is open, or NULL if none is. */
	const char *open_action;

	/* The slot of the multi-part operation that is open. */
	uint32_t open_slot;

	/* The KMIP client that was claimed for that operation, or an empty text. */
	char open_kmip_client[AUDIT_CLAIM_NAME_MAX + 1];
};

/* Fills `out` with the facts that the audit trail needs about the object with this `id` and these
 * `attributes`. */
void usage_object_init(struct usage_object *out, const ProtobufCBinaryData *id,
                       const struct attribute_list *attributes);

/* Notes that the current operation uses `object`. Does nothing if the object is noted already, or
 * if the list is full. */
void usage_note_object(struct usage_notes *notes, const Craton__Object *object);

/* Records in `copy`, the attributes of a new session copy of `original`, which token object it
 * descends from (CKA_CRATON_COPY_SOURCE). Uses of the copy are then counted for that token object.
 * A copy that is itself a token object gets no such attributes, and loses inherited ones. Returns
 * ERR_NO_MEMORY or ERR_TOO_BIG on failure. */
enum err usage_set_copy_source(struct attribute_list *copy, const Craton__Object *original);
