/* printf for what a person reads. On stdout and stderr, only the format can begin a new line: all
 * that the arguments add is escaped (common/base/escape.h). Other streams get the bytes as they
 * are. The results are those of stdio: negative for a failure. */
#pragma once
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>

int output_printf(FILE *out, const char *format, ...) __attribute__((format(printf, 2, 3)));
int output_vprintf(FILE *out, const char *format, va_list args)
	__attribute__((format(printf, 2, 0)));
/* For a text of several lines, such as help: its line ends and tabs are kept. */
int output_lines(const char *text, FILE *out);
/* Syncs an output that is a regular file, and its name unless the folder is out of reach. `path`
 * may be a link, such as /dev/stdout. False with errno. */
bool output_sync(int fd, const char *path);
