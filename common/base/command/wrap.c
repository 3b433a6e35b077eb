/* Breaks help texts into lines that fit a terminal. The texts are ASCII: a byte is a column. */
#include "common/base/command/command_private.h"
#include <string.h>

#define ROW_INDENT "  "
#define COLUMN_GAP "  "

/* Returns the size of the leading spaces and the first word of `text`. A command in backquotes
 * counts as one word, unless it is longer than `width`. */
static size_t measure_word(const char *text, size_t width)
{
	size_t spaces = strspn(text, " ");
	const char *word = text + spaces;
	size_t size = strcspn(word, " \n");
	if (*word != '`')
		return spaces + size;

	size_t quoted_size = 1 + strcspn(word + 1, "`\n");
	quoted_size += strcspn(word + quoted_size, " \n");
	return spaces + (quoted_size <= width ? quoted_size : size);
}

/* Returns the size of the words that fit into `width`. The first word is always included. */
static size_t measure_line(const char *text, size_t width)
{
	size_t size = measure_word(text, width);

	while (text[size] == ' ') {
		size_t longer_size = size + measure_word(text + size, width);
		if (longer_size > width)
			break;
		size = longer_size;
	}
	return size;
}

void command_print_wrapped(const char *text, size_t indent, FILE *out)
{
	for (;;) {
		size_t size = measure_line(text, COMMAND_HELP_COLUMNS - indent);
		fprintf(out, "%.*s\n", (int)size, text);

		text += size;
		text += strspn(text, " ");
		if (*text == '\0' || *text == '\n')
			return;
		fprintf(out, "%*s", (int)indent, "");
	}
}

void command_print_row(const char *term, const char *text, size_t column, FILE *out)
{
	size_t term_width = column - strlen(ROW_INDENT COLUMN_GAP);

	if (strlen(term) <= term_width)
		fprintf(out, ROW_INDENT "%-*s" COLUMN_GAP, (int)term_width, term);
	else
		fprintf(out, ROW_INDENT "%s\n%*s", term, (int)column, "");
	command_print_wrapped(text, column, out);
}

/* Returns the offset of the second column in a row of a table, or 0 for a line of prose. */
static size_t find_second_column(const char *line)
{
	const char *gap = memmem(line, strcspn(line, "\n"), COLUMN_GAP, strlen(COLUMN_GAP));
	if (!gap)
		return 0;

	size_t column = (size_t)(gap - line) + strspn(gap, " ");
	return column <= COMMAND_HELP_COLUMNS / 2 ? column : 0;
}

void command_print_lines(const char *text, FILE *out)
{
	while (*text) {
		size_t column = find_second_column(text);
		fprintf(out, "%.*s", (int)column, text);
		command_print_wrapped(text + column, column, out);

		text += strcspn(text, "\n");
		if (*text == '\n')
			text++;
	}
}
