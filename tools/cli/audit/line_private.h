/* The fields of a line, which line.c writes and line_parse.c reads. */
#pragma once
#include "tools/cli/audit/line.h"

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
	size_t offset; /* in Craton__AuditRecord */
	enum field_kind kind;
	bool is_in_notice;
};

extern const struct line_field line_fields[LINE_FIELD_COUNT];
extern const char *const line_type_names[LINE_NONE];

/* Whether CSV_GUARD comes before this text, at the start of a cell or after a semicolon. */
bool line_needs_guard(const char *text);
