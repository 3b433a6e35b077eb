/* Finds, reads and stores KMIP objects. In the slot, a KMIP object is a PKCS#11 key or data object
 * with CKA_PRIVATE set. Its vendor attribute CKA_CRATON_KMIP holds its "record": its KMIP state,
 * owner and attributes (common/cryptoki/key/kmip_head.h). Objects without a record are invisible to
 * KMIP clients. So are the objects of another group: every operation gets its objects through
 * object_read, which reports them as absent.
 *
 * A function that returns enum reason returns REASON_NONE on success, and REASON_RETRY if the
 * operation must be attempted again. */
#pragma once
#include "tools/kmip/service/object/pair_parts.h"
#include "tools/kmip/service/service_private.h"
#include "common/cryptoki/key/kmip_head.h"

/* The size of the largest key or secret, in bytes. */
#define OBJECT_VALUE_SIZE_MAX 65536

/* The size in bytes up to which a client may add attributes to an object. The rest of the object's
 * record stays free for the attributes that Activate and Revoke add. */
#define OBJECT_ATTRIBUTES_SIZE_MAX (KMIP_RECORD_SIZE_MAX - 2048)

/* The number of padding bytes in a new object's record, which are stored as a Data field. Activate
 * and Revoke shrink the padding by the size of what they add. They can therefore succeed when a
 * full quota or disk would refuse a record that grows. */
#define OBJECT_RESERVE_SIZE 384

/* Values of KMIP's Revocation Reason Code. */
enum revocation_code {
	REVOCATION_UNSPECIFIED = 1,
	REVOCATION_KEY_COMPROMISE,
	REVOCATION_CA_COMPROMISE,
};

/* A KMIP object in memory, which was read from the slot or is about to be stored there. */
struct kmip_object {
	CK_OBJECT_HANDLE handle;

	/* The object's KMIP Unique Identifier, which is its CKA_CRATON_KMIP_ID, or else its
	 * CKA_UNIQUE_ID. */
	struct kmip_id id;

	/* The CKA_UNIQUE_ID of an object that was read. Unlike `id`, it cannot be given to another
	 * object by Import after this one is destroyed. */
	char unique_id[ID_TEXT_SIZE];

	/* The group that owns the object. If this is empty, all clients see the object. */
	char owner[KMIP_OWNER_SIZE_MAX + 1];

	/* The CKA_KEY_TYPE of a key. It is CKK_GENERIC_SECRET for a data object. */
	CK_KEY_TYPE key_type;

	/* The fixed part of the object's record. Its state is computed for the time of the current
	 * attempt, because a date may have passed since the record was written. */
	struct kmip_head head;

	/* The attribute list from the object's record. Besides Attribute structures, it holds the
	 * Secret Data Type, the Key Format Type and the padding (OBJECT_RESERVE_SIZE) as plain
	 * fields. */
	struct buf attributes;

	/* The bytes of the key or secret. The buffer is empty if the caller did not ask for them,
	 * if the token does not reveal them, or if the server has the setting `keys = closed` and
	 * the object is not a certificate. object_read leaves it empty for a half of a key pair. */
	struct buf value;

	/* The CKA_VALUE of a private EC key, under the same conditions as `value`. */
	struct buf private_scalar;

	/* The numbers of a private or public key that is being registered. */
	struct pair_parts parts;

	/* The values of CKA_SENSITIVE, CKA_ALWAYS_SENSITIVE, CKA_EXTRACTABLE and
	 * CKA_NEVER_EXTRACTABLE. The two `was_` flags are not read if the value is requested. */
	CK_BBOOL is_sensitive, was_always_sensitive, is_extractable, was_never_extractable;
};

/* The largest number of `extra` attributes in an object_plan. */
#define OBJECT_EXTRA_ATTRIBUTES_MAX 12

/* The description of the PKCS#11 object that kmip_object_create is to create. */
struct object_plan {
	/* The object's class: CKO_SECRET_KEY, CKO_PRIVATE_KEY, CKO_PUBLIC_KEY or CKO_DATA. */
	CK_OBJECT_CLASS class;

	CK_KEY_TYPE key_type;

	/* The mechanism that generates the key if `value` is empty. */
	CK_MECHANISM_TYPE generation;

	/* The CKA_VALUE_LEN of a generated key in bytes, or 0 if its key type has only one size. */
	CK_ULONG size;

	/* The value to import. If it is empty for a secret key, the token generates the key. It is
	 * not stored for a half of a key pair, whose parts are in `extra`. */
	struct bytes value;

	/* True if the key is to be sensitive and not extractable. A public key is never closed. */
	bool is_closed;

	/* The identifier to store as CKA_CRATON_KMIP_ID. If it is empty, the nodes choose one. */
	struct kmip_id id;

	/* Further PKCS#11 attributes, such as the parts of a private key or CKA_MODULUS_BITS. */
	const CK_ATTRIBUTE *extra;
	size_t extra_count;

	/* True if the caller has set object->owner. Otherwise the client's group is the owner. */
	bool keeps_owner;

	/* The CKA_ID of a key. If it is empty, it is derived from call->change. */
	struct bytes mark;
};

/* Initialises an empty `object`. The caller releases it with object_finish. */
void object_init(struct kmip_object *object);

/* Frees the attributes and the value of `object` in memory. The object in the slot is not
 * affected. */
void object_finish(struct kmip_object *object);

/* Returns the Object Type of `object` (enum object_type), or 0 if it has none yet. */
int64_t object_get_type(const struct kmip_object *object);

