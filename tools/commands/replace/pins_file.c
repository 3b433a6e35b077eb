#include "tools/commands/replace/pins_file.h"
#include "common/base/array.h"
#include "common/base/config/config_inside.h"
#include "common/base/config/config_pipe.h"
#include "common/base/config/config_value.h"
#include "common/base/file.h"
#include "common/base/pin/pin_input.h"
#include "node/login/pin.h"
#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FILE_SIZE_MAX (1U << 20)

static const struct pins_key {
	const char *name;
	enum pin_index index;
	bool is_new;
} pins_keys[] = {
	{ "so_pin_file", PIN_OF_SO, false },
	{ "user_pin_file", PIN_OF_USER, false },
	{ "new_so_pin_file", PIN_OF_SO, true },
	{ "new_user_pin_file", PIN_OF_USER, true },
};

enum err pins_file_locate(const struct pins_file *file, int line, enum err err,
                          struct complaint *complaint)
{
	if (err == ERR_OK)
		return ERR_OK;
	return complain(complaint, err, "%s:%d: %s", file->path, line, complaint->text);
}

/* ---- parsing. The settings parser's own sections are not used, because a label may have any
 * character. */

static enum err parse_heading(struct pins_file *file, const struct line *line,
                              struct complaint *complaint)
{
	const size_t prefix = strlen("slot");
	const char *rest = config_strip(line->value);
	if (strncmp(line->name, "slot", prefix) != 0 || !config_is_blank(line->name[prefix]))
		return complain(
			complaint, ERR_CONFIG,
			"there is no such section; write [slot ID], [slot LABEL] or [slot *]");
	if (*rest && *rest != '#' && *rest != ';')
		return complain(complaint, ERR_CONFIG,
		                "text follows the ]; move it to its own line. If the label has a "
		                "], name the slot by its id");

	struct pins_section section = { .kind = SECTION_BY_LABEL, .line = line->number };
	char *name = config_strip(line->name + prefix);
	size_t size = strlen(name);
	if (size > 1 && (*name == '"' || *name == '\'') && name[size - 1] == *name) {
		name[size - 1] = '\0';
		name++;
	} else if (strcmp(name, "*") == 0) {
		section.kind = SECTION_FOR_OTHERS;
	} else if (strspn(name, "0123456789") == size) {
		section.kind = SECTION_BY_ID;
	}

	section.name = strdup(name);
	if (!section.name || !ARRAY_RESERVE(file->sections, file->count + 1)) {
		free(section.name);
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	}
	file->sections[file->count++] = section;
	return ERR_OK;
}

static const struct pins_key *find_pins_key(const char *name)
{
	for (size_t i = 0; i < COUNT(pins_keys); i++)
		if (strcmp(pins_keys[i].name, name) == 0)
			return &pins_keys[i];
	return NULL;
}

/* The message does not quote an unknown line, which may be a PIN. */
static enum err parse_entry(struct pins_file *file, const char *folder, const struct line *line,
                            struct complaint *complaint)
{
	const struct pins_key *key = find_pins_key(line->name);
	if (!key)
		return complain(
			complaint, ERR_CONFIG,
			"there is no such key; name the file of a present PIN with so_pin_file or "
			"user_pin_file, or of a new one with new_so_pin_file or new_user_pin_file");
	if (!file->count)
		return complain(
			complaint, ERR_CONFIG,
			"%s comes before any section; write [slot ID] or [slot LABEL] above it",
			key->name);

	struct pins_entry *entry = &file->sections[file->count - 1].entries[key->index];
	if (entry->path)
		return complain(complaint, ERR_CONFIG,
		                "%s: line %d gives this PIN already; remove one of the lines. A "
		                "new PIN does not need the present one",
		                key->name, entry->line);

	const struct config_key path_key = { .type = CONFIG_PATH };
	const char *doubt;
	const char *path = config_trim(&path_key, folder, line->value, &doubt);
	if (!*path)
		return complain(
			complaint, ERR_CONFIG,
			"%s is empty; name a file, or remove the line to leave the PIN for later",
			key->name);

