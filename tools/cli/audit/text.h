/*
 * Prints audit records as a table on stdout, in portions as they arrive.
 */
#pragma once
#include "common/audit/record.h"

#define AUDIT_TABLE_COLUMNS 8

/* The layout of the table, kept between calls of audit_table_print. Initialise it with zeros. */
struct audit_table {
	/* True once the column titles have been printed. */
	bool has_titles;

	/* The width of the terminal in characters, or 0 if stdout is not a terminal. */
	size_t line_width;

	size_t widths[AUDIT_TABLE_COLUMNS];
};

/*
 * Prints one row for each record. The first call also prints the column titles. On a terminal the
 * last column, which has the origin and the detail, is cut to fit the line.
 */
void audit_table_print(struct audit_table *table, Craton__AuditRecord *const *records,
                       size_t count);

/*
 * Returns `client` without its prefix "craton:", as the table shows it. The result points into
 * `client`.
 */
const char *audit_shorten_client(const char *client);
