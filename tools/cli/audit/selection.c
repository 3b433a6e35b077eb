#include "tools/cli/audit/selection.h"
#include "tools/cli/slot/slot_uri.h"
#include "common/audit/claim.h"
#include "tools/cli/audit/times.h"
#include "tools/cli/slot/slots.h"
#include <stdlib.h>
#include <string.h>

static const Craton__AuditChain changes = CRATON__AUDIT_CHAIN__AUDIT_CHANGES;

/* ---- options */

enum err selection_parse_time(const char *option, const char *text, int64_t *out,
                              struct complaint *complaint)
{
	if (!text)
		return ERR_OK;
	enum err err = time_parse_option(text, clock_wall_ms(), out);
	if (err != ERR_OK)
		return complain(
			complaint, ERR_CONFIG, "--%s %.80s: %s (2026-03-02T09:14:07+01:00)", option,
			text,
			err == ERR_NOT_FOUND
				? "this host's time zone does not give its offset from UTC; set TZ "
				  "to its zone, or write the offset"
				: "write an age (30m, 12h, 7d, 2w), a date (2026-03-02) or a time");
	if (*out < 1) /* a filter takes 0 for no limit */
		*out = 1;
	return ERR_OK;
}

static void add_object(struct audit_selection *selection, const uint8_t id[ID_SIZE])
{
	size_t i = selection->filter.n_objects++;
	memcpy(selection->object_ids[i].bytes, id, ID_SIZE);
	selection->objects[i] = (ProtobufCBinaryData){ ID_SIZE, selection->object_ids[i].bytes };
}

static void add_names(struct audit_selection *selection, struct key_filter *names)
{
	if (!id_is_zero(&names->object)) {
		add_object(selection, names->object.bytes);
	} else if (names->label.size) {
		selection->label = (ProtobufCBinaryData){ names->label.size,
			                                  (uint8_t *)names->label.data };
		selection->filter.n_labels = 1;
		selection->required_id_size = audit_bound_key_id(selection->required_id,
		                                                 names->id.data, names->id.size);
	} else {
		selection->key_id = (ProtobufCBinaryData){ names->id.size,
			                                   (uint8_t *)names->id.data };
		selection->filter.n_key_ids = 1;
	}
}

static enum err parse_key(struct audit_selection *selection, const char *text,
                          struct complaint *complaint)
{
	enum err err = key_name_parse(text, &selection->key, complaint);
	if (err == ERR_OK)
		err = slot_uri_check(&selection->key.uri, selection->options,
		                     URI_BIT(URI_PIN_SOURCE), complaint);

	selection->filter.objects = selection->objects;
	selection->filter.labels = &selection->label;
	selection->filter.key_ids = &selection->key_id;
	for (size_t i = 0; err == ERR_OK && i < selection->key.filter_count; i++)
		add_names(selection, &selection->key.filters[i]);
	return err;
}

enum err selection_parse(struct audit_selection *selection, const struct options *options,
                         struct complaint *complaint)
{
	Craton__AuditFilter *filter = &selection->filter;
	*selection = (struct audit_selection){ .options = options,
		                               .filter = CRATON__AUDIT_FILTER__INIT };
	if ((options->client && !*options->client) || (options->slot && !*options->slot))
		return complain(complaint, ERR_CONFIG,
		                "--client and --slot need a name; leave the option out to see all");
	if (options->kmip_client && !*options->kmip_client)
		return complain(complaint, ERR_CONFIG,
		                "--kmip-client needs a name; leave the option out to see all");
	if (options->action && !*options->action)
		return complain(complaint, ERR_CONFIG,
		                "--action needs a name; leave the option out to see all");
	if (options->until && options->follow)
		return complain(complaint, ERR_CONFIG, "--follow has no end; leave out --until");
	if (options->action)
		filter->action = (char *)(uintptr_t)options->action;
	if (options->client)
		filter->client = (char *)(uintptr_t)options->client;
	enum err err = selection_parse_time("since", options->since, &filter->since_ms, complaint);
	if (err == ERR_OK)
		err = selection_parse_time("until", options->until, &filter->until_ms, complaint);
	if (err == ERR_OK && options->until && filter->since_ms >= filter->until_ms)
		return complain(
			complaint, ERR_CONFIG,
			"--until must be later than --since; a date means the start of that day");
	return err == ERR_OK && options->key ? parse_key(selection, options->key, complaint) : err;
}

