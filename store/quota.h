/* Limits that an administrator gives a slot. They are part of the slot's row, and are enforced as
 * events are applied, so they are exact however many nodes propose at once. */
#pragma once
#include "common/messages/craton.pb-c.h"
#include <stdbool.h>
#include <stdint.h>

struct slot_limits {
	uint64_t objects_max, bytes_max; /* the quota; 0: none */
	bool requires_login; /* for every request that creates, changes or destroys an object */
};

/* Token objects, and their packed size as C_GetObjectSize reports it. */
struct slot_usage {
	uint64_t objects, bytes;
};

struct slot_record;

bool quota_is_set(const struct slot_limits *limits);
/* A slot that is above one limit still takes a change that adds nothing to it. */
bool quota_admits(const struct slot_record *slot, struct slot_usage added);
struct slot_usage quota_measure(Craton__Object *const *objects, size_t count);
/* Each number stops at 0. */
struct slot_usage quota_subtract(struct slot_usage from, struct slot_usage usage);
