#include "cli/debug/archive.h"
#include "base/escape.h"
#include "base/file.h"
#include "base/secret.h"
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define BLOCK_SIZE 512

/* pax(1), "ustar Interchange Format". Numbers are octal. */
struct tar_header {
	char name[100], mode[8], uid[8], gid[8], size[12], time[12], checksum[8], type, link[100], magic[6], version[2];
	char user[32], group[32], device[16], prefix[155], padding[12];
};
_Static_assert(sizeof(struct tar_header) == BLOCK_SIZE, "a header is one block");

static const char zeros[2 * BLOCK_SIZE];

FILE *archive_add(struct debug_archive *archive, const char *format, ...)
{
	struct archive_file *file = archive->count < ARCHIVE_FILES_MAX ? &archive->files[archive->count] : NULL;
	FILE *out = file ? open_memstream(&file->text, &file->size) : NULL;
	va_list args;
	if (!out) {
		archive->has_failed = true;
		return NULL;
	}
	archive->count++;
	va_start(args, format);
	vsnprintf(file->name, sizeof file->name, format, args);
	va_end(args);
	return out;
}

static void write_header(FILE *tar, const struct archive_file *file, size_t size)
{
	struct tar_header header = { .mode = "0000600", .uid = "0000000", .gid = "0000000", .type = '0', .magic = "ustar", .version = { '0', '0' },
	                             .prefix = "craton-debug" };
	uint8_t bytes[sizeof header];
	unsigned sum = 0;
	escape_controls(header.name, sizeof header.name, file->name);
	snprintf(header.size, sizeof header.size, "%011o", (unsigned)size);
	snprintf(header.time, sizeof header.time, "%011o", (unsigned)time(NULL));
	memset(header.checksum, ' ', sizeof header.checksum);
	memcpy(bytes, &header, sizeof bytes);
	for (size_t i = 0; i < sizeof bytes; i++)
		sum += bytes[i];
	snprintf(header.checksum, sizeof header.checksum, "%06o", sum & 0777777);
	fwrite(&header, sizeof header, 1, tar);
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

static bool write_file(FILE *tar, const struct redactor *redactor, const struct archive_file *file)
{
	char *text = NULL;
	size_t size = 0;
	FILE *out = open_memstream(&text, &size);
	if (!out)
		return false;
	bool ok = write_text(out, redactor, file);
	ok = close_stream(out) && ok;
	if (ok) {
		write_header(tar, file, size);
		fwrite(text, 1, size, tar);
		fwrite(zeros, 1, (BLOCK_SIZE - size % BLOCK_SIZE) % BLOCK_SIZE, tar);
	}
	free(text);
	return ok;
}

static bool pack_files(const struct debug_archive *archive, char **data, size_t *size)
{
	FILE *tar = open_memstream(data, size);
	bool ok = true;
	if (!tar)
		return false;
	for (size_t i = 0; ok && i < archive->count; i++)
		ok = write_file(tar, archive->redactor, &archive->files[i]);
	fwrite(zeros, sizeof zeros, 1, tar);
	return close_stream(tar) && ok;
}

enum err archive_write(const struct debug_archive *archive, const char *path, struct complaint *complaint)
{
	char *data = NULL;
	size_t size = 0;
	enum err err = ERR_OK;
	if (redactor_has_failed(archive->redactor))
		err = complain(complaint, ERR_TOO_BIG, "%s: not written: the settings have too many values that may be secret; correct them first", path);
	else if (archive->has_failed || !pack_files(archive, &data, &size))
		err = complain(complaint, ERR_NO_MEMORY, "%s: not written: out of memory", path);
	else if (file_write(path, data, size, 0600) != ERR_OK)
		err = complain(complaint, ERR_IO, "%s: cannot be written: %s", path, strerror(errno));
	free(data);
	return err;
}

void archive_finish(struct debug_archive *archive)
{
	for (size_t i = 0; i < archive->count; i++) {
		if (archive->files[i].text)
			secret_wipe(archive->files[i].text, archive->files[i].size);
		free(archive->files[i].text);
	}
	redactor_destroy(archive->redactor);
}
