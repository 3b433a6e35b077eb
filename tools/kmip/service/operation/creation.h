/* The steps by which a request becomes a new object. Create, CreateKeyPair, Register, Import and
 * ReKey share them, in this order:
 *
 *   1. creation_begin
 *   2. creation_take_template, or creation_take_attribute for each attribute
 *   3. creation_take_object for a value in the request, or creation_plan_generation
 *   4. creation_store
 *
 * Only the last step calls the slot. Each step returns REASON_NONE, or sets the Result Message. */
#pragma once
#include "tools/kmip/service/object/object.h"

/* A new object that is not stored yet. It owns no memory. */
struct kmip_draft {
	struct kmip_object *object;
	const struct managed_type *type;

	/* The plan points into the request, or into object->value. */
	struct object_plan plan;

	/* True if another server has accepted the object. A value that this server cannot use is
	 * then stored all the same, so that Get returns it. */
	bool is_imported;

	/* True after creation_plan_generation. */
	bool is_generated;
};

/* Makes the empty `object` a pre-active object of the Object Type `type`, with the current time as
 * its Initial Date, and initialises `out` for it. Refuses a type that the service lacks. */
enum reason creation_begin(struct batch_item *call, int64_t type, struct kmip_object *object,
                           struct kmip_draft *out);

/* Adds `attribute` to `list` if a client may give it to a new object. A repetition of the first
 * instance is skipped, because a request may have it in its template and in its Key Block. */
enum reason creation_take_attribute(struct batch_item *call, struct attribute attribute,
                                    struct buf *list);

/* Takes each Attribute in the structure `template`, which may be absent. Refuses the name of a
 * stored template. */
enum reason creation_take_template(struct batch_item *call, struct ttlv template, struct buf *list);

/* Takes the managed object of the draft's type from the children of `parent`, and completes the
 * attributes and the plan. */
enum reason creation_take_object(struct batch_item *call, struct ttlv parent,
                                 struct kmip_draft *draft);

/* Completes the attributes of a key that the token generates, and sets plan.is_closed. The rest of
 * the plan is complete only for a Symmetric Key. */
enum reason creation_plan_generation(struct batch_item *call, struct kmip_draft *draft);

/* Creates the object, and sets its identifier and the ID Placeholder. If the name belongs to an
 * object with the same value, the request is a repetition and gets that object's identifier. */
enum reason creation_store(struct batch_item *call, struct kmip_draft *draft);

/* Sets *is_same to whether the stored object `found` has the type, the algorithm and the value of
 * `draft`, which has passed creation_take_object. The caller has read `found` without its value,
 * and must not save it afterwards. */
enum reason creation_compare_value(struct batch_item *call, const struct kmip_draft *draft,
                                   struct kmip_object *found, bool *is_same);
