/*
 * The table of the fields in a line of an audit export. line.c writes them, and line_parse.c reads
 * them.
 */
#pragma once
#include "tools/cli/audit/line.h"

/* The character that keeps a spreadsheet from taking the text after it for a formula. */
#define CSV_GUARD '\''

enum field_kind {
	FIELD_TYPE,
	FIELD_CHAIN,
	FIELD_NUMBER,
	FIELD_SLOT,
	FIELD_TIME,
	FIELD_TEXT,
	FIELD_BYTES,
	FIELD_HASH
};

struct line_field {
	const char *name;

	/* The offset of the field's value in a Craton__AuditRecord. */
	size_t offset;

	enum field_kind kind;

	/* True if the notices of gaps and forks have this field too, and not only records. */
	bool is_in_notice;
};

extern const struct line_field line_fields[LINE_FIELD_COUNT];
extern const char *const line_type_names[LINE_NONE];

/*
 * Returns true if a spreadsheet could take `text` for a formula. CSV_GUARD must then precede the
 * text when it stands at the start of a cell or after a semicolon.
 */
bool line_needs_guard(const char *text);
