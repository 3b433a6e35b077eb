/* Tables whose columns stand below one another. */
#include "tools/cli/print.h"
#include "tests/check.h"
#include <stdlib.h>
#include <string.h>

static char *text;
static size_t text_size;

static void columns_are_measured_as_they_are_shown(void)
{
	static struct table table;
	FILE *out = open_memstream(&text, &text_size);
	table_init(&table, "A B");
	table_add(&table, "%s", "\x9b");
	table_add(&table, "%d", 1);
	table_add(&table, "%s", "üü");
	table_add(&table, "%s", "\n");
	table_print(&table, out);
	fclose(out);
	CU_ASSERT_STRING_EQUAL(text, "A     B\n\\x9b  1\nüü    \\x0a\n");
	free(text);
}

static void columns_are_as_wide_as_their_widest_cell(void)
{
	static struct table table;
	FILE *out = open_memstream(&text, &text_size);
	table_init(&table, "A B");
	table_add(&table, "%s", "long");
	table_add(&table, "%d", 1);
	table_add(&table, "%s", "s");
	table_add(&table, "%d", 2);
	table_print(&table, out);
	fclose(out);
	CU_ASSERT_STRING_EQUAL(text, "A     B\nlong  1\ns     2\n");
	free(text);
}

static void flushed_table_keeps_its_widths(void)
{
	static struct table table;
	FILE *out = open_memstream(&text, &text_size);
	table_init(&table, "A B");
	table_add(&table, "%s", "long");
	table_add(&table, "%d", 1);
	table_flush(&table, out);
	table_add(&table, "%s", "s");
	table_add(&table, "%d", 2);
	table_print(&table, out);
	fclose(out);
	CU_ASSERT_STRING_EQUAL(text, "A     B\nlong  1\ns     2\n");
	free(text);
}

static void long_cell_is_cut_but_no_row_is_left_out(void)
{
	static struct table table;
	char cell[2 * TABLE_CELL_SIZE];
	memset(cell, 'x', sizeof cell - 1);
	cell[sizeof cell - 1] = '\0';
	table_init(&table, "A");
	for (int i = 0; i < 1000; i++)
		table_add(&table, "%s", cell);
	CU_ASSERT_EQUAL(table.rows, 1001);
	CU_ASSERT_EQUAL(strlen(table.cells[1000][0]), TABLE_CELL_SIZE - 1);
}

TESTS("cli print",
      SAY(columns_are_measured_as_they_are_shown), SAY(flushed_table_keeps_its_widths),
      SAY(columns_are_as_wide_as_their_widest_cell),
      SAY(long_cell_is_cut_but_no_row_is_left_out))
