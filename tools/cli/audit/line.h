/* One line of an export (docs/audit.md): a JSON object, or a row of CSV (RFC 4180).
 *
 * In CSV an apostrophe is put before a text that a spreadsheet could take for a formula, also after
 * a semicolon, where some split cells. Reading removes it again. */
#pragma once
#include "common/audit/record.h"
#include "common/base/err.h"
#include <jansson.h>
#include <stdio.h>

#define LINE_SIZE_MAX 16384 /* bytes */
#define LINE_FIELD_COUNT 19

enum line_format { LINE_JSON, LINE_CSV };

/* A notice is no part of a chain. Of a record's fields it has `chain`, `number`, `count` and
 * `hash`: the chain goes on after the record with this number and hash. */
enum line_type {
	LINE_RECORD,
	LINE_GAP,  /* the `count` records up to `number` were pruned */
	LINE_FORK, /* the `count` records after `number` were lost in a restore or a recovery */
	LINE_NONE, /* a blank line, or the titles of CSV */
};

json_t *line_to_json(enum line_type type, const Craton__AuditRecord *record);
/* False without memory; the stream has its own errors. */
bool line_write(FILE *out, enum line_format format, enum line_type type,
                const Craton__AuditRecord *record);
void line_write_titles(FILE *out);
/* Whether an export in this format can begin with these bytes. */
bool line_can_begin_export(enum line_format format, const char *text, size_t size);

struct export_line {
	enum line_type type;
	/* points into `cells`; `hash`, and a record's `previous`, have SHA256_SIZE bytes */
	Craton__AuditRecord record;
	char cells[LINE_FIELD_COUNT][AUDIT_DETAIL_SIZE];
};

/* Takes either format, a byte order mark, CRLF, members in any order, and cells that are quoted or
 * separated by semicolons or tabs. `text` has `size` bytes and a NUL. ERR_MALFORMED. The hash is
 * not checked. */
enum err line_parse(const char *text, size_t size, struct export_line *out,
                    struct complaint *complaint);
/* Reads a line with its end, if it has one. 0 at the end of the file or after an error; more than
 * LINE_SIZE_MAX if it is too long. */
size_t line_read(FILE *in, char text[LINE_SIZE_MAX + 2]);
