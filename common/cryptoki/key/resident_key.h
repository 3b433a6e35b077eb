/* A resident key is a key that stays in its owner's tokens (docs/resident.md). The directory stores
 * it as an ordinary object, whose seal holds a ResidentRecord in place of a wrapped key. */
#pragma once
#include "common/messages/craton.pb-c.h"
#include <stdbool.h>

/* The value of Sealed.kind for a resident key. */
#define RESIDENT_SEAL_KIND 4

/* The size in bytes of ResidentRecord.identity. */
#define RESIDENT_IDENTITY_SIZE 32

/* The maximum number of keys that one node offers, and of resident keys that it serves. The list of
 * the served ones must fit into one setting of the directory. */
#define RESIDENT_KEYS_MAX 3000

/* The maximum number of keys in one request that attaches or detaches them. The description of such
 * a request must fit into the text on which approvers vote. */
#define ATTACH_KEYS_MAX 100

/* The maximum number of public keys and certificates that are copied with one resident key. */
#define ATTACH_COPIES_MAX 16

/* An attribute that only a resident key has, by which `craton key` describes such a key to a
 * client. A node computes it for each reading, and never stores it. The value is the key's
 * identity, followed by the names of its holders with commas between them. */
#define CKA_CRATON_RESIDENT (CKA_VENDOR_DEFINED | 0x03720020UL)

static inline bool object_is_resident(const Craton__Object *object)
{
	return object->sealed && object->sealed->kind == RESIDENT_SEAL_KIND;
}

/* Unpacks the record of the resident key `object`, without verifying its MAC. The caller frees the
 * result with craton__resident_record__free_unpacked. Returns NULL if the object is no resident
 * key, the record is malformed, or memory runs out. */
static inline Craton__ResidentRecord *resident_record_unpack(const Craton__Object *object)
{
	if (!object_is_resident(object))
		return NULL;

	const ProtobufCBinaryData *packed = &object->sealed->wrapped;
	Craton__ResidentRecord *record = craton__resident_record__unpack(NULL, packed->len,
	                                                                 packed->data);
	if (record && record->identity.len != RESIDENT_IDENTITY_SIZE) {
		craton__resident_record__free_unpacked(record, NULL);
		return NULL;
	}
	return record;
}
