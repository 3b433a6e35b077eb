/* CKA_CHECK_VALUE of a session key, computed when a request needs it (backend/key/check_value.h). A token object always has the attribute, so searches in the
 * directory find it. Every function here takes an object whose seal has been checked. */
#pragma once
#include "backend/key/check_value.h"
#include "node/object/object.h"

/* Whether the client and all members know deferred check values, and every member can compute what this one can. */
bool deferred_check_is_allowed(const struct context *context, const Craton__Object *object);
/* Adds the value to `out`. The result is for context_check_opened. */
CK_RV deferred_check_read(struct context *context, const Craton__Object *object, struct buf *out);

/* If the request depends on a deferred check value, *out is a copy of the object that has it: for the attribute rules only, since its MAC is wrong. Otherwise *out
 * stays NULL. */
CK_RV deferred_check_prepare_change(struct context *context, const Craton__Object *object, const struct attribute_list *changes, Craton__Object **out);
CK_RV deferred_check_prepare_wrap(struct context *context, const Craton__Object *object, const struct attribute_list *wrapper, Craton__Object **out);
