#include "common/base/config/config_edit.h"
#include "common/base/config/config_pipe.h"
#include "common/base/config/config_inside.h"
#include "common/base/file.h"
#include "common/base/write/place.h"
#include "common/base/text/format.h"
#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FILE_SIZE_MAX (1u << 20)

/* Lines count from 1; 0 means none. */
struct edit {
	int dropped_line;

	/* The section whose header and settings are dropped, or NULL. Its comments stay. */
	const char *dropped_section;

	int insert_after; /* 0: at the end */
	const char *inserted;
};

static const char *find_line_end(const char *text)
{
	const char *newline = strchr(text, '\n');
	if (!newline)
		return strchr(text, '\r') ? "\r" : "\n";
	return newline > text && newline[-1] == '\r' ? "\r\n" : "\n";
}

static void add_lines(struct buf *out, const char *text, const char *line_end)
{
	if (*text && out->size && !strchr("\r\n", out->data[out->size - 1]))
		buf_add(out, line_end, strlen(line_end));

	for (; *text; text++) {
		if (*text == '\n')
			buf_add(out, line_end, strlen(line_end));
		else
			buf_add(out, text, 1);
	}
}

static void apply_edit(const char *text, const struct edit *edit, struct buf *out)
{
	const char *line_end = find_line_end(text);
	size_t mark_size = bom_size(text, strlen(text));
	struct lines lines;
	struct line line;
	bool is_in_dropped = false;

	if (lines_open(&lines, text, strlen(text)))
		out->failed = true;
	buf_add(out, text, mark_size);
	text += mark_size;

	/* The iterator changes its own copy of each line, so the bytes are taken from `text`. */
	for (const char *start = lines.at; lines_next(&lines, &line); start = lines.at) {
		size_t size = (size_t)(lines.at - start);
		if (line.kind == LINE_SECTION && edit->dropped_section)
			is_in_dropped = strcmp(line.name, edit->dropped_section) == 0;

		if (line.number != edit->dropped_line &&
		    (!is_in_dropped || line.kind == LINE_EMPTY))
			buf_add(out, text, size);
		if (line.number == edit->insert_after)
			add_lines(out, edit->inserted, line_end);
		text += size;
	}

	if (!edit->insert_after)
		add_lines(out, edit->inserted, line_end);
	lines_close(&lines);
}

/* `text` is the file's content, and has `size` bytes before its final NUL. */
static enum err rewrite_file(const char *path, const char *text, size_t size,
                             const struct edit *edit)
{
	if (strlen(text) != size)
		return ERR_CONFIG;

	struct buf after;
	buf_init(&after, FILE_SIZE_MAX);
	apply_edit(text, edit, &after);

	enum err err = after.failed ? ERR_TOO_BIG : ERR_OK;
	if (err == ERR_OK && (after.size != size || (size && memcmp(after.data, text, size) != 0)))
		err = file_replace(path, after.data, after.size);
	buf_finish(&after);
	return err;
}

static enum err edit_file(const char *path, const struct edit *edit, struct complaint *complaint)
{
	struct path target = file_resolve(path);
	struct buf before;

	buf_init(&before, FILE_SIZE_MAX);

	enum err err = ERR_IO;
	if (config_is_pipe(path))
		errno = ESPIPE;
	else if (path_exists(target))
		err = file_read(target.text, &before);

	buf_add_u8(&before, 0);
	if (err == ERR_OK && before.failed)
		err = ERR_NO_MEMORY;
	if (err == ERR_OK)
		err = rewrite_file(target.text, (const char *)before.data, before.size - 1, edit);

	if (err == ERR_CONFIG)
		complaint_set(complaint, "%s: cannot be changed; save it as UTF-8 first", path);
	else if (err != ERR_OK)
		complaint_set(complaint, "%s: cannot be changed: %s", path,
		              err == ERR_IO ? file_strerror(errno) : err_name(err));
	buf_finish(&before);
	return err;
}

enum err config_set(const char *path, const char *section, const char *key, const char *value,
                    const char *neighbour, struct complaint *complaint)
{
	char *text = NULL;
	for (const char *at = value; *at; at++)
		if (iscntrl((unsigned char)*at))
			return complain(complaint, ERR_CONFIG,
			                "%s: [%s] %s: the new value has a control character", path,
			                section, key);
	struct edit edit = { .dropped_line = config_find(path, section, key, NULL, 0) };
	edit.insert_after = edit.dropped_line ? edit.dropped_line
	                                      : config_find(path, section, neighbour, NULL, 0);
	if ((edit.insert_after ? asprintf(&text, "%s = %s\n", key, value)
	                       : asprintf(&text, "\n[%s]\n%s = %s\n", section, key, value)) < 0)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	edit.inserted = text;
	enum err err = edit_file(path, &edit, complaint);
	free(text);
	return err;
}

enum err config_append(const char *path, const char *text, struct complaint *complaint)
{
	const struct edit edit = { .inserted = text };
	return edit_file(path, &edit, complaint);
}

enum err config_remove_section(const char *path, const char *section, struct complaint *complaint)
{
	const struct edit edit = { .dropped_section = section, .inserted = "" };
	return edit_file(path, &edit, complaint);
}
