/* A KMIP object in the slot: a private secret key or data object with a record
 * (common/cryptoki/kmip_head.h). Other objects are invisible. */
#pragma once
#include "tools/kmip/service/service_private.h"
#include "common/cryptoki/kmip_head.h"

#define OBJECT_VALUE_SIZE_MAX 65536 /* bytes */
/* The limit for attributes that a client adds, in bytes. The rest of a record stays free for
 * Activate and Revoke. */
#define OBJECT_ATTRIBUTES_SIZE_MAX (KMIP_RECORD_SIZE_MAX - 2048)
/* The bytes of a Data field in a new record. Activate and Revoke take their room from it, because a
 * full quota or disk refuses a record that grows. */
#define OBJECT_RESERVE_SIZE 384

struct kmip_object {
	CK_OBJECT_HANDLE handle;
	struct id id;
	struct kmip_head head; /* with the state as of the attempt */
	/* the record's, with the Secret Data Type, the Key Format Type and the reserve as plain
	 * fields */
	struct buf attributes;
	/* empty unless it was requested, and the object and the server are not closed */
	struct buf value;
	CK_BBOOL is_sensitive, was_always_sensitive, is_extractable, was_never_extractable;
};

/* The PKCS#11 form of a new object. */
struct object_plan {
	CK_OBJECT_CLASS class;
	CK_KEY_TYPE key_type;
	CK_MECHANISM_TYPE generation;
	CK_ULONG size; /* bytes, for CKA_VALUE_LEN of a generated key; 0 if its type has one size */
	struct bytes value; /* empty: the token generates it */
	bool is_closed;
};

void object_init(struct kmip_object *object);
void object_finish(struct kmip_object *object);
bool object_is_key(const struct kmip_object *object);

/* The candidates for KMIP objects that also match `filter`, of at most three attributes, in the
 * order of their creation. */
enum reason object_search(struct batch_item *call, const CK_ATTRIBUTE *filter, size_t count,
                          struct key_handles *out);
/* REASON_ITEM_NOT_FOUND if the candidate is no KMIP object, or is gone. That is reliable only after
 * slot_require_complete. */
enum reason object_read(struct batch_item *call, CK_OBJECT_HANDLE handle, bool wants_value,
                        struct kmip_object *out);
/* The first object with this attribute. Its REASON_ITEM_NOT_FOUND is reliable. */
enum reason kmip_object_find(struct batch_item *call, CK_ATTRIBUTE filter, bool wants_value,
                             struct kmip_object *out);
/* The same for the Unique Identifier of the payload, or else the ID Placeholder. */
enum reason object_load(struct batch_item *call, bool wants_value, struct kmip_object *out);

/* Adds the computed attributes, and a Digest if the value was read. The object can no longer be
 * saved. */
enum reason object_add_computed(struct batch_item *call, struct kmip_object *object);
void object_set_digest(struct kmip_object *object, struct bytes value);
/* Adds the Unique Identifier to the reply. */
void object_write_id(struct batch_item *call, const struct id *id);

void object_set_reserve(struct kmip_object *object, size_t size);
/* Stores a new object once, over all attempts of the call, and sets its id.
 * REASON_ILLEGAL_OPERATION if its name is taken. */
enum reason kmip_object_create(struct batch_item *call, struct kmip_object *object,
                               const struct object_plan *plan);
/* Stores the next revision. REASON_RETRY if another change came first; REASON_ILLEGAL_OPERATION if
 * its name is taken. */
enum reason object_save(struct batch_item *call, struct kmip_object *object);
/* Whether an earlier attempt of this call has saved the object as it is. */
bool object_has_change(const struct batch_item *call, const struct kmip_object *object);