/* ---- slots */

static bool has_slot(const struct audit_selection *selection, uint32_t slot)
{
	for (size_t i = 0; i < selection->slot_count; i++)
		if (selection->slots[i] == slot)
			return true;
	return false;
}

static bool is_number(const char *text)
{
	return !text[strspn(text, "0123456789")];
}

/* The trail has no serial numbers, so `serial` is NULL for a slot from there. */
static bool is_slot_named(const struct audit_selection *selection, uint32_t slot, const char *label,
                          const char *serial)
{
	const char *name = selection->options->slot;
	if (name && (is_number(name) ? strtoull(name, NULL, 10) != slot : strcmp(name, label) != 0))
		return false;
	return key_name_fits_slot(&selection->key, slot, label,
	                          serial ? serial : selection->key.uri.values[URI_SERIAL].data);
}

static enum err add_slot_if_named(struct audit_selection *selection, uint32_t slot,
                                  const char *label, const char *serial,
                                  struct complaint *complaint)
{
	if (!slot || has_slot(selection, slot) || !is_slot_named(selection, slot, label, serial))
		return ERR_OK;
	if (selection->slot_count == SELECTION_SLOTS_MAX)
		return complain(complaint, ERR_TOO_BIG,
		                "more than %d slots have had this label; give --slot an id",
		                SELECTION_SLOTS_MAX);
	selection->slots[selection->slot_count++] = slot;
	return ERR_OK;
}

/* Without a majority the members may refuse the list; the trail still names the slots. */
static enum err find_present_slots(struct audit_selection *selection, struct admin *admin,
                                   struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = slots_fetch(admin, &reply, complaint);
	for (size_t i = 0; err == ERR_OK && i < reply->slot_list->n_list; i++) {
		const Craton__SlotInfo *slot = reply->slot_list->list[i];
		err = add_slot_if_named(selection, slot->slot, slot->label, slot->serial,
		                        complaint);
	}
	reply_free(reply);
	return err == ERR_BUSY ? ERR_OK : err;
}

static enum err find_past_slots(struct audit_selection *selection, struct audit_reader *reader,
                                struct complaint *complaint)
{
	const char *name = selection->options->slot && !is_number(selection->options->slot)
	                           ? selection->options->slot
	                           : selection->key.uri.values[URI_TOKEN].data;
	ProtobufCBinaryData label = { strlen(name), (uint8_t *)(uintptr_t)name };
	Craton__AuditFilter filter = CRATON__AUDIT_FILTER__INIT;
	const Craton__AuditRecord *record;
	enum err err = ERR_OK;
	if (!*name)
		return ERR_OK;
	filter.action = "slot";
	filter.labels = &label;
	filter.n_labels = 1;
	audit_reader_restart(reader, changes, &filter);
	while (err == ERR_OK &&
	       (err = audit_reader_peek(reader, changes, &record, complaint)) == ERR_OK && record) {
		err = add_slot_if_named(selection, record->slot, name, NULL, complaint);
		craton__audit_record__free_unpacked(audit_reader_take(reader, changes), NULL);
	}
	audit_reader_restart(reader, changes, &selection->filter);
	return err;
}

