/* The part of store/apply/quota.c that the creation of a slot shares. */
#pragma once
#include "store/event.h"

/* Adds the limits that `change` sets to the detail of an audit record. */
void audit_describe_limits(struct event_record *record, const Craton__SlotSet *change);
