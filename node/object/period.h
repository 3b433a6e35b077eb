/* The period of a master key (common/cryptoki/key/key_period.h) in the requests about objects. */
#pragma once
#include "common/cryptoki/key/key_period.h"
#include "node/object/object.h"

/* Returns CKR_ACTION_PROHIBITED if `version` is an unused version of a master key that is never to
 * be rotated. The check stops a rotation by a program of any release. */
CK_RV period_check_new_version(struct context *context, const Craton__Object *version);

/* If `changes` put the stored version `before` into use, this sets the period in `after` to that of
 * the version which it replaces. So a period survives a rotation by a program of any release.
 * The function also calls period_check_new_version. */
CK_RV period_inherit(struct context *context, const Craton__Object *before,
                     const struct attribute_list *changes, struct attribute_list *after);

/* Appends the value of CKA_CRATON_SCHEDULE to `out`, or returns CKR_ATTRIBUTE_TYPE_INVALID. */
CK_RV period_read_schedule(struct context *context, const Craton__Object *object, struct buf *out);
