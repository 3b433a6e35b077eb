#include "common/base/array.h"
#include "store/setting_types.h"
#include "tools/commands/extract/extract_private.h"
#include <stdlib.h>
#include <string.h>

static enum err lack_memory(struct extraction *task)
{
	return complain(&task->complaint, ERR_NO_MEMORY, "out of memory");
}

static enum err take_spare(struct extraction *task, const Craton__BackupSetting *setting)
{
	struct backup_slot *slot = &task->slot;
	if (!setting_is_of_type(setting->name, SETTING_SPARE) || !setting->value.len)
		return ERR_OK;
	if (!ARRAY_RESERVE(slot->spares, slot->spare_count + 1))
		return lack_memory(task);

	Craton__SpareToken *spare = craton__spare_token__unpack(NULL, setting->value.len,
	                                                        setting->value.data);
	if (spare)
		slot->spares[slot->spare_count++] = spare;
	return ERR_OK;
}

/* A slot's SO chooses its label, so a label does not take precedence over another slot's id. */
static enum err take_slot(struct extraction *task, const Craton__BackupSlot *record,
                          struct buf *labels)
{
	struct backup_slot *slot = &task->slot;
	const char *name = task->options->slot;
	uint64_t id;
	if (!record->state.len)
		return ERR_OK;

	buf_add_format(labels, " \"%s\" (id %u)", record->label, record->slot);
	bool is_id = setting_parse_decimal(&(struct bytes){ name, strlen(name) }, &id) &&
	             id == record->slot;
	if (!is_id && strcmp(record->label, name) != 0)
		return ERR_OK;
	if (slot->label)
		return complain(&task->complaint, ERR_CONFIG,
		                "--slot %s fits both \"%s\" (id %u) and \"%s\" (id %u); give the "
		                "slot's id with a leading 0",
		                name, slot->label, slot->id, record->label, record->slot);

	slot->id = record->slot;
	slot->label = strdup(record->label);
	return slot->label ? ERR_OK : lack_memory(task);
}

/* The record's slot decides, because an object that C_InitToken has destroyed still names its
 * former slot. */
static enum err take_object(struct extraction *task, const Craton__BackupObject *record)
{
	struct backup_slot *slot = &task->slot;
	if (!slot->label || record->slot != slot->id)
		return ERR_OK;
	if (!ARRAY_RESERVE(slot->objects, slot->object_count + 1))
		return lack_memory(task);

	Craton__Object *object = craton__object__unpack(NULL, record->object.len,
	                                                record->object.data);
	if (object)
		slot->objects[slot->object_count++] = object;
	if (!object || object->slot != slot->id || object->id.len != ID_SIZE)
		return complain(&task->complaint, ERR_DAMAGED,
		                "%s has an object that is damaged or belongs to another slot; use "
		                "another backup",
		                task->options->restore.backup);
	return ERR_OK;
}

static enum err read_records(struct extraction *task, struct buf *labels)
{
	for (;;) {
		const Craton__BackupRecord *record = NULL;
		enum err err = backup_reader_next(task->slot.reader, &record, &task->complaint);
		if (err != ERR_OK || !record)
			return err;

		if (record->content_case == CRATON__BACKUP_RECORD__CONTENT_SETTING)
			err = take_spare(task, record->setting);
		else if (record->content_case == CRATON__BACKUP_RECORD__CONTENT_SLOT)
			err = take_slot(task, record->slot, labels);
		else if (record->content_case == CRATON__BACKUP_RECORD__CONTENT_OBJECT)
			err = take_object(task, record->object);
		if (err != ERR_OK)
			return err;
	}
}

static enum err read_slot(struct extraction *task)
{
	const char *file = task->options->restore.backup;
	struct buf labels;
	buf_init(&labels, sizeof task->complaint.text);
	buf_add_format(&labels, "its slots:");

	enum err err = backup_reader_begin(task->backup_fd, file, &task->slot.reader,
	                                   &task->complaint);
	if (err == ERR_OK)
		err = read_records(task, &labels);
	if (err == ERR_OK && !task->slot.label)
		err = complain(&task->complaint, ERR_CONFIG, "%s has no slot \"%s\"; %.*s", file,
		               task->options->slot, (int)labels.size, (const char *)labels.data);

	buf_finish(&labels);
	return err;
}

enum err extract_load_slot(struct extraction *task)
{
	const char *file = task->options->restore.backup;
	uint8_t verified[SHA256_SIZE], loaded[SHA256_SIZE], mac[SHA256_SIZE];
	if (!task->domain)
		return read_slot(task);

	enum err err = backup_verify(task->domain, task->backup_fd, file, verified,
	                             &task->complaint);
	if (err == ERR_OK)
		err = read_slot(task);
	if (err != ERR_OK)
		return err;

	backup_reader_seal(task->slot.reader, loaded, mac);
	if (memcmp(loaded, verified, SHA256_SIZE) != 0)
		return complain(&task->complaint, ERR_DAMAGED,
		                "%s has changed while it was read; use a copy of it", file);
	return ERR_OK;
}

void extract_free_slot(struct backup_slot *slot)
{
	for (size_t i = 0; i < slot->object_count; i++)
		craton__object__free_unpacked(slot->objects[i], NULL);
	for (size_t i = 0; i < slot->spare_count; i++)
		craton__spare_token__free_unpacked(slot->spares[i], NULL);

	free(slot->objects);
	free(slot->spares);
	free(slot->label);
	backup_reader_close(slot->reader);
}

const Craton__SpareToken *extract_find_spare(const struct extraction *task)
{
	for (size_t i = 0; i < task->slot.spare_count; i++) {
		const Craton__SpareToken *spare = task->slot.spares[i];
		if (strcmp(spare->label, task->token_label.text) == 0 &&
		    strcmp(spare->serial, task->token_serial.text) == 0)
			return spare;
	}
	return NULL;
}
