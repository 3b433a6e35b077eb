#include "common/base/terminal/output.h"
#include "common/base/escape.h"
#include "common/base/file.h"
#include "common/base/terminal/last_error.h"
#include "common/base/terminal/output_filter.h"
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define LAYOUT "\n\t"   /* the control characters that a format may contain */
#define SMALL_SIZE 1024 /* bytes of a text that can be printed without free memory */

static output_filter *current_filter;

void output_set_filter(output_filter *filter)
{
	current_filter = filter;
}

static bool is_for_people(const FILE *out)
{
	return out == stdout || out == stderr;
}

/* The offset in the printed text of a place in the format; `size` if it is unknown. */
__attribute__((format(printf, 1, 0))) static size_t measure_offset(const char *format,
                                                                   const char *place, va_list args,
                                                                   size_t size)
{
	if (!place[1])
		return size - 1;
	char *prefix = strndup(format, (size_t)(place - format));
	if (!prefix)
		return size;
	va_list copy;
	va_copy(copy, args);
	int offset = vsnprintf(NULL, 0, prefix, copy);
	va_end(copy);
	free(prefix);
	return offset >= 0 && (size_t)offset < size ? (size_t)offset : size;
}

/* `text` is what printf made of the format. */
__attribute__((format(printf, 4, 0))) static void write_escaped(FILE *out, const char *text,
                                                                size_t size, const char *format,
                                                                va_list args)
{
	size_t written = 0;
	for (const char *place = strpbrk(format, LAYOUT); place && written < size;
	     place = strpbrk(place + 1, LAYOUT)) {
		size_t offset = measure_offset(format, place, args, size);
		if (offset < written || offset >= size || text[offset] != *place)
			continue;
		escape_write(out, text + written, offset - written, "");
		fputc(*place, out);
		written = offset + 1;
	}
	escape_write(out, text + written, size - written, "");
}

/* In one piece: stderr has no buffer, and the log writes to it too. */
static void write_filtered(FILE *out, const char *escaped)
{
	char *filtered = current_filter ? current_filter(escaped) : nullptr;
	const char *message = filtered ? filtered : escaped;

	fputs(message, out);
	if (out == stderr)
		last_error_note(message);
	free(filtered);
}

__attribute__((format(printf, 4, 0))) static void write_message(FILE *out, const char *text,
                                                                size_t size, const char *format,
                                                                va_list args)
{
	char *message = NULL;
	size_t message_size = 0;
	FILE *memory = open_memstream(&message, &message_size);
	write_escaped(memory ? memory : out, text, size, format, args);
	if (memory && fclose(memory) == 0 && message)
		write_filtered(out, message);
	free(message);
}

int output_vprintf(FILE *out, const char *format, va_list args)
{
	if (!is_for_people(out))
		return vfprintf(out, format, args);
	char small[SMALL_SIZE];
	va_list copy;
	va_copy(copy, args);
	int size = vsnprintf(small, sizeof small, format, copy);
	va_end(copy);
	char *large = NULL;
	if (size >= SMALL_SIZE) {
		va_copy(copy, args);
		size = vasprintf(&large, format, copy);
		va_end(copy);
	}
	if (size < 0)
		return size;
	write_message(out, large ? large : small, (size_t)size, format, args);
	free(large);
	return ferror(out) ? -1 : size;
}

int output_printf(FILE *out, const char *format, ...)
{
	va_list args;
	va_start(args, format);
	int size = output_vprintf(out, format, args);
	va_end(args);
	return size;
}

int output_lines(const char *text, FILE *out)
{
	if (!is_for_people(out))
		return fputs(text, out);

	char *filtered = current_filter ? current_filter(text) : nullptr;
	if (filtered)
		text = filtered;
	escape_write(out, text, strlen(text), LAYOUT);
	free(filtered);
	return ferror(out) ? EOF : 0;
}

bool output_sync(int fd, const char *path)
{
	struct stat status;
	char real[PATH_MAX];
	if (fstat(fd, &status) == 0 && !S_ISREG(status.st_mode))
		return true;
	return fsync(fd) == 0 && (!realpath(path, real) || file_sync_folder_of(real) ||
	                          errno == EACCES || errno == EINVAL);
}