/* Returns true if `object` is a Symmetric Key. */
bool object_is_key(const struct kmip_object *object);

/* Returns true if `object` is a Private Key or a Public Key. */
bool object_is_half(const struct kmip_object *object);

/* Returns the PKCS#11 class of the objects with the Object Type `type`. */
CK_OBJECT_CLASS object_class_of_type(int64_t type);

/* Copies `text` to `out`. Returns false if it is empty, too long for an identifier, or has a NUL.
 */
bool object_parse_id(struct bytes text, struct kmip_id *out);

/* Searches the slot for objects that match `filter` and may be KMIP objects. object_read tells
 * which of them really are. `filter` has `count` attributes, at most three. The handles in `out`
 * are in the order of creation, and the caller frees out->list. Returns REASON_RETRY on any
 * failure. */
enum reason object_search(struct batch_item *call, const CK_ATTRIBUTE *filter, size_t count,
                          struct key_handles *out);

/* Reads the object `handle` into the initialised `out`, including its value if `wants_value` is
 * true. Returns REASON_ITEM_NOT_FOUND if the object is not a KMIP object, belongs to another group
 * or does not exist. The caller may report that to a client only after slot_require_complete has
 * succeeded, because an outdated member or a lost login also hides objects. */
enum reason object_read(struct batch_item *call, CK_OBJECT_HANDLE handle, bool wants_value,
                        struct kmip_object *out);

/* Works like object_read without the value, but also reads an object of another group, and then
 * sets *is_foreign. Nothing of such an object may reach the client. */
enum reason object_read_any(struct batch_item *call, CK_OBJECT_HANDLE handle,
                            struct kmip_object *out, bool *is_foreign);

/* Reads the first KMIP object of `class` that has the PKCS#11 attribute `filter` into `out`,
 * without its value. This function and the next three return REASON_ITEM_NOT_FOUND only if it is
 * certain that the client has no such object, and REASON_RETRY while that is uncertain. */
enum reason object_find_in_class(struct batch_item *call, CK_ATTRIBUTE filter,
                                 CK_OBJECT_CLASS class, struct kmip_object *out);

/* Reads the object with the identifier `text` into `out`. */
enum reason object_find_by_id(struct batch_item *call, struct bytes text, bool wants_value,
                              struct kmip_object *out);

/* Reads the object that has the unique name and the PKCS#11 class of `object` into `out`, without
 * its value. */
enum reason object_find_namesake(struct batch_item *call, const struct kmip_object *object,
                                 struct kmip_object *out);

/* Reads the object that the request refers to into `out`. The object is named by the Unique
 * Identifier in the request's payload, or else by the batch's ID Placeholder. Returns
 * REASON_INVALID_FIELD if the payload has another Object Type. If the payload has any Object Type,
 * `wants_value` is ignored, and managed_type_require_value reads the value later. */
enum reason object_load(struct batch_item *call, bool wants_value, struct kmip_object *out);

/* Adds the attributes that are computed and not stored, such as State, to object->attributes for a
 * reply. */
enum reason object_add_computed(struct batch_item *call, struct kmip_object *object);

/* Adds the Digest to object->attributes, unless one is stored or the value is closed. The node
 * computes it, so the value does not count as read. The caller must not save the object
 * afterwards. */
enum reason object_add_digest(struct batch_item *call, struct kmip_object *object);

/* Sets the Digest attribute of `object` to the SHA-256 of `value`. */
void object_set_digest(struct kmip_object *object, struct bytes value);

/* Returns true for a symmetric key whose Digest is as good as the key. HMAC replaces a key that is
 * longer than a block with its hash (RFC 2104, 2). */
bool object_has_secret_digest(const struct kmip_object *object);

/* Appends `id` to the reply of `call` as a Unique Identifier field. */
void object_write_id(struct batch_item *call, const struct kmip_id *id);

/* Sets the padding in the record of `object` to `size` bytes, but to at most
 * OBJECT_RESERVE_SIZE. */
void object_set_reserve(struct kmip_object *object, size_t size);

/* Shrinks the padding until the attributes of `object` have `size` bytes, or until it is used up.
 */
void object_draw_on_reserve(struct kmip_object *object, size_t size);

/* Creates `object` in the slot as `plan` describes, and sets its id, handle and owner. If an
 * earlier attempt of the same `call` has created the object already, no duplicate is made. The
 * caller's state and Last Change Date are kept. The record is extended if the caller has set
 * head.is_extended, or if the plan has an identifier. Returns
 * REASON_ILLEGAL_OPERATION if another object has the same name, and REASON_OBJECT_ALREADY_EXISTS if
 * one has the same identifier. */
enum reason kmip_object_create(struct batch_item *call, struct kmip_object *object,
                               const struct object_plan *plan);

/* Generates both halves of a key pair in one mutation, with the mechanism
 * private_plan->generation. Otherwise it works like kmip_object_create. */
enum reason object_create_pair(struct batch_item *call, struct kmip_object *private_key,
                               const struct object_plan *private_plan,
                               struct kmip_object *public_key,
                               const struct object_plan *public_plan);

/* Stores the changed `object` in the slot as its next revision. Returns REASON_RETRY if another
 * change was stored since the object was read. Returns REASON_ILLEGAL_OPERATION if another object
 * has the same name. */
enum reason object_save(struct batch_item *call, struct kmip_object *object);

/* Returns true if the stored revision of `object` was written by an earlier attempt of this `call`.
 * The change has then been made, and must not be repeated. */
bool object_has_change(const struct batch_item *call, const struct kmip_object *object);
