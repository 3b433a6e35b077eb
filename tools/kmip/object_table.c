#include "tools/kmip/object_table.h"
#include "common/base/text/format.h"
#include "common/base/text/shell_word.h"
#include <string.h>

/* A longer identifier or group shifts only its own line. */
#define COLUMN_WIDTH_MAX 64

#define ROW_FORMAT "%-*s  %-13s  %-11s  %-*s  %-16s  %-16s  %s\n"

/* A client can set any date, including one whose milliseconds would overflow. */
static bool is_date_shown(int64_t date_s)
{
	return date_s > INT64_MIN / 1000 && date_s < INT64_MAX / 1000;
}

static struct date_text format_date(int64_t date_s)
{
	if (!is_date_shown(date_s))
		return (struct date_text){ "-" };

	return date_format(date_s * 1000, "%Y-%m-%d %H:%M", "-");
}

/* A client can choose an identifier. The quotes keep one with spaces from imitating further
 * columns. */
static struct shell_word format_cell(const char *text)
{
	return *text ? shell_word_quote(text) : (struct shell_word){ "-" };
}

static int widen_column(int width, const char *text)
{
	int size = (int)strlen(format_cell(text).text);

	return size > width && size <= COLUMN_WIDTH_MAX ? size : width;
}

void object_table_print(FILE *out, const struct kmip_summary *list, size_t count)
{
	int id_width = widen_column(0, "IDENTIFIER");
	int group_width = widen_column(0, "GROUP");
	for (size_t i = 0; i < count; i++) {
		id_width = widen_column(id_width, list[i].id);
		group_width = widen_column(group_width, list[i].group);
	}

	fprintf(out, ROW_FORMAT, id_width, "IDENTIFIER", "TYPE", "STATE", group_width, "GROUP",
	        "CREATED (UTC)", "CHANGED (UTC)", "NAME");
	for (size_t i = 0; i < count; i++) {
		const struct kmip_summary *row = &list[i];
		fprintf(out, ROW_FORMAT, id_width, format_cell(row->id).text, row->type,
		        kmip_state_name(row->state), group_width, format_cell(row->group).text,
		        format_date(row->created_s).text, format_date(row->changed_s).text,
		        *row->name ? row->name : "-");
	}
}

static void put_optional_text(json_t *out, const char *name, const char *text)
{
	json_put(out, name, *text ? json_from_text(text) : json_null());
}

static void put_date(json_t *out, const char *name, int64_t date_s)
{
	json_put(out, name, is_date_shown(date_s) ? json_integer(date_s * 1000) : json_null());
}

void object_table_put_json(json_t *out, const struct kmip_summary *summary)
{
	json_put_text(out, "unique_id", summary->id);
	put_optional_text(out, "name", summary->name);
	json_put_text(out, "type", summary->type);
	json_put_text(out, "state", kmip_state_name(summary->state));
	put_optional_text(out, "group", summary->group);

	put_date(out, "created_ms", summary->created_s);
	put_date(out, "changed_ms", summary->changed_s);
	put_date(out, "activation_ms", summary->activation_s);
	put_date(out, "deactivation_ms", summary->deactivation_s);
	put_date(out, "compromise_ms", summary->compromise_s);
}
