/* Audit records as a table on stdout, printed as they come. */
#pragma once
#include "common/audit/record.h"

#define AUDIT_TABLE_COLUMNS 8

/* Begins as zeros. */
struct audit_table {
	bool has_titles;
	size_t line_width; /* the terminal's columns; 0 if stdout is no terminal */
	size_t widths[AUDIT_TABLE_COLUMNS];
};

/* The first call prints the titles. On a terminal the last column, with the detail and the origin,
 * is cut at the end of the line. */
void audit_table_print(struct audit_table *table, Craton__AuditRecord *const *records,
                       size_t count);
/* A record's client as the table shows it; points into `client`. */
const char *audit_shorten_client(const char *client);
