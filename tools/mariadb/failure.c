/* SPDX-License-Identifier: GPL-2.0-only */
#include "tools/mariadb/failure.h"
#include <stdarg.h>
#include <stdio.h>

void failure_set(struct failure *failure, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(failure->text, sizeof failure->text, format, arguments);
	va_end(arguments);
	failure->cause = CAUSE_OTHER;
	failure->is_transient = false;
	for (char *next = failure->text; *next; next++)
		if ((unsigned char)*next < ' ' || *next == 0x7f)
			*next = '?';
}
