/* The objects that a connection's current operation has looked up. Handlers note them, and the
 * server counts the operation when it has ended (node/server/count.c). Owned by the connection's
 * thread. */
#pragma once
#include "common/audit/record.h"
#include "common/cryptoki/attributes.h"
#include "common/cryptoki/mechanism.h"

#define USAGE_OBJECTS_MAX (1 + MECHANISM_KEYS_MAX)

struct usage_object {
	struct id id;
	struct id own_id; /* differs from `id` for a copy */
	bool is_token;    /* a session object has no label and no CKA_ID here */
	/* a session copy: the other fields are those of its source when it was copied */
	bool is_copy;
	size_t label_size, key_id_size;
	char label[AUDIT_NAME_SIZE]; /* any bytes */
	uint8_t key_id[AUDIT_KEY_ID_SIZE_MAX];
};

struct usage_notes {
	/* in the order of their lookup, each once */
	struct usage_object objects[USAGE_OBJECTS_MAX];
	size_t count;
	bool has_read_secret, was_denied_secret; /* in C_GetAttributeValue */
	const char *open_action; /* the action of the multi-part operation that is open, or NULL */
	uint32_t open_slot;
};

void usage_object_init(struct usage_object *out, const ProtobufCBinaryData *id,
                       const struct attribute_list *attributes);
void usage_note_object(struct usage_notes *notes, const Craton__Object *object);

/* Names the source in the attributes of a new session copy (CKA_CRATON_COPY_SOURCE), and in no
 * token object. ERR_NO_MEMORY, ERR_TOO_BIG. */
enum err usage_set_copy_source(struct attribute_list *copy, const Craton__Object *original);
