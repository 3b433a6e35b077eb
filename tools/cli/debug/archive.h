/*
 * The tar file (POSIX ustar) that `craton debug` writes. Its files are collected in memory. They
 * pass through redact_secrets only when the archive is written, because all secrets are known by
 * then.
 */
#pragma once
#include "common/base/err.h"
#include "tools/cli/debug/redact.h"

#define ARCHIVE_FILES_MAX 256

struct archive_file {
	char name[100];

	/* The memory stream that fills `text` and `size`. */
	FILE *stream;

	char *text;
	size_t size;
};
struct debug_archive {
	struct redactor *redactor;
	struct archive_file files[ARCHIVE_FILES_MAX];
	size_t count;

	/* True if a file could not be added. archive_write then fails. */
	bool has_failed;
};

/*
 * Adds a file whose name is given by the printf `format`, and returns the stream for its contents.
 * The archive closes the stream.
 *
 * If the archive is full or memory runs out, archive_write will fail. The result is then the first
 * file's stream, or NULL if the archive has no file.
 */
FILE *archive_add(struct debug_archive *archive, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/*
 * Removes the secrets from all files, and writes the archive to `path` with mode 0600. After an
 * error no partial archive is left.
 */
enum err archive_write(const struct debug_archive *archive, const char *path,
                       struct complaint *complaint);

/* Wipes and frees the archive's files, and destroys its redactor. */
void archive_finish(struct debug_archive *archive);
