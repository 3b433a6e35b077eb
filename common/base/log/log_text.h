/* Formats the text of a log line. common/base/log/log.h describes the format and the rules for
 * quoting. */
#pragma once
#include <stdarg.h>

/* The largest size of a log line's text, in bytes with the NUL. */
#define LOG_TEXT_SIZE 1024

/* Works like vsnprintf, but quotes and escapes the value of each key=value pair. The longest values
 * are shortened until the text fits. The result is UTF-8 without control characters. */
void log_text_format(char text[LOG_TEXT_SIZE], const char *format, va_list args)
	__attribute__((format(printf, 2, 0)));
