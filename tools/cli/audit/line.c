#include "common/base/array.h"
#include "common/base/text/format.h"
#include "common/base/text/json_output.h"
#include "tools/cli/audit/line_private.h"
#include "tools/cli/audit/times.h"
#include <inttypes.h>
#include <string.h>

#define FIELD(name, member, kind, is_in_notice) \
	{ name, offsetof(Craton__AuditRecord, member), kind, is_in_notice }

const struct line_field line_fields[LINE_FIELD_COUNT] = {
	{ "type", 0, FIELD_TYPE, true },
	FIELD("chain", chain, FIELD_CHAIN, true),
	FIELD("number", number, FIELD_NUMBER, true),
	FIELD("time", time_ms, FIELD_TIME, false),
	FIELD("client", client, FIELD_TEXT, false),
	FIELD("origin", origin, FIELD_TEXT, false),
	FIELD("program", program, FIELD_TEXT, false),
	FIELD("node", node, FIELD_TEXT, false),
	FIELD("action", action, FIELD_TEXT, false),
	FIELD("slot", slot, FIELD_SLOT, false),
	FIELD("label", label, FIELD_TEXT, false),
	FIELD("key_id", key_id, FIELD_BYTES, false),
	FIELD("object", object, FIELD_BYTES, false),
	FIELD("count", count, FIELD_NUMBER, true),
	FIELD("outcome", outcome, FIELD_TEXT, false),
	FIELD("detail", detail, FIELD_TEXT, false),
	FIELD("index", index, FIELD_NUMBER, false),
	FIELD("previous", previous, FIELD_HASH, false),
	FIELD("hash", hash, FIELD_HASH, true),
};

const char *const line_type_names[LINE_NONE] = { [LINE_RECORD] = "record",
	                                         [LINE_GAP] = "gap",
	                                         [LINE_FORK] = "fork" };

#define FORMATTED_SIZE (2 * AUDIT_KEY_ID_SIZE_MAX + 1)

static bool has_common_start(const char *start, const char *text, size_t size)
{
	return memcmp(start, text, size < strlen(start) ? size : strlen(start)) == 0;
}

bool line_can_begin_export(enum line_format format, const char *text, size_t size)
{
	if (format == LINE_CSV)
		return has_common_start("type,chain,number,time,", text, size);
	for (size_t type = 0; type < LINE_NONE; type++) {
		char start[64];
		snprintf(start, sizeof start, "{\"type\":\"%s\",\"chain\":", line_type_names[type]);
		if (has_common_start(start, text, size))
			return true;
	}
	return false;
}

static const void *locate_field(const struct line_field *field, const Craton__AuditRecord *record)
{
	return (const char *)record + field->offset;
}

static uint64_t get_number(const struct line_field *field, const Craton__AuditRecord *record)
{
	return field->kind == FIELD_SLOT ? record->slot
	                                 : *(const uint64_t *)locate_field(field, record);
}

static const char *format_field(const struct line_field *field, enum line_type type,
                                const Craton__AuditRecord *record, char text[FORMATTED_SIZE])
{
	const ProtobufCBinaryData *bytes = locate_field(field, record);
	switch (field->kind) {
	case FIELD_TYPE:
		return line_type_names[type];
	case FIELD_CHAIN:
		return audit_chain_name(record->chain);
	case FIELD_TIME:
		return time_format_exact(record->time_ms, text);
	case FIELD_TEXT:
		return *(char *const *)locate_field(field, record);
	case FIELD_BYTES:
	case FIELD_HASH:
		return hex_write(text, bytes->data,
		                 bytes->len < AUDIT_KEY_ID_SIZE_MAX ? bytes->len
		                                                    : AUDIT_KEY_ID_SIZE_MAX);
	case FIELD_NUMBER:
	case FIELD_SLOT:
		break;
	}
	snprintf(text, FORMATTED_SIZE, "%" PRIu64, get_number(field, record));
	return text;
}

json_t *line_to_json(enum line_type type, const Craton__AuditRecord *record)
{
	json_t *object = json_object();
	for (const struct line_field *field = line_fields; field < line_fields + LINE_FIELD_COUNT;
	     field++) {
		char text[FORMATTED_SIZE];
		if (type != LINE_RECORD && !field->is_in_notice)
			continue;
		if (field->kind == FIELD_NUMBER || field->kind == FIELD_SLOT)
			json_put_unsigned(object, field->name, get_number(field, record));
		else
			json_put_text(object, field->name, format_field(field, type, record, text));
	}
	return object;
}

/* Spreadsheets skip blanks and quotes before a formula, and some take the full-width signs too. */
bool line_needs_guard(const char *text)
{
	static const char *const wide_signs[] = { "\uff1d", "\uff0b", "\uff0d", "\uff20" };
	for (size_t i = 0; i < COUNT(wide_signs); i++)
		if (strncmp(text, wide_signs[i], strlen(wide_signs[i])) == 0)
			return true;
	return *text && strchr("=+-@ \t\r\n\"'", *text);
}

static void write_cell(FILE *out, const char *text)
{
	bool is_quoted = strpbrk(text, "\",; \t\r\n") != NULL;
	if (is_quoted)
		fputc('"', out);
	for (const char *at = text; *at; at++) {
		if ((at == text || at[-1] == ';') && line_needs_guard(at))
			fputc(CSV_GUARD, out);
		if (*at == '"')
			fputc('"', out);
		fputc(*at, out);
	}
	if (is_quoted)
		fputc('"', out);
}

static void end_cell(FILE *out, size_t i)
{
	if (i + 1 < LINE_FIELD_COUNT)
		fputc(',', out);
	else
		fwrite("\r\n", 1, 2, out);
}

void line_write_titles(FILE *out)
{
	for (size_t i = 0; i < LINE_FIELD_COUNT; i++) {
		write_cell(out, line_fields[i].name);
		end_cell(out, i);
	}
}

bool line_write(FILE *out, enum line_format format, enum line_type type,
                const Craton__AuditRecord *record)
{
	if (format == LINE_JSON)
		return json_write(out, line_to_json(type, record), 0);
	for (size_t i = 0; i < LINE_FIELD_COUNT; i++) {
		char text[FORMATTED_SIZE];
		if (type == LINE_RECORD || line_fields[i].is_in_notice)
			write_cell(out, format_field(&line_fields[i], type, record, text));
		end_cell(out, i);
	}
	return true;
}
