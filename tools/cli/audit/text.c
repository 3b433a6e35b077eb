#include "tools/cli/audit/text.h"
#include "common/audit/claim.h"
#include "common/base/escape.h"
#include "common/base/text/format.h"
#include "tools/cli/audit/times.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum {
	CELL_TIME,
	CELL_CLIENT,
	CELL_ACTION,
	CELL_SLOT,
	CELL_NAME,
	CELL_COUNT,
	CELL_OUTCOME,
	CELL_DETAIL
};
_Static_assert(CELL_DETAIL + 1 == AUDIT_TABLE_COLUMNS, "a width for each column");

#define CELL_SIZE (AUDIT_DETAIL_SIZE + AUDIT_NAME_SIZE + 16)
#define CLIENT_PREFIX "craton:"
#define CUT_MARK "..."
#define NAME_WIDTH_MIN 4
#define DETAIL_WIDTH_MIN 10 /* with less room the column is left out */

/* A longer text shifts the rest of its own row only. */
static const size_t widths_max[AUDIT_TABLE_COLUMNS] = { 19, 24, 20, 10, 32, 10, 7, 0 };

struct audit_table_row {
	char cells[AUDIT_TABLE_COLUMNS][CELL_SIZE];
};

static size_t count_characters(const char *text)
{
	size_t count = 0;
	for (; *text; text += escape_read_character(text).size)
		count++;
	return count;
}

/* Quotes keep a label with blanks from looking like further columns. */
static void format_label(const char *label, char *cell)
{
	bool is_quoted = strpbrk(label, " \"") || strcmp(label, "-") == 0 ||
	                 strncmp(label, "id=", 3) == 0;
	size_t size = 0;
	if (is_quoted)
		cell[size++] = '"';
	for (; *label && size < CELL_SIZE - 4; label++) {
		if (is_quoted && (*label == '"' || *label == '\\'))
			cell[size++] = '\\';
		cell[size++] = *label;
	}
	snprintf(cell + size, CELL_SIZE - size, "%s", is_quoted ? "\"" : "");
}

static void format_name(const Craton__AuditRecord *record, char *cell)
{
	const ProtobufCBinaryData *id = record->key_id.len ? &record->key_id : &record->object;
	size_t size_max = (CELL_SIZE - sizeof "id=") / 2;
	if (*record->label)
		format_label(record->label, cell);
	else
		hex_write(stpcpy(cell, id->len ? "id=" : "-"), id->data,
		          id->len < size_max ? id->len : size_max);
}

const char *audit_shorten_client(const char *client)
{
	return client + (strncmp(client, CLIENT_PREFIX, strlen(CLIENT_PREFIX)) == 0
	                         ? strlen(CLIENT_PREFIX)
	                         : 0);
}

static void fill_row(const Craton__AuditRecord *record, struct audit_table_row *row)
{
	const char *client = audit_shorten_client(record->client);
	time_format_short(record->time_ms, row->cells[CELL_TIME]);
	if (record->chain == CRATON__AUDIT_CHAIN__AUDIT_USES) /* a sum is of a whole minute */
		row->cells[CELL_TIME][strlen(row->cells[CELL_TIME]) - strlen(":00")] = '\0';
	snprintf(row->cells[CELL_CLIENT], CELL_SIZE, "%s", *client ? client : "-");
	snprintf(row->cells[CELL_ACTION], CELL_SIZE, "%s", record->action);
	if (record->slot)
		snprintf(row->cells[CELL_SLOT], CELL_SIZE, "%" PRIu32, record->slot);
	else
		snprintf(row->cells[CELL_SLOT], CELL_SIZE, "-");
	format_name(record, row->cells[CELL_NAME]);
	snprintf(row->cells[CELL_COUNT], CELL_SIZE, "%" PRIu64, record->count);
	snprintf(row->cells[CELL_OUTCOME], CELL_SIZE, "%s", record->outcome);
	snprintf(row->cells[CELL_DETAIL], CELL_SIZE, "%s%s%s%s", *record->origin ? "from=" : "",
	         record->origin, *record->origin && *record->detail ? " " : "", record->detail);
}

