/*
 * Writes and parses one line of an audit export (docs/audit.md). A line is a JSON object or a row
 * of CSV (RFC 4180).
 *
 * In CSV, the writer puts an apostrophe before any text that a spreadsheet could take for a
 * formula. It does so at the start of a cell, and after a semicolon, where some spreadsheets split
 * cells. The parser removes these apostrophes.
 */
#pragma once
#include "common/audit/record.h"
#include "common/base/err.h"
#include <jansson.h>
#include <stdio.h>

/* The length of the longest line that the parser accepts, in bytes. */
#define LINE_SIZE_MAX 16384

#define LINE_FIELD_COUNT 19

enum line_format { LINE_JSON, LINE_CSV };

/*
 * A line is an audit record or a notice, which reports missing records. A notice is not part of a
 * hash chain, and has only the fields `chain`, `number`, `count` and `hash`. The chain continues
 * after the record with that number and hash.
 */
enum line_type {
	LINE_RECORD,

	/* A notice that the `count` records up to and including `number` were pruned. */
	LINE_GAP,

	/* A notice that the `count` records after `number` were lost in a restore or a recovery. */
	LINE_FORK,

	/* A blank line, or the row of CSV with the column titles. */
	LINE_NONE,
};

/* Returns a record or a notice as a new JSON object, which the caller owns. */
json_t *line_to_json(enum line_type type, const Craton__AuditRecord *record);

/*
 * Writes a record or a notice to `out` as one line. Returns false if memory runs out. The caller
 * checks `out` for write errors.
 */
bool line_write(FILE *out, enum line_format format, enum line_type type,
                const Craton__AuditRecord *record);

/* Writes the row of CSV that has the column titles. */
void line_write_titles(FILE *out);

/* Returns true if the `size` bytes at `text` can be the start of an export in `format`. */
bool line_can_begin_export(enum line_format format, const char *text, size_t size);

struct export_line {
	enum line_type type;

	/*
	 * The parsed fields. Their strings and bytes point into `cells`. `hash` has SHA256_SIZE
	 * bytes, and so has `previous` unless the line is a notice.
	 */
	Craton__AuditRecord record;

	char cells[LINE_FIELD_COUNT][AUDIT_DETAIL_SIZE];
};

/*
 * Parses one line of JSON or CSV. `text` has `size` bytes, followed by a NUL. Returns ERR_MALFORMED
 * if it is not a line of an export. The record's hash is not verified.
 *
 * The parser accepts a byte order mark, CRLF, JSON members in any order, quoted cells, and
 * semicolons or tabs between cells.
 */
enum err line_parse(const char *text, size_t size, struct export_line *out,
                    struct complaint *complaint);

/*
 * Reads one line into `text`, including its newline if it has one, and returns its length. Returns
 * 0 at the end of the file or after a read error, and more than LINE_SIZE_MAX if the line is too
 * long.
 */
size_t line_read(FILE *in, char text[LINE_SIZE_MAX + 2]);
