/* The records that the options of `craton audit` select. Slots and keys are looked up in the trail
 * too, so they may be gone or renamed. */
#pragma once
#include "common/audit/filter.h"
#include "tools/cli/audit/reader.h"
#include "common/pki/key_name.h"

#define SELECTION_SLOTS_MAX 256
#define SELECTION_OBJECTS_MAX (AUDIT_FILTER_KEYS_MAX - KEY_FILTERS_MAX)

struct audit_selection {
	const struct options *options;
	Craton__AuditFilter filter; /* points into this struct */
	struct key_name key;
	ProtobufCBinaryData label, key_id, objects[SELECTION_OBJECTS_MAX + 1];
	struct id object_ids[SELECTION_OBJECTS_MAX + 1];
	/* objects that have the name of a URI, but not its type */
	struct id other_class[SELECTION_OBJECTS_MAX];
	size_t other_class_count;
	uint8_t required_id[AUDIT_KEY_ID_SIZE_MAX]; /* the id in a URI that also has a label */
	size_t required_id_size;
	uint32_t slots[SELECTION_SLOTS_MAX];
	size_t slot_count; /* 0: all */
};

/* The value of --since or --until. With `text` NULL it leaves *out. ERR_CONFIG. */
enum err selection_parse_time(const char *option, const char *text, int64_t *out,
                              struct complaint *complaint);
/* Checks the options, and keeps them. ERR_CONFIG. */
enum err selection_parse(struct audit_selection *selection, const struct options *options,
                         struct complaint *complaint);
/* Looks up the names in the reader's pass, then restarts the reader with its filters.
 * ERR_NOT_FOUND: there never was such a slot. */
enum err selection_resolve(struct audit_selection *selection, struct audit_reader *reader,
                           struct complaint *complaint);
/* The conditions that a node's filter cannot express. */
bool selection_accepts(const struct audit_selection *selection, const Craton__AuditRecord *record);
