/* Answers for people (a table) and for programs (JSON). */
#pragma once
#include "common/base/text/json_output.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#define TABLE_COLUMNS_MAX 16
#define TABLE_CELL_SIZE 80

/* Cells are gathered, then printed in columns as wide as they need. */
struct table {
	size_t columns, rows, filled;
	size_t rare_columns; /* the number of columns that table_add_rare has added */
	const char *rare_titles[TABLE_COLUMNS_MAX];
	bool has_printed; /* true once the titles are printed */
	int widths[TABLE_COLUMNS_MAX]; /* column widths of the rows that were printed */
	char (*cells)[TABLE_COLUMNS_MAX][TABLE_CELL_SIZE];
};
/* The column titles, separated by blanks. */
void table_init(struct table *table, const char *titles);
/* The next cell, from left to right, then the next row. A longer text is cut. Aborts without memory. */
void table_add(struct table *table, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Adds a further cell to the complete row. Its column appears only if a row has such a cell, and other rows then show "-".
 * `title` is not copied. */
void table_add_rare(struct table *table, const char *title, const char *text);
/* Prints the rows so far and forgets them, for a table of any length. Columns only get wider. */
void table_flush(struct table *table, FILE *out);
/* Frees the cells. */
void table_print(struct table *table, FILE *out);
