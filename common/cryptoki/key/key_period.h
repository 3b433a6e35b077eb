/* The period of a master key, after which it is due for rotation (docs/keys.md). Nothing expires: a
 * key that is due works as before.
 *
 * Only the nodes judge whether a key is due, so a client's clock does not matter. Clients and the
 * inventory get the result as an attribute. All functions here are pure. */
#pragma once
#include "common/cryptoki/attribute/attributes.h"

/* The period in seconds, as KEY_PERIOD_SIZE bytes, big endian. 0 means that it has been cleared.
 * Only a master key can have it. A copy gets it only from its template.
 *
 * When a new version is put into use, the node gives it the period of the version that it replaces,
 * unless the same call sets the attribute. */
#define CKA_CRATON_ROTATE_AFTER (CKA_VENDOR_DEFINED | 0x03720030UL)

/* A computed attribute with an encoded struct key_schedule. Of a key with a period, only the
 * version that wraps has it. */
#define CKA_CRATON_SCHEDULE (CKA_VENDOR_DEFINED | 0x03720031UL)

/* A CK_BBOOL for searches. With the value true, an index leads to the keys for which
 * key_period_is_running holds. Every due key has such a version, but it may be an older one. */
#define CKA_CRATON_HAS_PERIOD (CKA_VENDOR_DEFINED | 0x03720032UL)

#define KEY_PERIOD_SIZE 8
#define KEY_SCHEDULE_SIZE 24

/* The longest period, which is 36,500 days. */
#define KEY_PERIOD_S_MAX (UINT64_C(36500) * 86400)

/* A value of CKA_CRATON_ROTATE_AFTER that marks the key as never to be rotated. Such a key has no
 * period. While it has its plain label, the nodes refuse a further version with that label. */
#define KEY_PERIOD_REFUSED UINT64_MAX

struct key_schedule {
	uint64_t period_s;

	/* The wall clock time at which the period ends, or 0 if the version's age is unknown. */
	int64_t due_ms;

	bool is_due;
};

/* Returns true for a private AES token object that has a label and is no KMIP object. */
bool key_is_master(const struct attribute_list *object);

void key_period_encode(uint64_t period_s, uint8_t out[KEY_PERIOD_SIZE]);

/* Returns true if `key` is an AES key with a valid CKA_CRATON_ROTATE_AFTER, even a cleared one. */
bool key_period_is_stored(const struct attribute_list *key);

/* Returns the period that `key` stores, in seconds, or 0 if it has none. */
uint64_t key_period_get(const struct attribute_list *key);

/* Returns true if `key` stores KEY_PERIOD_REFUSED. */
bool key_refuses_rotation(const struct attribute_list *key);

/* Returns true for a master key that has a period and may encrypt. */
bool key_period_is_running(const struct attribute_list *key);

/* Judges a version with a period. `created_ms` is the cluster's record of its creation, or 0. Its
 * age is unknown without that record, or if the record is more than a day after `now_ms`. Such a
 * version is due, so that a clock that was once wrong cannot postpone a rotation for years. */
struct key_schedule key_schedule_judge(uint64_t period_s, int64_t created_ms, int64_t now_ms);

/* Writes the three fields in their order, each as 8 bytes, big endian. */
void key_schedule_encode(const struct key_schedule *schedule, uint8_t out[KEY_SCHEDULE_SIZE]);

/* Decodes the CKA_CRATON_SCHEDULE of `key`. All fields are 0 if it has no valid one. */
struct key_schedule key_schedule_get(const struct attribute_list *key);
