/* The tar file (POSIX ustar) of `craton debug`. Its files are collected in memory and pass
 * redact_secrets when it is written, after every secret has been noted. */
#pragma once
#include "common/base/err.h"
#include "tools/cli/debug/redact.h"

#define ARCHIVE_FILES_MAX 256

struct archive_file {
	char name[100];
	FILE *stream;
	char *text;
	size_t size;
};
struct debug_archive {
	struct redactor *redactor;
	struct archive_file files[ARCHIVE_FILES_MAX];
	size_t count;
	bool has_failed; /* a file could not be added */
};

/* A stream for a further file; the archive closes it. Without memory archive_write fails, and the
 * result is the first file's stream, or NULL if there is none. */
FILE *archive_add(struct debug_archive *archive, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/* Writes the whole file with mode 0600, or nothing. */
enum err archive_write(const struct debug_archive *archive, const char *path,
                       struct complaint *complaint);
/* Also destroys the redactor. */
void archive_finish(struct debug_archive *archive);
