/*
 * Turns the options of `craton audit` into a selection of audit records. The names of slots and
 * keys are also looked up in the audit trail, so a slot or key that was removed or renamed can
 * still be selected.
 */
#pragma once
#include "common/audit/filter.h"
#include "tools/cli/audit/reader.h"
#include "common/pki/key_name.h"

#define SELECTION_SLOTS_MAX 256
#define SELECTION_OBJECTS_MAX (AUDIT_FILTER_KEYS_MAX - KEY_FILTERS_MAX)

struct audit_selection {
	const struct options *options;

	/*
	 * The conditions that the nodes apply. Its lists point into this struct, so do not copy the
	 * struct.
	 */
	Craton__AuditFilter filter;

	/* The parsed value of --key. */
	struct key_name key;

	/* True once a change in the trail has shown an object with that name. */
	bool has_found_key;

	/* The storage for the lists of labels, CKA_IDs and object ids in `filter`. */
	ProtobufCBinaryData label, key_id, objects[SELECTION_OBJECTS_MAX + 1];

	/* The bytes to which the entries of `objects` point. */
	struct id object_ids[SELECTION_OBJECTS_MAX + 1];

	/*
	 * The objects to leave out, because they have the name in the --key URI but another class
	 * than its `type`.
	 */
	struct id other_class[SELECTION_OBJECTS_MAX];

	size_t other_class_count;

	/* The CKA_ID that records must have too, if the --key URI gives both an id and a label. */
	uint8_t required_id[AUDIT_KEY_ID_SIZE_MAX];

	size_t required_id_size;
	uint32_t slots[SELECTION_SLOTS_MAX];

	/* The number of selected slot ids in `slots`. 0 selects all slots. */
	size_t slot_count;
};

/*
 * Parses `text`, the value of --since or --until, into milliseconds since 1970. `option` is the
 * option's name for the complaint. Leaves `*out` unchanged if `text` is NULL. Returns ERR_CONFIG if
 * the time is invalid.
 */
enum err selection_parse_time(const char *option, const char *text, int64_t *out,
                              struct complaint *complaint);

/*
 * Initialises `selection` from `options`, which must outlive it. Returns ERR_CONFIG if an option is
 * invalid.
 */
enum err selection_parse(struct audit_selection *selection, const struct options *options,
                         struct complaint *complaint);

/*
 * Looks up the named slot and key within the reader's current pass. Then it restarts both chains of
 * `reader` with the resulting filters. Returns ERR_NOT_FOUND if neither the cluster nor the audit
 * trail knows the slot.
 */
enum err selection_resolve(struct audit_selection *selection, struct audit_reader *reader,
                           struct complaint *complaint);

/*
 * Returns true if `record`, which has passed the node's filter, also meets the conditions that such
 * a filter cannot express.
 */
bool selection_accepts(const struct audit_selection *selection, const Craton__AuditRecord *record);
