/* Prints text for people to read, so that untrusted values cannot forge lines or control the
 * terminal. On stdout and stderr, control characters in the arguments are escaped
 * (common/base/escape.h), and only the format can begin a new line. Other streams get the bytes
 * unchanged. */
#pragma once
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>

/* Works like fprintf. If `out` is stdout or stderr, control characters and invalid UTF-8 in the
 * arguments are written as \xNN. Returns a negative number on failure. */
int output_printf(FILE *out, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Works like output_printf, but takes a va_list. */
int output_vprintf(FILE *out, const char *format, va_list args)
	__attribute__((format(printf, 2, 0)));

/* Prints a text of several lines, such as a help text. On stdout and stderr, control characters
 * other than newlines and tabs are escaped. Returns a negative number on failure. */
int output_lines(const char *text, FILE *out);

/* Syncs a command's output to disk if `fd` is a regular file. The folder that contains `path` is
 * synced too, unless it is inaccessible. `path` may be a symbolic link, such as /dev/stdout.
 * Returns false and sets errno on failure. */
bool output_sync(int fd, const char *path);
