/* Applies the event that changes a setting. The setting's type decides which audit record the
 * change gets (store/setting_types.h). */
#include "store/audit/audit_trail.h"
#include "store/apply/holdings.h"
#include "store/event.h"
#include "store/object/destroyed_private.h"
#include <stdlib.h>
#include <string.h>

/* Sets *is to true if the event's condition forbids the change of the setting. The condition is the
 * list `unless` of other settings. It forbids the change if it is not empty, and every setting in
 * it exists and has the value that the event would write. */
static enum err is_ruled_out(struct directory *directory, const Craton__SettingChanged *event,
                             bool *is)
{
	struct bytes value = { event->value.data, event->value.len };
	enum err err = ERR_OK;
	*is = event->n_unless > 0;
	for (size_t i = 0; err == ERR_OK && *is && i < event->n_unless; i++)
		err = setting_compare(&directory->writer, event->unless[i], &value, is);
	return err;
}

static enum err apply_setting(struct directory *directory, const Craton__Event *event,
                              struct request_record *record)
{
	const Craton__SettingChanged *change = event->setting_changed;
	size_t size = strlen(change->name);
	bool is_out;

	if (size == 0 || size > SETTING_NAME_MAX || change->value.len > SETTING_SIZE_MAX)
		return ERR_OK;

	/* A member's record is stored as a setting, but only the event MemberChanged may write it.
	 * No release proposes it as a SettingChanged. */
	if (setting_is_of_type(change->name, SETTING_MEMBER))
		return ERR_OK;

	enum err err = is_ruled_out(directory, change, &is_out);
	if (err == ERR_OK && !is_out)
		err = holdings_judge_setting(directory, change->name, &is_out);
	record->outcome = is_out ? OUTCOME_CONFLICT : OUTCOME_DONE;
	if (err != ERR_OK || is_out)
		return err;

	struct bytes value = { change->value.data, change->value.len };
	directory->news.has_setting = true;
	if ((err = grace_note_setting(directory, change->name, &value)) != ERR_OK)
		return err;

	if (strcmp(change->name, SETTING_LEVEL) != 0) {
		err = table_setting_write(directory, change->name, &value);
		if (err == ERR_OK)
			err = holdings_note_setting(directory, change->name, &value);
		return err == ERR_OK ? audit_take_setting(directory, change->name) : err;
	}

	/* The setting is the cluster's format level. apply_level checks it and sets the outcome. */
	record->outcome = OUTCOME_MALFORMED;
	return apply_level(directory, &value, record);
}

static enum err read_before_setting(struct event_record *record, const Craton__Event *event)
{
	const char *name = event->setting_changed->name;
	const struct setting_type *type = setting_type_find(name);
	return type->audit->label == SETTING_LABEL_MEMBER
	               ? audit_read_member(record, strtoull(name + strlen(type->name), NULL, 10))
	               : ERR_OK;
}

static enum err record_gate(struct event_record *record)
{
	if (record->directory->level == record->before.level)
		return ERR_OK;

	audit_detail_add(&record->detail, "level=%u", record->directory->level);
	return audit_record_named(record, "cluster.upgrade", NULL);
}

static enum err record_by_type(struct event_record *record, const Craton__SettingChanged *change)
{
	const struct setting_type *type = setting_type_find(change->name);
	const struct setting_audit *audit = type->audit;
	const char *labels[] = {
		[SETTING_LABEL_NAME] = change->name,
		[SETTING_LABEL_KEY] = change->name + strlen(type->name),
		[SETTING_LABEL_MEMBER] = record->before.member ? record->before.member->name
		                                               : change->name,
		[SETTING_LABEL_NONE] = NULL,
	};

	if (audit->value_name) {
		char text[AUDIT_NAME_SIZE];
		audit_escape_text(text, sizeof text, change->value.data, change->value.len);
		audit_detail_add(&record->detail, "%s=%s", audit->value_name, text);
	}

	return audit_record_named(
		record, audit->removal && !change->value.len ? audit->removal : audit->action,
		labels[audit->label]);
}

/* Appends the audit record for a changed setting. A rise of the cluster's format level is always
 * recorded. Other changes are recorded only if the event has a `source`, which names the client
 * that asked for it. An event without one is a node's own bookkeeping. */
static enum err record_setting(struct event_record *record, const Craton__Event *event)
{
	const Craton__EventSource *source = record->directory->source;

	if (strcmp(event->setting_changed->name, SETTING_LEVEL) == 0)
		return record_gate(record);

	if (!source)
		return ERR_OK;
	if (!source->action[0])
		return record_by_type(record, event->setting_changed);

	audit_detail_add(&record->detail, "%s", source->detail);
	return audit_record_named(record, source->action, NULL);
}

const struct event_kind event_setting_changed = { apply_setting, read_before_setting,
	                                          record_setting, EVENT_MAY_REVOKE };
