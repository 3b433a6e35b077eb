#include "common/base/terminal/progress.h"
#include "common/base/terminal/output.h"
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define SHOW_AFTER_MS 1000
#define BETWEEN_MS 200
#define BETWEEN_LINES_MS 2000
#define CLEAR_LINE "\r\033[K"

void progress_begin(struct progress *progress)
{
	*progress = (struct progress){ .next_ms = clock_ms() + SHOW_AFTER_MS,
		                       .is_terminal = isatty(STDERR_FILENO) };
}

void progress_show(struct progress *progress, const char *format, ...)
{
	va_list arguments;
	int64_t now = clock_ms();
	if (!progress->is_terminal || now < progress->next_ms)
		return;
	fputs(CLEAR_LINE, stderr);
	va_start(arguments, format);
	output_vprintf(stderr, format, arguments);
	va_end(arguments);
	fflush(stderr);
	progress->is_shown = true;
	progress->next_ms = now + BETWEEN_MS;
}

void progress_end(struct progress *progress)
{
	if (progress->is_shown)
		fputs(CLEAR_LINE, stderr);
	progress->is_shown = false;
}

bool progress_take_line(struct progress_lines *lines, const char *text)
{
	if (!lines->next)
		lines->next = deadline_in(BETWEEN_LINES_MS);
	if (!deadline_passed(lines->next) ||
	    strncmp(lines->last, text, sizeof lines->last - 1) == 0)
		return false;
	snprintf(lines->last, sizeof lines->last, "%s", text);
	lines->next = deadline_in(BETWEEN_LINES_MS);
	return true;
}
