/* Request ids that several commands share on purpose. Concurrent runs of `craton slot create
 * --if-missing` derive the same id from the label, so that the cluster creates one slot. Each run
 * then checks whether that slot has its PINs. */
#pragma once
#include "common/base/id.h"
#include "common/messages/craton.pb-c.h"

/* The number of ids that are derived from one label. */
#define SHARED_IDS_MAX 16

/* Returns the id with this `number`, which is below SHARED_IDS_MAX, for a new slot's `label`. */
struct id shared_id_derive(const char *label, uint8_t number);

/* Returns true if `request` creates a slot under an id that is derived from the slot's label. */
bool shared_id_is_used(const Craton__Request *request);
