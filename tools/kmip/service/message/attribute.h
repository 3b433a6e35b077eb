/* KMIP attributes (KMIP 1.4, sections 2.1.1 and 3): the service's rule for each attribute, and
 * functions for attribute lists. A list is a buffer of Attribute structures in KMIP's TTLV
 * encoding. It may also hold other fields, which these functions skip. An attribute may have
 * several instances, which differ in their Attribute Index. */
#pragma once
#include "tools/kmip/service/message/protocol.h"
#include "tools/kmip/service/message/ttlv.h"

/* The length of the longest value of a Name attribute, in bytes. */
#define NAME_SIZE_MAX 1024

/* The tag of a plain field in the attribute lists of both keys of a ReKey. In the new key, its
 * value is a hash of the request. */
#define REKEY_TAG 0x540010

/* The KMIP attributes that the service itself reads or sets. */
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
	ATTRIBUTE_LINK,
	ATTRIBUTE_DOMAIN_PARAMETERS,
	ATTRIBUTE_CERTIFICATE_TYPE,
	ATTRIBUTE_CERTIFICATE_LENGTH,
	ATTRIBUTE_CERTIFICATE_IDENTIFIER,
	ATTRIBUTE_CERTIFICATE_SUBJECT,
	ATTRIBUTE_CERTIFICATE_ISSUER,
	ATTRIBUTE_X509_IDENTIFIER,
	ATTRIBUTE_X509_SUBJECT,
	ATTRIBUTE_X509_ISSUER,
	ATTRIBUTE_SIGNATURE_ALGORITHM,

	/* Any other attribute. The service stores it without interpreting it. */
	ATTRIBUTE_OTHER,
};

/* The bits of kmip_attribute_rule.flags. */
enum attribute_flag {
	/* A client may give the attribute in a Create or Register request. */
	RULE_INITIAL = 1,

	/* A client may add the attribute to an existing object, and modify it. */
	RULE_CHANGES = 2,

	/* A client may delete the attribute. */
	RULE_DELETES = 4,

	/* An object may have several instances of the attribute. */
	RULE_MULTIPLE = 8,

	/* The service computes the attribute when it is read, and does not store it in the object's
	 * attribute list. */
	RULE_COMPUTED = 16,

	/* GetAttributes returns the attribute only if the request names it, because PyKMIP cannot
	 * parse a reply that contains it. */
	RULE_BY_NAME = 32,
};

/* The description of one KMIP attribute: its name, its type, and what a client may do with it. */
struct kmip_attribute_rule {
	const char *name;

	/* The type that the attribute's value must have, or TTLV_NONE if any type is allowed. */
	enum ttlv_type type;

	/* The minor number x of the first KMIP version 1.x that has the attribute. */
	int since_minor;

	/* A combination of the bits of enum attribute_flag. */
	unsigned flags;
};

/* A view of one Attribute structure. `item` is the whole structure, and the other members are its
 * fields. If the attribute is absent, item.type is TTLV_NONE. */
struct attribute {
	struct ttlv item, name, value;
	int64_t index;
};

/* Returns the rule for the attribute called `name`. The custom attributes share one rule for
 * "x-" and one for "y-". Returns NULL if `name` is neither custom nor a standard name that the
 * service knows. */
const struct kmip_attribute_rule *attribute_find_rule(struct ttlv name);

/* Returns the kind of attribute that `rule` describes. Returns ATTRIBUTE_OTHER if the service does
 * not interpret the attribute, or if `rule` is NULL. */
enum attribute_kind attribute_get_kind(const struct kmip_attribute_rule *rule);

/* Returns the rule of the standard attribute at `position`, or NULL past the last one. An
 * attribute_kind other than ATTRIBUTE_OTHER is the position of its rule. */
const struct kmip_attribute_rule *attribute_get_rule(size_t position);

/* Returns true if `attribute` is an instance of `kind`, which must not be ATTRIBUTE_OTHER. */
bool attribute_has_kind(struct attribute attribute, enum attribute_kind kind);

/* Returns true if `name` begins with "x-" or "y-". These prefixes mark an attribute that a client
 * or a server has defined. */
