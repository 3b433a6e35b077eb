/* Finds, reads and stores KMIP objects. In the slot, a KMIP object is a PKCS#11 secret key or data
 * object with CKA_PRIVATE set. Its vendor attribute CKA_CRATON_KMIP holds its "record": its KMIP
 * state and attributes (common/cryptoki/kmip_head.h). Objects without a record are invisible to
 * KMIP clients.
 *
 * A function that returns enum reason returns REASON_NONE on success, and REASON_RETRY if the
 * operation must be attempted again. */
#pragma once
#include "tools/kmip/service/service_private.h"
#include "common/cryptoki/kmip_head.h"

/* The size of the largest key or secret, in bytes. */
#define OBJECT_VALUE_SIZE_MAX 65536

/* The size in bytes up to which a client may add attributes to an object. The rest of the object's
 * record stays free for the attributes that Activate and Revoke add. */
#define OBJECT_ATTRIBUTES_SIZE_MAX (KMIP_RECORD_SIZE_MAX - 2048)

/* The number of padding bytes in a new object's record, which are stored as a Data field. Activate
 * and Revoke shrink the padding by the size of what they add. They can therefore succeed when a
 * full quota or disk would refuse a record that grows. */
#define OBJECT_RESERVE_SIZE 384

/* A KMIP object in memory, which was read from the slot or is about to be stored there. */
struct kmip_object {
	CK_OBJECT_HANDLE handle;

	/* The object's KMIP Unique Identifier, which is its CKA_UNIQUE_ID. */
	struct id id;

	/* The fixed part of the object's record. Its state is computed for the time of the current
	 * attempt, because a date may have passed since the record was written. */
	struct kmip_head head;

	/* The attribute list from the object's record. Besides Attribute structures, it holds the
	 * Secret Data Type, the Key Format Type and the padding (OBJECT_RESERVE_SIZE) as plain
	 * fields. */
	struct buf attributes;

	/* The bytes of the key or secret. The buffer is empty if the caller did not ask for them,
	 * if the token does not reveal them, or if the server has the setting `keys = closed`. */
	struct buf value;

	/* The values of CKA_SENSITIVE, CKA_ALWAYS_SENSITIVE, CKA_EXTRACTABLE and
	 * CKA_NEVER_EXTRACTABLE. */
	CK_BBOOL is_sensitive, was_always_sensitive, is_extractable, was_never_extractable;
};

/* The description of the PKCS#11 object that kmip_object_create is to create. */
struct object_plan {
	/* The object's class, which is CKO_SECRET_KEY or CKO_DATA. */
	CK_OBJECT_CLASS class;

	CK_KEY_TYPE key_type;

	/* The mechanism that generates the key if `value` is empty. */
	CK_MECHANISM_TYPE generation;

	/* The CKA_VALUE_LEN of a generated key in bytes, or 0 if its key type has only one size. */
	CK_ULONG size;

	/* The value to import. If it is empty, the token generates a key. */
	struct bytes value;

	/* True if the key is to be sensitive and not extractable. */
	bool is_closed;
};

/* Initialises an empty `object`. The caller releases it with object_finish. */
void object_init(struct kmip_object *object);

/* Frees the attributes and the value of `object` in memory. The object in the slot is not
 * affected. */
void object_finish(struct kmip_object *object);

/* Returns true if `object` is a Symmetric Key, and false if it is Secret Data. */
bool object_is_key(const struct kmip_object *object);

/* Searches the slot for objects that match `filter` and may be KMIP objects. object_read tells
 * which of them really are. `filter` has `count` attributes, at most three. The handles in `out`
 * are in the order of creation, and the caller frees out->list. Returns REASON_RETRY on any
 * failure. */
enum reason object_search(struct batch_item *call, const CK_ATTRIBUTE *filter, size_t count,
                          struct key_handles *out);

/* Reads the object `handle` into the initialised `out`, including its value if `wants_value` is
 * true. Returns REASON_ITEM_NOT_FOUND if the object is not a KMIP object or does not exist. The
 * caller may report that to a client only after slot_require_complete has succeeded, because an
 * outdated member or a lost login also hides objects. */
enum reason object_read(struct batch_item *call, CK_OBJECT_HANDLE handle, bool wants_value,
                        struct kmip_object *out);

/* Reads the first KMIP object that has the PKCS#11 attribute `filter` into `out`, including its
 * value if `wants_value` is true. Returns REASON_ITEM_NOT_FOUND only if it is certain that no such
 * object exists, and REASON_RETRY while that is uncertain. */
enum reason kmip_object_find(struct batch_item *call, CK_ATTRIBUTE filter, bool wants_value,
                             struct kmip_object *out);

/* Reads the object that the request refers to into `out`, as kmip_object_find does. The object is
 * named by the Unique Identifier in the request's payload, or else by the batch's ID
 * Placeholder. */
enum reason object_load(struct batch_item *call, bool wants_value, struct kmip_object *out);

/* Adds the attributes that are computed and not stored, such as State, to object->attributes for a
 * reply. Adds a Digest too if the object's value was read. The caller must not save the object
 * afterwards, because the Digest must never be stored. */
enum reason object_add_computed(struct batch_item *call, struct kmip_object *object);

/* Sets the Digest attribute of `object` to the SHA-256 of `value`. */
void object_set_digest(struct kmip_object *object, struct bytes value);

/* Appends `id` to the reply of `call` as a Unique Identifier field. */
void object_write_id(struct batch_item *call, const struct id *id);

/* Sets the padding in the record of `object` to `size` bytes, but to at most
 * OBJECT_RESERVE_SIZE. */
void object_set_reserve(struct kmip_object *object, size_t size);

/* Creates `object` in the slot as `plan` describes, and sets object->id. If an earlier attempt of
 * the same `call` has created the object already, that object's id is used and no duplicate is
 * made. Returns REASON_ILLEGAL_OPERATION if another object has the same name. */
enum reason kmip_object_create(struct batch_item *call, struct kmip_object *object,
                               const struct object_plan *plan);

/* Stores the changed `object` in the slot as its next revision. Returns REASON_RETRY if another
 * change was stored since the object was read. Returns REASON_ILLEGAL_OPERATION if another object
 * has the same name. */
enum reason object_save(struct batch_item *call, struct kmip_object *object);

/* Returns true if the stored revision of `object` was written by an earlier attempt of this `call`.
 * The change has then been made, and must not be repeated. */
bool object_has_change(const struct batch_item *call, const struct kmip_object *object);
