/* Objects on their way in and out: from the directory or from the asker, into the token or into an
 * answer. */
#pragma once
#include "backend/key/check_value.h"
#include "backend/key/format/key_info.h"
#include "backend/key/wrap.h"
#include "node/request/change.h"

/* Takes the list (empty afterwards). NULL without memory, the list freed as well. */
Craton__Object *object_create(uint32_t slot, const struct id *id,
                              struct attribute_list *attributes);
void object_destroy(Craton__Object *object); /* accepts NULL */
/* Event.level of an event that stores the object. */
uint32_t object_get_level(const struct context *context, const Craton__Object *object);
/* A template off the wire: CKR_ATTRIBUTE_VALUE_INVALID, CKR_TEMPLATE_INCONSISTENT,
 * CKR_HOST_MEMORY. */
CK_RV object_template(struct attribute_list *out, Craton__Attribute *const *items, size_t count);

/* An object somebody asks about: of the directory, or carried (then proven to be one of ours). */
struct found_object {
	Craton__Object *object; /* the caller's */
	uint64_t version;       /* in the directory */
	bool is_carried;
};
/* CKR_OBJECT_HANDLE_INVALID: not one this asker can see. FAULT_UNKNOWN_OBJECT: neither known nor
 * carried. */
CK_RV object_find(struct context *context, const Craton__ObjectRef *ref, struct found_object *out);
/* The id alone, for an object that was destroyed between a request's success and its reply.
 * CKR_HOST_MEMORY. */
CK_RV object_bare_brief(const struct id *id, Craton__ObjectBrief **out);

/* The library keeps session objects, and shows one to each node that needs it. So the object must
 * come back as it left: keys have their seal, and here all other objects get a MAC of the
 * domain. */
#define SEALED_NO_KEY 0 /* Sealed.kind of an object without key material: the MAC alone */
CK_RV session_object_seal(struct node *node, Craton__Object *object);

/* The seal of `after`, an object of the same material as `before` but for what `secret` brings
 * anew: the seal covers the attributes, and a key that is no longer extractable is sealed more
 * closely. */
CK_RV object_seal_anew(struct context *context, const Craton__Object *before,
                       const struct attribute_list *secret, Craton__Object *after);

/* CKA_PUBLIC_KEY_INFO, if it is said anew, names the key it stands at: CKR_ATTRIBUTE_VALUE_INVALID;
 * CKR_ATTRIBUTE_TYPE_INVALID where that can't be told. */
CK_RV object_check_key_info(const struct attribute_list *before,
                            const struct attribute_list *changes, struct attribute_list *after);

/* A change that stores an object needs room in its slot's quota and on the voters' disks. This is
 * change_commit of an ObjectCreated or ObjectUpdated event, by which the slot gains `added`.
 * CKR_DEVICE_MEMORY if there is no room and no other attempt of the request has stored it. */
CK_RV growth_commit(struct context *context, const struct id *key, const Craton__Event *event,
                    struct slot_usage added, struct request_record *out);

/* CKA_CHECK_VALUE of a session key, computed when a request needs it (backend/key/check_value.h). A
 * token object always has the attribute, so searches in the directory find it. Every function here
 * takes an object whose seal has been checked. */

/* Whether the client and all members know deferred check values, and every member can compute what
 * this one can. */
bool deferred_check_is_allowed(const struct context *context, const Craton__Object *object);
/* Adds the value to `out`. The result is for context_check_opened. */
CK_RV deferred_check_read(struct context *context, const Craton__Object *object, struct buf *out);

/* If the request depends on a deferred check value, *out is a copy of the object that has it: for
 * the attribute rules only, since its MAC is wrong. Otherwise *out stays NULL. */
CK_RV deferred_check_prepare_change(struct context *context, const Craton__Object *object,
                                    const struct attribute_list *changes, Craton__Object **out);
CK_RV deferred_check_prepare_wrap(struct context *context, const Craton__Object *object,
                                  const struct attribute_list *wrapper, Craton__Object **out);