bool attribute_is_custom(struct ttlv name);

/* Returns the next Attribute structure after `previous` among the children of `parent`, or the
 * first if `previous` is NULL. After the last attribute, the result has item.type TTLV_NONE. */
struct attribute attribute_find_next(struct ttlv parent, const struct attribute *previous);

/* Loops over the Attribute structures among the children of `parent`. It declares the loop variable
 * `each`. */
#define ATTRIBUTE_FOR_EACH(each, parent) \
	for (struct attribute each = attribute_find_next(parent, NULL); (each).item.type; \
	     (each) = attribute_find_next(parent, &(each)))

/* A value for an Attribute Index that stands for no particular instance. */
#define ATTRIBUTE_ANY_INDEX INT64_MIN

/* Returns the instance of the attribute `name` in `list` that has the given `index`. With
 * ATTRIBUTE_ANY_INDEX, returns the instance with the lowest index. If there is no such instance,
 * the result has item.type TTLV_NONE. */
struct attribute attribute_find(const struct buf *list, struct ttlv name, int64_t index);

/* Returns the value of the attribute `kind` in `list`, from the instance with the lowest index. The
 * result has the type TTLV_NONE if the list lacks the attribute. */
struct ttlv attribute_get_value(const struct buf *list, enum attribute_kind kind);

/* Returns the value of the attribute `kind` in `list` as a number. Returns `fallback` if the
 * attribute is absent or is not numeric. */
int64_t attribute_get_number(const struct buf *list, enum attribute_kind kind, int64_t fallback);

/* Appends an Attribute structure with this name, index and value to `out`. `value` must not point
 * into `out`, because the buffer may move. */
void attribute_add(struct buf *out, struct ttlv name, int64_t index, struct ttlv value);

/* Sets the attribute `kind` in `list` to the bytes `value`, with the type that the attribute's rule
 * gives. If the list has the attribute already, the instance with the lowest index is replaced. */
void attribute_set_value(struct buf *list, enum attribute_kind kind, struct bytes value);

/* Works like attribute_set_value, for an attribute whose value is a number, a boolean or a date. */
void attribute_set_number(struct buf *list, enum attribute_kind kind, int64_t number);

/* The offsets of the two structures that attribute_begin has opened. */
struct attribute_frame {
	size_t attribute, value;
};

/* Works like attribute_set_value, for a structure. The caller appends its fields to `list`, and
 * calls attribute_end before it reads the list again. */
struct attribute_frame attribute_begin(struct buf *list, enum attribute_kind kind);
void attribute_end(struct buf *list, struct attribute_frame frame);

/* Removes all instances of the attribute `kind` from `list`. */
void attribute_remove_all(struct buf *list, enum attribute_kind kind);

/* Returns the index that follows those of all instances of the attribute `name` in `list`. */
int64_t attribute_find_free_index(const struct buf *list, struct ttlv name);

/* Adds a Link to the object whose identifier is `target`. */
void attribute_add_link(struct buf *list, enum link_type type, struct bytes target);

/* Returns the first Link of `type` in `list`. If there is none, item.type is TTLV_NONE. */
struct attribute attribute_find_link(const struct buf *list, enum link_type type);

/* Sets the attribute Usage Limits in `list`. Its fields are the `total` use allowed, the `count`
 * that remains, and their `unit` (enum limit_unit). */
void attribute_set_limits(struct buf *list, int64_t total, int64_t count, int64_t unit);

/* Returns the text in `value`, the value of a Name attribute, which must be unique in the slot.
 * Returns an empty text for "Symmetric Key", "Public Key" and the like. PyKMIP gives these
 * names to all unnamed objects, so they can be exempt from uniqueness. */
struct bytes attribute_get_unique_name(struct ttlv value);

/* Returns true if `attribute` is a Name that must be unique for the Object Type in `list`. */
bool attribute_is_unique_name(struct ttlv list, struct attribute attribute);

/* Returns the text of the Name attribute in `list` that must be unique in the slot (see
 * attribute_is_unique_name). An object has at most one such name. Returns an empty text if it has
 * none. */
struct bytes attribute_find_unique_name(struct ttlv list);
