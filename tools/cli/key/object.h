/*
 * A token object as the `craton key` commands see it, and the facts that follow from its
 * attributes. An object is read either from the cluster's inventory or through the PKCS#11 module
 * (catalog.h).
 */
#pragma once
#include "common/base/id.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/kmip_head.h"

struct key_object {
	uint32_t slot;
	struct id id;

	/*
	 * A number that sorts objects in the order of their creation. For a destroyed object it is
	 * the log index of the destruction (Destroyed.number).
	 */
	uint64_t place;

	/* The PKCS#11 handle. It is set only if the object was read through the module. */
	CK_OBJECT_HANDLE handle;

	/*
	 * The attributes in KEY_INVENTORY_ATTRIBUTES. A KMIP object also has at least the summary
	 * of its KMIP record here, and a resident key has CKA_CRATON_RESIDENT.
	 */
	struct attribute_list attributes;

	/*
	 * The object's creation, last use and retirement. It is NULL if the object was read through
	 * the module.
	 */
	Craton__ObjectHistory *history;

	/*
	 * A CK_CRATON_BACKUP_* value that says whether the latest backup has the object. If the
	 * object was read through the module, key_lookup_state sets it.
	 */
	CK_ULONG backup_state;

	bool is_destroyed;

	/*
	 * For a destroyed object, the time of its destruction and the time until which it can be
	 * undeleted, in milliseconds since 1970. The second is 0 if the object is kept beyond its
	 * grace period.
	 */
	int64_t destroyed_ms, expires_ms;

	/* True if a member that was cut off has encrypted or wrapped with it after its destruction.
	 */
	bool is_used_since;

	/*
	 * True if no other object in the slot has the id or label that would link it to this one
	 * (key_find_link). It is false if that was not checked.
	 */
	bool is_alone;
};
void key_object_finish(struct key_object *object);

/* Returns the contents of `object`, which the caller then owns, and leaves `object` empty. */
struct key_object key_object_move(struct key_object *object);

CK_OBJECT_CLASS key_object_class(const struct key_object *object);

/* Returns true for a secret, private or public key, and for every KMIP object. */
bool key_object_is_key(const struct key_object *object);

/* Returns true for a private or public key. */
bool key_object_is_half(const struct key_object *object);

bool key_object_is_kmip(const struct key_object *object);

/* Returns the name of the group that owns a KMIP object. It is empty if there is none. */
struct bytes key_object_group(const struct key_object *object);

/* Returns the Unique Identifier that KMIP clients use for a KMIP object. */
struct bytes key_object_kmip_id(const struct key_object *object);

/* Returns true for a key that stays in its owner's tokens (docs/resident.md). */
bool key_object_is_resident(const struct key_object *object);

/* Returns the identity of a resident key. It is empty for any other object. */
struct bytes key_object_identity(const struct key_object *object);

/* Returns the names of a resident key's holders, with commas between them. A holder may be down. */
struct bytes key_object_holders(const struct key_object *object);

/*
 * Returns the object's current KMIP state, by this host's clock, or 0 if it is not a KMIP object.
 */
enum kmip_state key_object_find_kmip_state(const struct key_object *object);

/* Returns the value of an attribute, which is empty if the object does not have the attribute. */
struct bytes key_object_bytes(const struct key_object *object, CK_ATTRIBUTE_TYPE type);

/*
 * Returns true if `part` is the public key or a certificate of the private key `owner`, or a
 * certificate of the public key `owner`.
 *
 * The two must have the same CKA_ID, or the same label if they have no id. Their public values must
 * not differ, and they must have existed at the same time. This proves nothing, because any client
 * can create an object that passes. A KMIP object belongs only to a KMIP object of its own group.
 */
bool key_object_owns(const struct key_object *owner, const struct key_object *part);

/*
 * Returns true if the object can be a version of a master key. That is a private AES key that has a
 * label and is not a KMIP object.
 */
bool key_object_is_master(const struct key_object *object);

/*
 * Returns the object's label, without the suffix "(version N)" that an older version of a master
 * key may have (common/naming/naming.h).
 */
struct bytes key_object_name(const struct key_object *object);

/* Returns true if the object is a master key's version whose label has the suffix "(version N)". */
bool key_object_is_renamed(const struct key_object *object);

/* Returns true if `a` and `b` are versions of the same master key in the same slot. */
bool key_object_shares_versions(const struct key_object *a, const struct key_object *b);

/*
 * Returns the version number in the CKA_ID of a key from `craton key create` or `rotate`. Returns 0
 * for any other key, and for a key that is not private, since any client could have created it.
 */
uint32_t key_object_version(const struct key_object *object);

/*
 * Returns true for a key from `craton key create` or `rotate` whose uses have not been enabled yet.
 */
bool key_object_is_pending(const struct key_object *object);

/*
 * Returns true if the object's CKA_END_DATE is today or earlier. `craton key retire` sets that
 * date.
 */
bool key_object_has_ended(const struct key_object *object);

/* Returns true if `object` has its key's plain label, and is marked as never to be rotated. */
bool key_object_refuses_rotation(const struct key_object *object);
