/* Reading the lines of an export (line.h). */
#include "tools/cli/audit/line_private.h"
#include "common/base/escape.h"
#include "common/base/text/format.h"
#include "tools/cli/audit/times.h"
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#define BLANKS " \t\r\n"
#define CELL_SIZE AUDIT_DETAIL_SIZE

size_t line_read(FILE *in, char text[LINE_SIZE_MAX + 2])
{
	size_t size = 0;
	for (int byte = 0;
	     byte != '\n' && size <= LINE_SIZE_MAX && (byte = getc_unlocked(in)) != EOF;)
		text[size++] = (char)byte;
	text[size] = '\0';
	return ferror(in) ? 0 : size;
}

/* ---- from cells to a record */

static bool parse_number(const char *text, uint64_t max, uint64_t *out)
{
	char *end;
	errno = 0;
	*out = strtoull(text, &end, 10);
	return *text >= '0' && *text <= '9' && !*end && !errno && *out <= max;
}

static enum line_type parse_type(const char *text)
{
	enum line_type type = LINE_RECORD;
	while (type < LINE_NONE && strcmp(text, line_type_names[type]) != 0)
		type++;
	return type;
}

static bool parse_chain(const char *text, Craton__AuditChain *out)
{
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++) {
		*out = (Craton__AuditChain)i;
		if (strcmp(text, audit_chain_name(*out)) == 0)
			return true;
	}
	return false;
}

static bool parse_field(const struct line_field *field, char *cell, struct export_line *line)
{
	void *member = (char *)&line->record + field->offset;
	uint64_t slot = 0;
	switch (field->kind) {
	case FIELD_TYPE:
		return (line->type = parse_type(cell)) != LINE_NONE;
	case FIELD_CHAIN:
		return parse_chain(cell, member);
	case FIELD_NUMBER:
		return parse_number(cell, INT64_MAX - 1, member);
	case FIELD_SLOT:
		return parse_number(cell, UINT32_MAX, &slot) &&
		       (line->record.slot = (uint32_t)slot) == slot;
	case FIELD_TIME:
		return time_parse_exact(cell, member);
	case FIELD_TEXT:
		*(char **)member = cell;
		return true;
	case FIELD_BYTES:
	case FIELD_HASH:
		break;
	}
	ProtobufCBinaryData *bytes = member;
	*bytes = (ProtobufCBinaryData){ field->kind == FIELD_HASH ? SHA256_SIZE : strlen(cell) / 2,
		                        (uint8_t *)cell };
	return bytes->len <= AUDIT_KEY_ID_SIZE_MAX && strlen(cell) == 2 * bytes->len &&
	       hex_parse(bytes->data, bytes->len, cell);
}

static enum err parse_cells(struct export_line *line, const char *advice,
                            struct complaint *complaint)
{
	craton__audit_record__init(&line->record);
	for (size_t i = 0; i < LINE_FIELD_COUNT; i++) {
		const struct line_field *field = &line_fields[i];
		bool is_expected = field->is_in_notice || line->type == LINE_RECORD;
		if (is_expected ? !parse_field(field, line->cells[i], line)
		                : *line->cells[i] != '\0')
			return complain(complaint, ERR_MALFORMED,
			                "\"%s\" has a value that no export writes%s", field->name,
			                advice);
	}
	return ERR_OK;
}

/* ---- JSON */

static bool copy_member(const struct line_field *field, const json_t *value, char cell[CELL_SIZE])
{
	if (field->kind == FIELD_NUMBER || field->kind == FIELD_SLOT)
		return json_is_integer(value) && snprintf(cell, CELL_SIZE, "%" JSON_INTEGER_FORMAT,
		                                          json_integer_value(value)) > 0;
	if (!json_is_string(value) || json_string_length(value) >= CELL_SIZE)
		return false;
	memcpy(cell, json_string_value(value), json_string_length(value) + 1);
	return true;
}

/* Takes the members out of the object. */
static enum err copy_members(json_t *object, struct export_line *line, struct complaint *complaint)
{
	for (size_t i = 0; i < LINE_FIELD_COUNT; i++) {
		const struct line_field *field = &line_fields[i];
		*line->cells[i] = '\0';
		if (!field->is_in_notice && parse_type(line->cells[0]) != LINE_RECORD)
			continue;
		if (!copy_member(field, json_object_get(object, field->name), line->cells[i]))
			return complain(complaint, ERR_MALFORMED,
			                "the member \"%s\" is missing, or has a value that no "
			                "export writes",
			                field->name);
		json_object_del(object, field->name);
	}
	if (json_object_size(object) && parse_type(line->cells[0]) != LINE_NONE)
		return complain(complaint, ERR_MALFORMED,
		                "the member \"%.64s\" was added; if a collector did that, remove "
		                "it with `jq -c 'del(.NAME)'`",
		                json_object_iter_key(json_object_iter(object)));
	return ERR_OK;
}