	entry->path = file_path(folder, path);
	entry->line = line->number;
	entry->is_new = key->is_new;
	return entry->path ? ERR_OK : complain(complaint, ERR_NO_MEMORY, "out of memory");
}

static enum err parse_pins_lines(struct pins_file *file, struct lines *lines,
                                 struct complaint *complaint)
{
	char *copy = strdup(file->path);
	if (!copy)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	const char *folder = config_is_pipe(file->path) ? "." : dirname(copy);

	struct line line;
	enum err err = ERR_OK;
	while (err == ERR_OK && lines_next(lines, &line)) {
		if (line.wrong)
			err = complain(complaint, ERR_CONFIG,
			               "%s; write [slot LABEL], and below it lines such as "
			               "user_pin_file = FILE",
			               line.wrong);
		else if (line.kind == LINE_SECTION)
			err = parse_heading(file, &line, complaint);
		else if (line.kind == LINE_KEY)
			err = parse_entry(file, folder, &line, complaint);
	}

	free(copy);
	return pins_file_locate(file, lines->number, err, complaint);
}

enum err pins_file_parse(struct pins_file *file, const char *text, size_t size,
                         struct complaint *complaint)
{
	struct lines lines;
	const char *wrong = lines_open(&lines, text, size);
	enum err err;
	if (wrong)
		err = complain(complaint, ERR_CONFIG, "%s: %s", file->path, wrong);
	else
		err = parse_pins_lines(file, &lines, complaint);

	lines_close(&lines);
	return err;
}

/* ---- reading */

static enum err load_entry(struct pins_entry *entry, struct complaint *complaint)
{
	if (!entry->path)
		return ERR_OK;

	const struct pin_input input = {
		.file = entry->path,
		.form = entry->is_new ? PIN_FORM_NEW : PIN_FORM_EXACT,
		.size_min = PIN_SIZE_MIN,
	};
	enum err err = pin_input_read(&input, &entry->pin, complaint);
	if (err != ERR_OK || !entry->is_new)
		return err;

	const char *warning = pin_input_find_white_space(entry->pin);
	if (warning)
		fprintf(stderr, "cratond: warning: %s %s\n", entry->path, warning);
	return ERR_OK;
}

static enum err read_pins_text(const char *path, struct buf *text, struct complaint *complaint)
{
	enum err err = config_read_text(path, text);
	if (err == ERR_OK)
		return ERR_OK;
	if (err == ERR_TOO_BIG)
		return complain(complaint, ERR_CONFIG, "--pins %s: is larger than %u bytes", path,
		                FILE_SIZE_MAX);
	if (err == ERR_CLOSED)
		return complain(complaint, ERR_CONFIG,
		                "--pins %s: nothing was written to this pipe", path);
	return complain(complaint, ERR_CONFIG, "--pins %s: cannot be read: %s", path,
	                strerror(errno));
}

enum err pins_file_load(struct pins_file *file, struct complaint *complaint)
{
	struct buf text;
	buf_init(&text, FILE_SIZE_MAX);
	enum err err = read_pins_text(file->path, &text, complaint);
	if (err == ERR_OK && text.size)
		err = pins_file_parse(file, (const char *)text.data, text.size, complaint);
	buf_finish(&text);

	for (size_t i = 0; err == ERR_OK && i < file->count; i++) {
		for (enum pin_index index = 0; err == ERR_OK && index < PINS_OF_SLOT; index++) {
			struct pins_entry *entry = &file->sections[i].entries[index];
			err = load_entry(entry, complaint);
			/* It returns `err`. */
			(void)pins_file_locate(file, entry->line, err, complaint);
		}
	}
	return err;
}

void pins_file_finish(struct pins_file *file)
{
	for (size_t i = 0; i < file->count; i++) {
		struct pins_section *section = &file->sections[i];
		for (enum pin_index index = 0; index < PINS_OF_SLOT; index++) {
			free(section->entries[index].path);
			secret_destroy(section->entries[index].pin);
		}
		free(section->name);
	}
	free(file->sections);
}
