/* KMIP attributes (KMIP 1.4, 2.1.1 and 3): the rules for each, and lists of them. A list is a
 * buffer of Attribute structures. It may hold other fields, which these functions skip. */
#pragma once
#include "tools/kmip/service/protocol.h"
#include "tools/kmip/service/ttlv.h"

#define NAME_SIZE_MAX 1024 /* bytes */

enum attribute_kind {
	ATTRIBUTE_UNIQUE_IDENTIFIER,
	ATTRIBUTE_OBJECT_TYPE,
	ATTRIBUTE_ALGORITHM,
	ATTRIBUTE_LENGTH,
	ATTRIBUTE_ACTIVATION_DATE,
	ATTRIBUTE_ALWAYS_SENSITIVE,
	ATTRIBUTE_COMPROMISE_DATE,
	ATTRIBUTE_COMPROMISE_OCCURRENCE_DATE,
	ATTRIBUTE_PARAMETERS,
	ATTRIBUTE_USAGE_MASK,
	ATTRIBUTE_DEACTIVATION_DATE,
	ATTRIBUTE_DIGEST,
	ATTRIBUTE_EXTRACTABLE,
	ATTRIBUTE_FRESH,
	ATTRIBUTE_INITIAL_DATE,
	ATTRIBUTE_LAST_CHANGE_DATE,
	ATTRIBUTE_LEASE_TIME,
	ATTRIBUTE_NAME,
	ATTRIBUTE_NEVER_EXTRACTABLE,
	ATTRIBUTE_ORIGINAL_CREATION_DATE,
	ATTRIBUTE_PROCESS_START_DATE,
	ATTRIBUTE_PROTECT_STOP_DATE,
	ATTRIBUTE_RANDOM_NUMBER_GENERATOR,
	ATTRIBUTE_REVOCATION_REASON,
	ATTRIBUTE_SENSITIVE,
	ATTRIBUTE_STATE,
	ATTRIBUTE_USAGE_LIMITS,
	ATTRIBUTE_OTHER, /* the service only keeps it */
};

enum attribute_flag {
	RULE_INITIAL = 1, /* Create and Register may have it */
	RULE_CHANGES = 2, /* a client may add and modify it */
	RULE_DELETES = 4,
	RULE_MULTIPLE = 8,  /* an object may have several instances */
	RULE_COMPUTED = 16, /* it is not stored in the record */
	/* GetAttributes returns it only by name, because PyKMIP cannot read a reply that has it */
	RULE_BY_NAME = 32,
};

struct kmip_attribute_rule {
	const char *name;
	enum ttlv_type type; /* TTLV_NONE: any */
	int since_minor;     /* the first version 1.x that has it */
	unsigned flags;
};

/* The fields of an Attribute structure. `item.type` is TTLV_NONE for an absent one. */
struct attribute {
	struct ttlv item, name, value;
	int64_t index;
};

/* NULL for a name that is neither the standard's nor a client's own, which begins with "x-". */
const struct kmip_attribute_rule *attribute_find_rule(struct ttlv name);
enum attribute_kind attribute_get_kind(const struct kmip_attribute_rule *rule);
bool attribute_is_custom(struct ttlv name);

/* The attribute among the children of `parent` after `previous`, or the first if that is NULL. */
struct attribute attribute_find_next(struct ttlv parent, const struct attribute *previous);
#define ATTRIBUTE_FOR_EACH(each, parent) \
	for (struct attribute each = attribute_find_next(parent, NULL); (each).item.type; \
	     (each) = attribute_find_next(parent, &(each)))
#define ATTRIBUTE_ANY_INDEX INT64_MIN
/* With ATTRIBUTE_ANY_INDEX it finds the first instance, which is that with the lowest index. */
struct attribute attribute_find(const struct buf *list, struct ttlv name, int64_t index);
/* The value of the first instance. */
struct ttlv attribute_get_value(const struct buf *list, enum attribute_kind kind);
int64_t attribute_get_number(const struct buf *list, enum attribute_kind kind, int64_t fallback);

/* Appends an Attribute structure. `value` must not point into `out`. */
void attribute_add(struct buf *out, struct ttlv name, int64_t index, struct ttlv value);
/* These replace the first instance, and give it the type of its rule. */
void attribute_set_value(struct buf *list, enum attribute_kind kind, struct bytes value);
void attribute_set_number(struct buf *list, enum attribute_kind kind, int64_t number);
/* Sets Usage Limits. */
void attribute_set_limits(struct buf *list, int64_t total, int64_t count, int64_t unit);

/* The text of a Name that must be unique; empty for the names that PyKMIP gives to unnamed
 * objects. */
struct bytes attribute_get_unique_name(struct ttlv value);
/* The same for the one such Name of a list. */
struct bytes attribute_find_unique_name(struct ttlv list);