/* An id needs no look-up: it never comes to mean another slot. */
static enum err find_slots(struct audit_selection *selection, struct audit_reader *reader,
                           struct complaint *complaint)
{
	const char *name = selection->options->slot;
	uint64_t id = name && is_number(name)                         ? strtoull(name, NULL, 10)
	              : selection->key.uri.values[URI_SLOT_ID].is_set ? selection->key.uri.slot_id
	                                                              : 0;
	bool needs_label = (name && !is_number(name)) ||
	                   selection->key.uri.values[URI_TOKEN].is_set;
	enum err err = needs_label || selection->key.uri.values[URI_SERIAL].is_set
	                       ? find_present_slots(selection, reader->admin, complaint)
	                       : ERR_OK;
	size_t present_count = selection->slot_count;
	if (err == ERR_OK && needs_label)
		err = find_past_slots(selection, reader, complaint);
	else if (err == ERR_OK && id <= UINT32_MAX)
		err = add_slot_if_named(selection, (uint32_t)id, "", NULL, complaint);
	if (err == ERR_OK && !selection->slot_count)
		return complain(complaint, ERR_NOT_FOUND,
		                "neither the cluster nor its audit trail has the slot %.80s",
		                name ? name : "of this URI");
	if (selection->slot_count > present_count && selection->key.uri.values[URI_SERIAL].is_set)
		fprintf(stderr, "craton: warning: the audit trail has no serial numbers, so the "
		                "URI's serial is ignored\n");

	selection->filter.slot = selection->slot_count == 1 ? selection->slots[0] : 0;
	return err;
}

/* ---- keys */

/* The generated pairs of which only one half has the name. */
struct lone_halves {
	size_t count;
	uint64_t indexes[SELECTION_OBJECTS_MAX]; /* one log entry creates both halves */
	ProtobufCBinaryData key_ids[SELECTION_OBJECTS_MAX];
	uint8_t bytes[SELECTION_OBJECTS_MAX][AUDIT_KEY_ID_SIZE_MAX];
};

static bool is_among(const struct id *ids, size_t count, const Craton__AuditRecord *record)
{
	for (size_t i = 0; record->object.len == ID_SIZE && i < count; i++)
		if (memcmp(ids[i].bytes, record->object.data, ID_SIZE) == 0)
			return true;
	return false;
}

static bool has_object(const struct audit_selection *selection, const Craton__AuditRecord *record)
{
	return is_among(selection->object_ids, selection->filter.n_objects, record);
}

static bool creates_class(const Craton__AuditRecord *record, CK_OBJECT_CLASS class)
{
	const char *word = audit_describe_class(class);
	return strncmp(record->detail, word, strlen(word)) == 0;
}

/* Only the record of its creation has an object's class. Without that record the object is not left
 * out. */
static bool creates_other_class(const struct audit_selection *selection,
                                const Craton__AuditRecord *record)
{
	bool has_type = selection->options->key && selection->key.class != KEY_CLASS_ANY;
	return has_type && strncmp(record->detail, "class=", strlen("class=")) == 0 &&
	       !creates_class(record, selection->key.class);
}

bool selection_accepts(const struct audit_selection *selection, const Craton__AuditRecord *record)
{
	size_t size = selection->required_id_size;
	if (selection->slot_count && !has_slot(selection, record->slot))
		return false;

	/* Slots, members and settings have labels too. */
	if (selection->options->key && record->chain == changes && !record->object.len)
		return false;

	if (creates_other_class(selection, record) ||
	    is_among(selection->other_class, selection->other_class_count, record))
		return false;
	return !size || has_object(selection, record) ||
	       (record->key_id.len == size &&
	        memcmp(record->key_id.data, selection->required_id, size) == 0);
}

static void note_half(struct lone_halves *halves, const Craton__AuditRecord *record)
{
	size_t i = halves->count;
	if (strcmp(record->action, "object.generate") != 0 || !record->key_id.len ||
	    creates_class(record, CKO_SECRET_KEY))
		return;
	if (i && halves->indexes[i - 1] == record->index) {
		halves->count--;
	} else if (i < SELECTION_OBJECTS_MAX) {
		halves->indexes[i] = record->index;
		halves->key_ids[i] = (ProtobufCBinaryData){
			record->key_id.len,
			memcpy(halves->bytes[i], record->key_id.data, record->key_id.len)
		};
		halves->count++;
	}
}

