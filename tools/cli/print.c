#include "tools/cli/print.h"
#include "common/base/array.h"
#include "common/base/escape.h"
#include <assert.h>
#include <locale.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <wchar.h>

static void add_row(struct table *table)
{
	if (!ARRAY_RESERVE(table->cells, table->rows + 1))
		abort();
	memset(table->cells[table->rows++], 0, sizeof *table->cells);
	table->filled = 0;
}

void table_init(struct table *table, const char *titles)
{
	*table = (struct table){ 0 };
	add_row(table);
	for (const char *at = titles; at; at = strchr(at, ' ')) {
		at += *at == ' ';
		assert(table->columns < TABLE_COLUMNS_MAX);
		snprintf(table->cells[0][table->columns++], TABLE_CELL_SIZE, "%.*s",
		         (int)strcspn(at, " "), at);
	}
	table->filled = table->columns;
}

void table_add(struct table *table, const char *format, ...)
{
	va_list arguments;
	if (table->filled == table->columns)
		add_row(table);
	va_start(arguments, format);
	vsnprintf(table->cells[table->rows - 1][table->filled++], TABLE_CELL_SIZE, format,
	          arguments);
	va_end(arguments);
}

void table_add_rare(struct table *table, const char *title, const char *text)
{
	size_t rare = 0;
	while (rare < table->rare_columns && strcmp(table->rare_titles[rare], title) != 0)
		rare++;

	size_t column = table->columns + rare;
	assert(table->filled == table->columns && column < TABLE_COLUMNS_MAX);
	if (rare == table->rare_columns)
		table->rare_titles[table->rare_columns++] = title;

	snprintf(table->cells[table->rows - 1][column], TABLE_CELL_SIZE, "%s", text);
	if (!table->has_printed)
		snprintf(table->cells[0][column], TABLE_CELL_SIZE, "%s", title);
}

/* The columns that a cell takes on a terminal. Without the locale C.UTF-8, each character counts as
 * one. */
static int measure_width(const char *text)
{
	int width = 0;
	while (*text) {
		struct text_character character = escape_read_character(text);
		int columns = character.is_plain ? wcwidth((wchar_t)character.code)
		                                 : (int)(character.size * strlen("\\xNN"));
		width += columns < 0 ? 1 : columns;
		text += character.size;
	}
	return width;
}

static void widen_column(struct table *table, size_t column)
{
	for (size_t row = 0; row < table->rows; row++)
		if (measure_width(table->cells[row][column]) > table->widths[column])
			table->widths[column] = measure_width(table->cells[row][column]);
}

static void print_row(const struct table *table, size_t row, FILE *out)
{
	size_t columns = table->columns + table->rare_columns;
	for (size_t column = 0; column < columns; column++) {
		const char *cell = table->cells[row][column];
		if (column >= table->columns && !*cell)
			cell = "-";
		escape_write(out, cell, strlen(cell), "");
		if (column + 1 < columns)
			fprintf(out, "%*s  ", table->widths[column] - measure_width(cell), "");
	}
	fputc('\n', out);
}

void table_flush(struct table *table, FILE *out)
{
	locale_t utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0), before = uselocale(utf8);
	for (size_t column = 0; column < table->columns + table->rare_columns; column++)
		widen_column(table, column);
	for (size_t row = 0; row < table->rows; row++)
		print_row(table, row, out);
	table->rows = 0;
	table->has_printed = true;
	uselocale(before);
	if (utf8)
		freelocale(utf8);
}

void table_print(struct table *table, FILE *out)
{
	table_flush(table, out);
	free(table->cells);
	*table = (struct table){ 0 };
}