static enum err parse_json(const char *text, struct export_line *line, struct complaint *complaint)
{
	json_error_t error;
	if (!text[1 + strspn(text + 1, BLANKS)])
		return complain(complaint, ERR_MALFORMED,
		                "a record is spread over several lines, or cut off; `jq -c .` puts "
		                "each on one line");
	json_t *object = json_loads(text, JSON_REJECT_DUPLICATES, &error);
	if (!object)
		return complain(complaint, ERR_MALFORMED, "the line was changed or cut off: %s",
		                error.text);
	enum err err = copy_members(object, line, complaint);
	json_decref(object);
	return err == ERR_OK ? parse_cells(line, "", complaint) : err;
}

/* ---- CSV */

static bool is_line_end(const char *at)
{
	return !at[strspn(at, "\r\n")];
}

/* The hash does not cover the guards, so they must be exactly those that an export writes. */
static bool remove_guards(const char *text, char cell[CELL_SIZE])
{
	size_t size = 0;
	for (bool is_start = true; *text; is_start = *text++ == ';') {
		bool is_guarded = is_start && *text == CSV_GUARD;
		text += is_guarded;
		if (!*text || size + 1 == CELL_SIZE ||
		    (is_start && is_guarded != line_needs_guard(text)))
			return false;
		cell[size++] = *text;
	}
	cell[size] = '\0';
	return true;
}

/* Moves *at to the separator or the end of the line. */
static bool read_cell(const char **at, const char *separators, char cell[CELL_SIZE])
{
	const char *next = *at;
	char text[2 * CELL_SIZE];
	bool is_quoted = *next == '"';
	size_t size = 0;
	for (next += is_quoted; !is_line_end(next) && (is_quoted || !strchr(separators, *next));
	     next++) {
		if (is_quoted && *next == '"' && *++next != '"') {
			is_quoted = false;
			break;
		}
		if (size + 1 == sizeof text)
			return false;
		text[size++] = *next;
	}
	text[size] = '\0';
	*at = next;
	return !is_quoted && remove_guards(text, cell);
}

static bool has_titles(const struct export_line *line)
{
	for (size_t i = 0; i < LINE_FIELD_COUNT; i++)
		if (strcmp(line->cells[i], line_fields[i].name) != 0)
			return false;
	return true;
}

static enum err parse_csv(const char *at, struct export_line *line, struct complaint *complaint)
{
	static const char advice[] = "; a spreadsheet changes times and numbers when it saves a "
				     "file, so verify the file as it was exported";
	bool is_utf8 = escape_is_utf8(at),
	     is_ours = read_cell(&at, ",;\t", line->cells[0]) && *at && strchr(",;\t", *at);
	bool is_title = is_ours && strcmp(line->cells[0], line_fields[0].name) == 0;
	if (!is_ours || (!is_title && parse_type(line->cells[0]) == LINE_NONE))
		return complain(complaint, ERR_MALFORMED,
		                "this is no line of `craton audit export`");
	const char separator[] = { *at, '\0' };
	size_t count = 1;
	while (count < LINE_FIELD_COUNT && *at == *separator &&
	       (at++, read_cell(&at, separator, line->cells[count])))
		count++;
	if (count < LINE_FIELD_COUNT || !is_line_end(at))
		return complain(complaint, ERR_MALFORMED,
		                "the row does not have the %d cells that an export writes: it was "
		                "changed or cut off",
		                LINE_FIELD_COUNT);
	if (!is_utf8)
		return complain(complaint, ERR_MALFORMED,
		                "the row is not in UTF-8; convert the file back with `iconv -f "
		                "LATIN1 -t UTF-8`, or export again");
	if (is_title)
		return has_titles(line) ? ERR_OK
		                        : complain(complaint, ERR_MALFORMED,
		                                   "the columns were renamed or moved; verify the "
		                                   "file as it was exported");
	return parse_cells(line, advice, complaint);
}

enum err line_parse(const char *text, size_t size, struct export_line *out,
                    struct complaint *complaint)
{
	out->type = LINE_NONE;
	if (bom_is_utf16(text, size))
		return complain(
			complaint, ERR_MALFORMED,
			"the file is in UTF-16; convert it with `iconv -f UTF-16 -t UTF-8`");
	if (strncmp(text, "\x1f\x8b", 2) == 0)
		return complain(
			complaint, ERR_MALFORMED,
			"the file is compressed; run `zcat -f FILE... | craton audit verify -`");
	if (strlen(text) != size)
		return complain(complaint, ERR_MALFORMED,
		                "the line has a NUL byte: the file is damaged, or no export");
	text += bom_size(text, size);
	text += strspn(text, BLANKS);
	if (*text == '[')
		return complain(
			complaint, ERR_MALFORMED,
			"the records are in a JSON array; `jq -c '.[]'` puts each on one line");
	if (size > LINE_SIZE_MAX)
		return complain(complaint, ERR_MALFORMED,
		                "the line has more than %d bytes, so it is no line of an export",
		                LINE_SIZE_MAX);
	if (!*text)
		return ERR_OK;
	return *text == '{' ? parse_json(text, out, complaint) : parse_csv(text, out, complaint);
}
