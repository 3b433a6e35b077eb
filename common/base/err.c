#include "common/base/err.h"
#include "common/base/escape.h"
#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

const char *err_name(enum err err)
{
	static const char *const names[] = {
		[ERR_OK] = "ok",
		[ERR_CLOSED] = "closed",
		[ERR_TIMEOUT] = "timeout",
		[ERR_MALFORMED] = "malformed",
		[ERR_REFUSED] = "refused",
		[ERR_TOO_BIG] = "too-big",
		[ERR_NO_MEMORY] = "no-memory",
		[ERR_NOT_FOUND] = "not-found",
		[ERR_NOT_LEADER] = "not-leader",
		[ERR_BEHIND] = "behind",
		[ERR_BUSY] = "busy",
		[ERR_DAMAGED] = "damaged",
		[ERR_IO] = "io",
		[ERR_CONFIG] = "config",
		[ERR_TOKEN] = "token",
		[ERR_NOT_YET] = "not-yet",
		[ERR_USAGE] = "usage",
	};
	assert((size_t)err < sizeof names / sizeof *names);
	return names[err];
}

__attribute__((format(printf, 2, 0))) static void format_complaint(struct complaint *c, const char *format, va_list args)
{
	if (!c)
		return;
	char text[sizeof c->text];
	/* A line that is too long is cut: its beginning says what is wrong. */
	vsnprintf(text, sizeof text, format, args);
	/* One line, whatever a library's message quoted in it says; and names from files and certificates drive no terminal. */
	for (char *at = text; *at; at++)
		if (*at == '\n' || *at == '\r' || *at == '\t')
			*at = ' ';
	escape_controls(c->text, sizeof c->text, text);
}

enum err complain(struct complaint *c, enum err err, const char *format, ...)
{
	va_list args;
	va_start(args, format);
	format_complaint(c, format, args);
	va_end(args);
	return err;
}

void complaint_set(struct complaint *c, const char *format, ...)
{
	va_list args;
	va_start(args, format);
	format_complaint(c, format, args);
	va_end(args);
}
