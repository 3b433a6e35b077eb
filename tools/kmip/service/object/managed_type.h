/* The types of managed objects (KMIP 1.4, 2.2). Each type describes how its objects are taken from
 * a request, and how they are written into the reply to Get. */
#pragma once
#include "tools/kmip/service/operation/creation.h"

struct managed_type {
	enum object_type number;

	/* The tag of the structure that holds such an object in a message. */
	uint32_t tag;

	/* True if the value is no secret. Such an object is never closed. */
	bool is_public;

	/* Checks the structure `given`, adds the attributes that follow from it, and fills in
	 * draft->plan. The template has been taken, and plan.is_closed is set. A closed object gets
	 * the Digest of plan.value afterwards. */
	enum reason (*take)(struct batch_item *call, struct ttlv given, struct kmip_draft *draft);

	/* Appends the fields of the object's structure to the reply, in the format that the request
	 * names. The audit trail counts each read of a value, so this function checks the request
	 * before it calls managed_type_require_value. */
	enum reason (*write)(struct batch_item *call, struct kmip_object *object);

	/* Sets *is_same to whether `found` has the value of `draft`. If this is NULL, the Digest of
	 * `found` is compared with that of plan.value. */
	enum reason (*compare)(struct batch_item *call, const struct kmip_draft *draft,
	                       struct kmip_object *found, bool *is_same);
};

extern const struct managed_type managed_certificate, managed_symmetric_key, managed_public_key,
	managed_private_key, managed_secret_data, managed_opaque_object;

/* Returns the description of the Object Type `number`, or NULL if the service lacks that type. */
const struct managed_type *managed_type_find(int64_t number);

/* Appends an Object Type field for each type to `out`. */
void managed_type_write_all(struct buf *out);

/* Makes the Byte String `field` the value of `draft`. Refuses it if it is empty or too large. */
enum reason managed_type_take_value(struct batch_item *call, struct ttlv field,
                                    struct kmip_draft *draft);

/* Returns the refusal of a Get for an object whose value is not readable. */
enum reason managed_type_refuse_reading(struct batch_item *call, const struct kmip_object *object);

/* Reads object->value unless it has been read. Refuses the Get if it is not readable. */
enum reason managed_type_require_value(struct batch_item *call, struct kmip_object *object);

/* Plans a Symmetric Key by the algorithm, the length and the value of `draft`, if it has one. */
enum reason symmetric_plan_key(struct batch_item *call, struct kmip_draft *draft);
