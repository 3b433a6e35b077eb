#include "tools/cli/backup/backup_contents.h"
#include "common/base/array.h"
#include "common/base/escape.h"
#include "common/base/text/format.h"
#include "common/base/text/shell_word.h"
#include "common/cryptoki/key/resident_key.h"
#include "tools/cli/member/member.h"
#include "tools/cli/print.h"
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TEXT_SIZE 160
#define SIZE_TEXT_SIZE 32

/* ------------------------------------------------------------------ reading */

static enum err add_slot(struct backup_contents *contents, const Craton__BackupSlot *from,
                         struct complaint *complaint)
{
	if (!from->state.len) /* removed */
		return ERR_OK;
	struct backup_slot slot = { .slot = from->slot, .label = strdup(from->label) };
	if (!slot.label || !ARRAY_APPEND(contents->slots, contents->slot_count, slot)) {
		free(slot.label);
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	}
	if (contents->slot_count > 1 && contents->slots[contents->slot_count - 2].slot > slot.slot)
		qsort(contents->slots, contents->slot_count, sizeof slot, array_compare_keys);
	return ERR_OK;
}

static bool is_resident_key(ProtobufCBinaryData packed)
{
	/* A backup can have millions of objects, so only those are unpacked that contain the packed
	 * field Sealed.kind with this value. */
	static const uint8_t kind_field[] = { 0x08, RESIDENT_SEAL_KIND };
	if (!packed.len || !memmem(packed.data, packed.len, kind_field, sizeof kind_field))
		return false;

	Craton__Object *object = craton__object__unpack(NULL, packed.len, packed.data);
	bool is_resident = object && object_is_resident(object);
	craton__object__free_unpacked(object, NULL);
	return is_resident;
}

static enum err add_object(struct backup_contents *contents, const Craton__BackupObject *object,
                           struct complaint *complaint)
{
	struct backup_slot wanted = { .slot = object->slot };
	struct backup_slot *slot = contents->slot_count
	                                   ? bsearch(&wanted, contents->slots, contents->slot_count,
	                                             sizeof wanted, array_compare_keys)
	                                   : NULL;
	if (!slot && contents->shelved < contents->head->shelved) {
		contents->shelved++;
		return ERR_OK;
	}
	if (!slot)
		return complain(complaint, ERR_DAMAGED,
		                "the backup has an object of slot %" PRIu32
		                ", but not the slot itself; use another backup",
		                object->slot);
	slot->objects++;
	contents->objects++;
	contents->resident_keys += is_resident_key(object->object);
	return ERR_OK;
}

static enum err add_destroyed(struct backup_contents *contents, const Craton__BackupRecord *record,
                              struct complaint *complaint)
{
	Craton__Destroyed *destroyed;
	enum err err = backup_unpack_destroyed(record, &destroyed);
	if (err != ERR_OK)
		return complain(
			complaint, err,
			"a destroyed object in the backup can't be read; use another backup");
	contents->destroyed_objects += destroyed->objects;
	contents->destroyed_slots += !destroyed->object;
	craton__destroyed__free_unpacked(destroyed, NULL);
	return ERR_OK;
}

static enum err take(struct backup_contents *contents, const Craton__BackupRecord *record,
                     struct complaint *complaint)
{
	if (record->content_case == CRATON__BACKUP_RECORD__CONTENT_DESTROYED)
		return add_destroyed(contents, record, complaint);
	if (record->content_case == CRATON__BACKUP_RECORD__CONTENT_SLOT)
		return add_slot(contents, record->slot, complaint);
	if (record->content_case == CRATON__BACKUP_RECORD__CONTENT_OBJECT)
		return add_object(contents, record->object, complaint);
	return ERR_OK;
}

/* Drops the file from the page cache, except for pages that are not on the disk yet. A failure is
 * ignored. */
static void drop_cached_pages(const char *path)
{
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return;

	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	close(fd);
}

enum err backup_contents_read(const char *path, struct progress *progress,
                              struct backup_contents *out, struct complaint *complaint)
{
	const Craton__BackupRecord *record = NULL;
	*out = (struct backup_contents){ .reader = NULL };
	drop_cached_pages(path);
	enum err err = backup_reader_open(path, &out->reader, complaint);
	if (err != ERR_OK)
		return err;
	out->head = backup_reader_head(out->reader);
	while ((err = backup_reader_next(out->reader, &record, complaint)) == ERR_OK && record &&
	       (err = take(out, record, complaint)) == ERR_OK) {
		uint64_t place = backup_reader_place(out->reader, &out->size);
		progress_show(progress, "checked %" PRIu64 " of %" PRIu64 " MiB", place >> 20,
		              out->size >> 20);
	}
	backup_reader_place(out->reader, &out->size);
	return err;
}

