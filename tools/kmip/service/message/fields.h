/* Checks which fields a request has, before any operation reads it.
 *
 * An operation looks up the fields that it knows, and would not notice another one. But a skipped
 * field, such as a filter in an unusual place, can turn a request into a different one. So every
 * structure has a list of its permitted fields, and any other field is refused. A field is listed
 * only if the service obeys it, refuses it by itself, or can ignore it without harm. A vendor's
 * field is skipped, except in Locate. */
#pragma once
#include "common/base/err.h"
#include "tools/kmip/service/message/ttlv.h"

/* Returns true if the Request Message `message` has only a header and batch items, and the header
 * has only permitted fields of the right types. Otherwise writes the Result Message to `refusal`.
 * The batch items are not examined. */
bool fields_check_message(struct ttlv message, struct complaint *refusal);

/* Returns true if the Batch Item `item` has, at every depth, only fields that are permitted for
 * its operation and have the right types. A field that may occur once can be repeated with the
 * same value. Otherwise writes the Result Message to `refusal`. It takes linear time. */
bool fields_check_item(struct ttlv item, struct complaint *refusal);
