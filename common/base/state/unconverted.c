#include "common/base/state/unconverted.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include <string.h>

#define LIST_FILE "unconverted"

enum err unconverted_write(const char *folder, const struct buf *lines)
{
	struct path file = path_join(folder, LIST_FILE);
	if (lines->failed)
		return ERR_IO;
	if (lines->size)
		return file_write(file.text, lines->data, lines->size, 0600);
	return path_is_absent(file.text) ? ERR_OK : file_unlink(file.text);
}

size_t unconverted_visit(const char *folder, void (*visit)(void *context, const char *path),
                         void *context)
{
	struct path file = path_join(folder, LIST_FILE);
	if (path_is_absent(file.text))
		return 0;

	struct buf text;
	buf_init(&text, UNCONVERTED_SIZE_MAX + 1);
	bool is_read = file_read(file.text, &text) == ERR_OK;
	buf_add_u8(&text, 0);

	char *rest = is_read && !text.failed ? (char *)text.data : file.text;
	size_t count = 0;
	for (const char *line; (line = strsep(&rest, "\n"));) {
		if (!*line || path_is_absent(line))
			continue;

		count++;
		if (visit)
			visit(context, line);
	}

	buf_finish(&text);
	return count;
}