void backup_contents_release(struct backup_contents *contents)
{
	for (size_t i = 0; i < contents->slot_count; i++)
		free(contents->slots[i].label);
	free(contents->slots);
	backup_reader_close(contents->reader);
	*contents = (struct backup_contents){ .reader = NULL };
}

/* ------------------------------------------------------------------ showing */

/* The file may come from anywhere: nothing in it drives the terminal. */
static const char *plain(const char *text, char out[TEXT_SIZE])
{
	escape_controls(out, TEXT_SIZE, text);
	return out;
}

static const char *digits(const ProtobufCBinaryData *bytes, char out[TEXT_SIZE])
{
	return hex_write(out, bytes->data,
	                 bytes->len < TEXT_SIZE / 2 ? bytes->len : TEXT_SIZE / 2 - 1);
}

/* The year of any time in milliseconds is in range. */
static struct date_text format_time(int64_t time_ms)
{
	return date_format(time_ms, "%Y-%m-%d %H:%M:%S UTC", "");
}

static const char *size_text(uint64_t size, char out[SIZE_TEXT_SIZE])
{
	if (size < 1024 * 1024)
		snprintf(out, SIZE_TEXT_SIZE, "%.1f KiB", (double)size / 1024);
	else
		snprintf(out, SIZE_TEXT_SIZE, "%.1f MiB", (double)size / (1024 * 1024));
	return out;
}

static const char *counts_text(const struct backup_contents *contents, char out[TEXT_SIZE])
{
	snprintf(out, TEXT_SIZE, "%" PRIu64 " object%s in %zu slot%s", contents->objects,
	         contents->objects == 1 ? "" : "s", contents->slot_count,
	         contents->slot_count == 1 ? "" : "s");
	return out;
}

void backup_contents_print_line(FILE *out, const char *name, const struct backup_contents *contents)
{
	char counts[TEXT_SIZE], size[SIZE_TEXT_SIZE], node[TEXT_SIZE];
	fprintf(out, "%s: %s, %s, taken %s from %s", name, counts_text(contents, counts),
	        size_text(contents->size, size), format_time(contents->head->taken_ms).text,
	        plain(contents->head->node, node));
	if (contents->resident_keys)
		fprintf(out, "; of resident keys (%" PRIu64 ") it has only the records",
		        contents->resident_keys);
	fprintf(out, "\n");
}

/* As the cluster wants it. */
static const char *role_of(const Craton__Member *member)
{
	if (member->stage == CRATON__MEMBER_STAGE__MEMBER_ADMITTED)
		return member->learner ? "learner" : member->is_witness ? "witness" : "voter";
	return member_role(member);
}

static void print_members(FILE *out, const Craton__BackupHead *head)
{
	const char *title = "members";
	for (size_t i = 0; i < head->n_members; i++) {
		const Craton__Member *member = head->members[i];
		char name[TEXT_SIZE], address[TEXT_SIZE];
		if (member->stage == CRATON__MEMBER_STAGE__MEMBER_REMOVED)
			continue;
		fprintf(out, "%-8s  %s, %s, %s\n", title, plain(member->name, name),
		        plain(member->address, address), role_of(member));
		title = "";
	}
}

static void add_json_members(json_t *members, const Craton__BackupHead *head)
{
	for (size_t i = 0; i < head->n_members; i++) {
		const Craton__Member *member = head->members[i];
		json_t *object = json_append(members, json_object());
		json_put_unsigned(object, "id", member->id);
		json_put_text(object, "name", member->name);
		json_put_text(object, "address", member->address);
		json_put_text(object, "client_address", member->client_address);
		json_put_text(object, "role", role_of(member));
	}
}

static void add_json_slots(json_t *slots, const struct backup_contents *contents)
{
	for (size_t i = 0; i < contents->slot_count; i++) {
		json_t *object = json_append(slots, json_object());
		json_put_unsigned(object, "slot", contents->slots[i].slot);
		json_put_text(object, "label", contents->slots[i].label);
		json_put_unsigned(object, "objects", contents->slots[i].objects);
	}
}

