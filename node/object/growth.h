/* Changes that store an object: they need room in their slot's quota and on the voters' disks. */
#pragma once
#include "node/request/change.h"

/* change_commit of an ObjectCreated or ObjectUpdated event, by which the slot gains `added`. CKR_DEVICE_MEMORY if there is no room and no other attempt
 * of the request has stored it. */
CK_RV growth_commit(struct context *context, const struct id *key, const Craton__Event *event, struct slot_usage added, struct request_record *out);
