/* The text of a log line, from a format as common/base/log/log.h describes it. */
#pragma once
#include <stdarg.h>

#define LOG_TEXT_SIZE 1024 /* bytes, with the final NUL */

/* Like vsnprintf, but values are quoted, escaped and shortened. The result is UTF-8 without control
 * characters. */
void log_text_format(char text[LOG_TEXT_SIZE], const char *format, va_list args)
	__attribute__((format(printf, 2, 0)));
