#include "common/base/config/config_edit.h"
#include "common/base/config/config.h"
#include "common/base/file.h"
#include "common/base/text/format.h"
#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define FILE_SIZE_MAX (1u << 20)

/* Lines count from 1; 0 means none. */
struct edit {
	int dropped_line;
	bool drops_header; /* the section header above dropped_line, too */
	int insert_after;  /* 0: at the end */
	const char *inserted;
};

static bool is_header(const char *line)
{
	line += bom_size(line, strlen(line));
	return line[strspn(line, " \t")] == '[';
}

static const char *skip_line(const char *line)
{
	line += strcspn(line, "\n");
	return line + (*line == '\n');
}

static int find_header(const char *text, int below)
{
	int found = 0;
	for (int number = 1; *text && number < below; text = skip_line(text), number++)
		if (is_header(text))
			found = number;
	return found;
}

static void apply_edit(const char *text, const struct edit *edit, struct buf *out)
{
	int header = edit->drops_header ? find_header(text, edit->dropped_line) : 0;
	for (int number = 1; *text; text = skip_line(text), number++) {
		if (number != edit->dropped_line && number != header) {
			buf_add(out, text, strcspn(text, "\n"));
			buf_add_u8(out, '\n');
		}
		if (number == edit->insert_after)
			buf_add(out, edit->inserted, strlen(edit->inserted));
	}
	if (!edit->insert_after)
		buf_add(out, edit->inserted, strlen(edit->inserted));
}

static enum err edit_file(const char *path, const struct edit *edit, struct complaint *complaint)
{
	char target[PATH_MAX];
	struct stat owner;
	struct buf before, after;
	buf_init(&before, FILE_SIZE_MAX);
	buf_init(&after, FILE_SIZE_MAX);
	enum err err = realpath(path, target) && stat(target, &owner) == 0
	                       ? file_read(target, &before)
	                       : ERR_IO;
	buf_add_u8(&before, 0);
	if (err == ERR_OK && !before.failed)
		apply_edit((const char *)before.data, edit, &after);
	if (err == ERR_OK && (before.failed || after.failed))
		err = ERR_NO_MEMORY;
	if (err == ERR_OK)
		err = file_write_owned(target, after.data, after.size, owner.st_mode & ACCESSPERMS,
		                       owner.st_uid, owner.st_gid);
	if (err != ERR_OK)
		complain(complaint, err, "%s: cannot be changed: %s", path,
		         err == ERR_IO ? strerror(errno) : err_name(err));
	buf_finish(&before);
	buf_finish(&after);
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

enum err config_remove_section(const char *path, const char *section, const char *key,
                               struct complaint *complaint)
{
	const struct edit edit = { .dropped_line = config_find(path, section, key, NULL, 0),
		                   .drops_header = true,
		                   .inserted = "" };
	return edit.dropped_line ? edit_file(path, &edit, complaint) : ERR_OK;
}
