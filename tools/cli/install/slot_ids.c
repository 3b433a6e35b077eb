/* Fixes the ids of the slots that a craton.conf lists, so that an id never comes to mean another
 * slot. A program that selects a slot by its id would send the PIN there.
 *
 * The library numbers a section without `id` by the sections before it, so each section gets one.
 * The file FILE.ids beside the settings remembers the ids of sections that are deleted later. Each
 * of its lines has an id, the id in the client's own settings, and the section's name. */
#include "common/base/config/config_edit.h"
#include "common/base/file.h"
#include "common/base/write/draft.h"
#include "common/wire/further_clients.h"
#include "tools/cli/install/install_private.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define RECORD_SIZE_MAX (1 << 20)

struct id_record {
	struct path file;

	/* The file's text. Its first line is a comment, so each other line follows a line feed. */
	struct buf text;
};

static struct path format_line(uint32_t id, uint32_t own_id, const char *name)
{
	return path_format("\n%" PRIu32 " %" PRIu32 " %s\n", id, own_id, name);
}

static bool has_text(const struct id_record *record, struct path text)
{
	return memmem(record->text.data, record->text.size, text.text, strlen(text.text));
}

static enum err read_record(struct id_record *record, struct complaint *complaint)
{
	enum err err = file_read(record->file.text, &record->text);
	if (err == ERR_NOT_FOUND || (err == ERR_OK && !record->text.size)) {
		buf_add_format(&record->text, "# The slot ids that `craton client install` has "
		                              "given. It gives none of them to another client.\n");
		return ERR_OK;
	}
	if (err != ERR_OK)
		return complain(complaint, err, "%s cannot be read (%s)", record->file.text,
		                err_name(err));
	return ERR_OK;
}

static void add_line(struct id_record *record, uint32_t id, uint32_t own_id, const char *name)
{
	struct path line = format_line(id, own_id, name);
	if (!has_text(record, line))
		buf_add_format(&record->text, "%s", line.text + 1);
}

/* A client that is installed again gets its former id back. */
static bool is_free(const struct id_record *record, const struct listed_ids *ids, size_t count,
                    uint32_t id, const char *name)
{
	for (size_t i = 0; i < count; i++)
		if (ids->seen[i] == id)
			return false;

	return has_text(record, format_line(id, ids->own[count], name)) ||
	       !has_text(record, path_format("\n%" PRIu32 " ", id));
}

/* Follows the library's rule (further_clients_choose_id), but skips the recorded ids. */
static uint32_t choose_id(const struct id_record *record, const struct client_config *config,
                          const struct listed_ids *ids, const char *name)
{
	size_t index = config->client_count + 1;
	uint32_t own_id = ids->own[index];
	if (own_id && !config->slot_label && is_free(record, ids, index, own_id, name))
		return own_id;

	uint32_t id = SLOT_ID_BASE + (uint32_t)index;
	while (!is_free(record, ids, index, id, name))
		id++;
	return id;
}

/* A section without `file` was written by hand, and has no line to put the id beside. */
static enum err fix_section(const struct client_config *config, const struct further_client *client,
                            uint32_t id, struct complaint *complaint)
{
	struct path section = path_format("client %s", client->name);
	if (client->slot || !config_find(config->file, section.text, "file", NULL, 0))
		return ERR_OK;

	return config_set(config->file, section.text, "id", path_format("%" PRIu32, id).text,
	                  "file", complaint);
}

static enum err read_ids(const struct client_install *job, const struct client_config *config,
                         struct listed_ids *out)
{
	enum err err = further_clients_list_ids(config, out, job->complaint);
	if (err != ERR_OK)
		return err;

	struct client_config own = { .file = NULL };
	struct config_warnings warnings = { .count = 0 };
	err = client_config_read(job->file.text, &own, &warnings, job->complaint);
	out->own[config->client_count + 1] = (uint32_t)own.slot;
	client_config_release(&own);
	return err;
}

static enum err give_ids(const struct client_install *job, const struct client_config *config,
                         struct id_record *record, uint32_t *id)
{
	const char *name = basename(job->folder.text);
	struct listed_ids ids;
	enum err err = read_ids(job, config, &ids);
	if (err == ERR_OK)
		err = read_record(record, job->complaint);

	for (size_t i = 1; err == ERR_OK && i <= config->client_count; i++) {
		add_line(record, ids.seen[i], ids.own[i], config->clients[i - 1].name);
		err = fix_section(config, &config->clients[i - 1], ids.seen[i], job->complaint);
	}
	if (err != ERR_OK)
		return err;

	*id = choose_id(record, config, &ids, name);
	add_line(record, *id, ids.own[config->client_count + 1], name);
	if (record->text.failed ||
	    file_write(record->file.text, record->text.data, record->text.size, 0644) != ERR_OK)
		return file_report(record->file.text, job->complaint);
	return ERR_OK;
}

enum err install_give_slot_id(const struct client_install *job, uint32_t *id)
{
	struct id_record record = { .file = path_format("%s.ids", job->listing_file.text) };
	struct client_config config = { .file = NULL };
	struct config_warnings warnings = { .count = 0 };
	buf_init(&record.text, RECORD_SIZE_MAX);

	enum err err = client_config_read(job->listing_file.text, &config, &warnings,
	                                  job->complaint);
	if (err == ERR_OK)
		err = give_ids(job, &config, &record, id);

	client_config_release(&config);
	buf_finish(&record.text);
	return err;
}