static void note_named_object(struct audit_selection *selection, struct lone_halves *halves,
                              const Craton__AuditRecord *record)
{
	if (creates_other_class(selection, record) &&
	    selection->other_class_count < SELECTION_OBJECTS_MAX)
		memcpy(selection->other_class[selection->other_class_count++].bytes,
		       record->object.data, ID_SIZE);
	if (!selection_accepts(selection, record))
		return;

	selection->has_found_key = true;
	if (selection->key.class == KEY_CLASS_ANY)
		note_half(halves, record);
	if (!has_object(selection, record))
		add_object(selection, record->object.data);
}

static void note_kmip_object(struct audit_selection *selection, struct lone_halves *halves,
                             const Craton__AuditRecord *record)
{
	if (audit_record_has_kmip_id(record, selection->options->key))
		note_named_object(selection, halves, record);
}

static void note_other_half(struct audit_selection *selection, struct lone_halves *halves,
                            const Craton__AuditRecord *record)
{
	for (size_t i = 0; i < halves->count; i++)
		if (halves->indexes[i] == record->index && !has_object(selection, record))
			add_object(selection, record->object.data);
}

typedef void object_note(struct audit_selection *selection, struct lone_halves *halves,
                         const Craton__AuditRecord *record);

static enum err scan_objects(struct audit_selection *selection, struct audit_reader *reader,
                             const Craton__AuditFilter *filter, object_note *note,
                             struct lone_halves *halves, struct complaint *complaint)
{
	const Craton__AuditRecord *record;
	enum err err = ERR_OK;
	audit_reader_restart(reader, changes, filter);
	while (selection->filter.n_objects <= SELECTION_OBJECTS_MAX &&
	       (err = audit_reader_peek(reader, changes, &record, complaint)) == ERR_OK && record) {
		if (record->object.len == ID_SIZE)
			note(selection, halves, record);
		craton__audit_record__free_unpacked(audit_reader_take(reader, changes), NULL);
	}
	audit_reader_restart(reader, changes, &selection->filter);
	return err;
}

/* The objects that have had the name at any time, and the other halves of their pairs, so that
 * their records under other names are selected too. */
static enum err find_objects(struct audit_selection *selection, struct audit_reader *reader,
                             struct complaint *complaint)
{
	struct lone_halves halves = { .count = 0 };
	Craton__AuditFilter filter = selection->filter;
	filter.since_ms = filter.until_ms = 0;
	filter.client = "";
	filter.action = "object";
	enum err err = scan_objects(selection, reader, &filter, note_named_object, &halves,
	                            complaint);

	/* No index has the KMIP identifiers, so that search comes last. */
	filter.n_objects = filter.n_labels = filter.n_key_ids = 0;
	if (err == ERR_OK && !selection->has_found_key)
		err = scan_objects(selection, reader, &filter, note_kmip_object, &halves,
		                   complaint);

	filter.key_ids = halves.key_ids;
	filter.n_key_ids = halves.count;
	if (err == ERR_OK && halves.count)
		err = scan_objects(selection, reader, &filter, note_other_half, &halves, complaint);
	if (selection->filter.n_objects > SELECTION_OBJECTS_MAX)
		fprintf(stderr,
		        "craton: more than %d objects have had this name; their records under "
		        "other names may be missing\n",
		        SELECTION_OBJECTS_MAX);
	return err;
}

enum err selection_resolve(struct audit_selection *selection, struct audit_reader *reader,
                           struct complaint *complaint)
{
	const struct options *options = selection->options;
	enum err err = options->slot || (options->key && key_name_has_slot(&selection->key))
	                       ? find_slots(selection, reader, complaint)
	                       : ERR_OK;
	if (err == ERR_OK && options->key)
		err = find_objects(selection, reader, complaint);
	Craton__AuditFilter of_uses = selection->filter;
	/* a sum has the time at which its minute began */
	of_uses.since_ms -= of_uses.since_ms % TIME_MINUTE_MS;
	audit_reader_restart(reader, changes, &selection->filter);
	audit_reader_restart(reader, CRATON__AUDIT_CHAIN__AUDIT_USES, &of_uses);
	return err;
}
