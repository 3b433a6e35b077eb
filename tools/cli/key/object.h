/* A token object as `craton key` sees it, and the facts that follow from its attributes. */
#pragma once
#include "common/base/id.h"
#include "common/cryptoki/key_state.h"
#include "common/cryptoki/kmip_head.h"

struct key_object {
	uint32_t slot;
	struct id id;
	/* in the order of creation; of a destroyed object, its number (Destroyed.number) */
	uint64_t place;
	CK_OBJECT_HANDLE handle; /* only through the module */
	/* KEY_INVENTORY_ATTRIBUTES, and at least the head of a KMIP record */
	struct attribute_list attributes;
	Craton__ObjectHistory *history; /* NULL through the module */
	/* CK_CRATON_BACKUP_*; through the module, key_lookup_state sets it */
	CK_ULONG backup_state;
	bool is_destroyed;
	int64_t destroyed_ms, expires_ms;
	bool is_alone; /* known to share its link (key_find_link) with no other object */
};
void key_object_finish(struct key_object *object);
/* Leaves `object` empty. */
struct key_object key_object_move(struct key_object *object);

CK_OBJECT_CLASS key_object_class(const struct key_object *object);
/* KMIP's Secret Data counts as a key. */
bool key_object_is_key(const struct key_object *object);
bool key_object_is_kmip(const struct key_object *object);
/* At the present time, by this host's clock. 0: it is no KMIP object. */
enum kmip_state key_object_find_kmip_state(const struct key_object *object);
/* Empty if the object does not have the attribute. */
struct bytes key_object_bytes(const struct key_object *object, CK_ATTRIBUTE_TYPE type);

/* Whether `part` is the public key or a certificate of the private key `owner`, or a certificate of
 * the public key `owner`. They have the same CKA_ID, without one the same label, their public
 * values do not differ, and they have existed together. Any client can make an object that
 * passes. */
bool key_object_owns(const struct key_object *owner, const struct key_object *part);
/* Whether it can be a version of a master key: a private AES key with a label, and without a KMIP
 * record. */
bool key_object_is_master(const struct key_object *object);
/* The label, without the ending of a renamed version (tools/keys/naming.h). */
struct bytes key_object_name(const struct key_object *object);
bool key_object_is_renamed(const struct key_object *object);
bool key_object_shares_versions(const struct key_object *a, const struct key_object *b);
/* The version in the CKA_ID of a key from `craton key create` or `rotate`; 0 for any other key, and
 * for one that needs no PIN to be made. */
uint32_t key_object_version(const struct key_object *object);
/* Such a key that has not been switched on yet. */
bool key_object_is_pending(const struct key_object *object);
/* Whether its CKA_END_DATE has come, which `craton key retire` sets. */
bool key_object_has_ended(const struct key_object *object);