static void print_slots(FILE *out, const struct backup_contents *contents)
{
	char label[TEXT_SIZE];
	fprintf(out, "\nSLOT   OBJECTS    LABEL\n");
	for (size_t i = 0; i < contents->slot_count; i++)
		fprintf(out, "%-5" PRIu64 "  %-9" PRIu64 "  %s\n", contents->slots[i].slot,
		        contents->slots[i].objects, plain(contents->slots[i].label, label));
}

static void print_verdict(FILE *out, const char *name, const Craton__BackupHead *head)
{
	if (head->format > BACKUP_FORMAT_FIRST)
		fprintf(out, "%s: complete and undamaged\n", name);
	else
		fprintf(out, "%s: complete, but its last %d bytes were not checked\n", name,
		        SHA256_SIZE);

	fprintf(out, "Checked: the file's checksum and structure, which show damage since it was "
	             "written.\n");
	if (!head->is_checked)
		fprintf(out,
		        "Its node ran a release that copies damaged objects without noticing.\n");
	fprintf(out,
	        "Not checked: that it is authentic, and that its keys open. Only a token can "
	        "tell:\n  cratond -c FILE domain show %s\n\n",
	        shell_word_quote(name).text);
}

void backup_contents_print(FILE *out, const char *name, const struct backup_contents *contents)
{
	const Craton__BackupHead *head = contents->head;
	char text[TEXT_SIZE], other[TEXT_SIZE], size[SIZE_TEXT_SIZE];
	print_verdict(out, name, head);
	fprintf(out, "cluster   %s", digits(&head->cluster, text));
	if (head->era)
		fprintf(out, ", restored or recovered");
	/* a later era is not the time at which it began */
	if (head->era && (int64_t)(head->era / 1000) <= head->taken_ms)
		fprintf(out, " %s", format_time((int64_t)(head->era / 1000)).text);
	fprintf(out, "\n");
	fprintf(out, "taken     %s from %s, cratond %s\n", format_time(head->taken_ms).text,
	        plain(head->node, text), plain(head->version, other));
	fprintf(out, "up to     index %" PRIu64 ", %s\n", head->index,
	        format_time(backup_head_changed_ms(head)).text);
	fprintf(out, "domain    %s\n", digits(&head->domain, text));
	fprintf(out, "holds     %s, %s\n", counts_text(contents, text),
	        size_text(contents->size, size));
	if (contents->resident_keys)
		fprintf(out,
		        "resident  %" PRIu64 " key%s: the backup has the record but not the key, "
		        "which is only in its holders' tokens\n",
		        contents->resident_keys, contents->resident_keys == 1 ? "" : "s");
	if (head->destroyed)
		fprintf(out,
		        "destroyed %" PRIu64 " object%s and %" PRIu64
		        " slot%s that can be undeleted\n",
		        contents->destroyed_objects, contents->destroyed_objects == 1 ? "" : "s",
		        contents->destroyed_slots, contents->destroyed_slots == 1 ? "" : "s");
	print_members(out, head);
	print_slots(out, contents);
}

json_t *backup_contents_to_json(const char *name, const struct backup_contents *contents)
{
	const Craton__BackupHead *head = contents->head;
	char text[TEXT_SIZE];
	json_t *document = json_object();
	json_put_text(document, "file", name);
	json_put_unsigned(document, "size", contents->size);
	json_put_unsigned(document, "format", head->format);
	json_put_text(document, "cluster", digits(&head->cluster, text));
	json_put_unsigned(document, "era", head->era);
	json_put_unsigned(document, "index", head->index);
	json_put_signed(document, "changed_ms", backup_head_changed_ms(head));
	json_put_signed(document, "taken_ms", head->taken_ms);
	json_put_text(document, "node", head->node);
	json_put_text(document, "version", head->version);
	json_put_unsigned(document, "level", head->level);
	json_put_text(document, "domain", digits(&head->domain, text));
	json_put_unsigned(document, "objects", contents->objects);
	if (contents->resident_keys)
		json_put_unsigned(document, "resident_keys", contents->resident_keys);
	if (head->destroyed) {
		json_put_unsigned(document, "destroyed_objects", contents->destroyed_objects);
		json_put_unsigned(document, "destroyed_slots", contents->destroyed_slots);
	}
	add_json_slots(json_put(document, "slots", json_array()), contents);
	add_json_members(json_put(document, "members", json_array()), head);
	json_put_unsigned(document, "unchecked_bytes",
	                  head->format > BACKUP_FORMAT_FIRST ? 0 : SHA256_SIZE);
	json_put_bool(document, "checked_by_node", head->is_checked);
	json_put_bool(document, "keys_opened", false);
	return document;
}
