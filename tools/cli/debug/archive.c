#include "tools/cli/debug/archive.h"
#include "common/base/escape.h"
#include "common/base/file.h"
#include "common/base/secret.h"
#include "tools/cli/tar.h"
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

FILE *archive_add(struct debug_archive *archive, const char *format, ...)
{
	struct archive_file *file = archive->count < ARCHIVE_FILES_MAX
	                                    ? &archive->files[archive->count]
	                                    : NULL;
	FILE *out = file ? open_memstream(&file->text, &file->size) : NULL;
	va_list args;
	if (!out) {
		archive->has_failed = true;
		return archive->files[0].stream;
	}
	file->stream = out;
	archive->count++;
	va_start(args, format);
	vsnprintf(file->name, sizeof file->name, format, args);
	va_end(args);
	return out;
}

static bool close_stream(FILE *stream)
{
	bool ok = !ferror(stream);
	return fclose(stream) == 0 && ok;
}

/* The files are read with `tar -xO`, on a terminal. */
static bool write_text(FILE *out, const struct redactor *redactor, const struct archive_file *file)
{
	char *text = NULL;
	size_t size = 0;
	FILE *redacted = open_memstream(&text, &size);
	if (!redacted)
		return false;
	redact_secrets(redactor, file->text, file->size, redacted);
	bool ok = close_stream(redacted);
	if (ok)
		escape_write(out, text, size, "\n\t");
	free(text);
	return ok;
}

static bool write_file(struct buf *tar, const struct redactor *redactor,
                       const struct archive_file *file)
{
	char *text = NULL;
	size_t size = 0;
	FILE *out = open_memstream(&text, &size);
	if (!out)
		return false;
	bool ok = write_text(out, redactor, file);
	ok = close_stream(out) && ok;
	if (ok)
		tar_add_file(tar, &(struct tar_file){ .folder = "craton-debug",
		                                      .name = file->name,
		                                      .mode = 0600,
		                                      .content = { text, size } });
	free(text);
	return ok;
}

static bool pack_files(const struct debug_archive *archive, struct buf *tar)
{
	bool ok = true;
	for (size_t i = 0; ok && i < archive->count; i++)
		ok = fflush(archive->files[i].stream) == 0 &&
		     write_file(tar, archive->redactor, &archive->files[i]);
	tar_add_end(tar);
	return ok && !tar->failed;
}

enum err archive_write(const struct debug_archive *archive, const char *path,
                       struct complaint *complaint)
{
	struct buf tar;
	buf_init(&tar, SIZE_MAX);
	enum err err = ERR_OK;
	if (redactor_has_failed(archive->redactor))
		err = complain(complaint, ERR_TOO_BIG,
		               "%s: not written: the settings have too many values that may be "
		               "secret; correct them first",
		               path);
	else if (archive->has_failed || !pack_files(archive, &tar))
		err = complain(complaint, ERR_NO_MEMORY, "%s: not written: out of memory", path);
	else if (file_write(path, tar.data, tar.size, 0600) != ERR_OK)
		err = complain(complaint, ERR_IO, "%s: cannot be written: %s", path,
		               file_strerror(errno));
	buf_finish(&tar);
	return err;
}

void archive_finish(struct debug_archive *archive)
{
	for (size_t i = 0; i < archive->count; i++) {
		fclose(archive->files[i].stream);
		if (archive->files[i].text)
			secret_wipe(archive->files[i].text, archive->files[i].size);
		free(archive->files[i].text);
	}
	redactor_destroy(archive->redactor);
}
