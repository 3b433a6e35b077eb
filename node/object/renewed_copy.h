/* A certificate that was copied with a resident key keeps its owner's locks. Some modules report
 * these for every object, so the lock must not stand in the way of a renewal. */
#pragma once
#include "node/request/context.h"

/* Decides about destroying `object`, which has CKA_DESTROYABLE false. Returns CKR_OK if the slot's
 * user asks, the object is the copied certificate of a resident key, and the slot has another
 * certificate for that key under the same id. Otherwise returns CKR_ACTION_PROHIBITED. */
CK_RV renewed_copy_check_destruction(struct context *context, const Craton__Object *object);