/* A terminal cuts the detail, so there the KMIP client also follows the client's name. */
static void show_claim(const struct audit_table *table, const Craton__AuditRecord *record,
                       struct audit_table_row *row)
{
	struct audit_claim claim = audit_claim_find(record->detail);
	char *cell = row->cells[CELL_CLIENT];
	size_t size = strlen(cell);

	if (table->line_width && *claim.text)
		snprintf(cell + size, CELL_SIZE - size, "(%s)",
		         claim.text + strlen(AUDIT_CLAIM_KEY));
}

static void widen_columns(struct audit_table *table, const struct audit_table_row *row)
{
	for (size_t i = 0; i < CELL_DETAIL; i++) {
		size_t width = count_characters(row->cells[i]);
		if (width > table->widths[i] && width <= widths_max[i])
			table->widths[i] = width;
	}
}

static void cut_text(char *text, size_t width)
{
	if (count_characters(text) <= width)
		return;
	for (size_t i = strlen(CUT_MARK); i < width; i++)
		text += escape_read_character(text).size;
	memcpy(text, CUT_MARK, sizeof CUT_MARK);
}

/* A narrow terminal gets one blank between columns. */
static size_t choose_gap(const struct audit_table *table)
{
	return table->line_width && table->line_width < 100 ? 1 : 2;
}

/* One long name must not make every row wrap. */
static void narrow_names(struct audit_table *table)
{
	size_t others = 0;
	for (size_t i = 0; i < CELL_DETAIL; i++)
		others += i == CELL_NAME ? 0 : table->widths[i] + choose_gap(table);
	if (table->line_width && others + table->widths[CELL_NAME] > table->line_width)
		table->widths[CELL_NAME] = others + NAME_WIDTH_MIN < table->line_width
		                                   ? table->line_width - others
		                                   : NAME_WIDTH_MIN;
}

static void print_row(const struct audit_table *table, struct audit_table_row *row)
{
	char line[sizeof *row + 256];
	size_t size = 0, column = 0, start = 0;
	for (size_t i = 0; i < AUDIT_TABLE_COLUMNS && *row->cells[i]; i++) {
		size_t blanks = !i ? 0 : start > column ? start - column : 1;
		if (i == CELL_DETAIL && table->line_width) {
			if (column + blanks + DETAIL_WIDTH_MIN > table->line_width)
				break;
			cut_text(row->cells[i], table->line_width - column - blanks);
		}
		size += (size_t)snprintf(line + size, sizeof line - size, "%*s%s", (int)blanks, "",
		                         row->cells[i]);
		column += blanks + count_characters(row->cells[i]);
		start += table->widths[i] + choose_gap(table);
	}
	printf("%s\n", line);
}

static size_t measure_terminal(void)
{
	struct winsize size;
	return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 ? size.ws_col : 0;
}

void audit_table_print(struct audit_table *table, Craton__AuditRecord *const *records, size_t count)
{
	struct audit_table_row row, titles = { { "TIME (UTC)", "CLIENT", "ACTION", "SLOT", "NAME",
		                                 "COUNT", "OUTCOME", "DETAIL" } };
	table->line_width = measure_terminal();
	widen_columns(table, &titles);
	for (size_t i = 0; i < count; i++) {
		fill_row(records[i], &row);
		show_claim(table, records[i], &row);
		widen_columns(table, &row);
	}
	narrow_names(table);
	if (!table->has_titles)
		print_row(table, &titles);
	table->has_titles = true;
	for (size_t i = 0; i < count; i++) {
		fill_row(records[i], &row);
		show_claim(table, records[i], &row);
		print_row(table, &row);
	}
}
