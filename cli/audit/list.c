/* craton audit. */
#include "base/escape.h"
#include "base/text/format.h"
#include "cli/audit/line.h"
#include "cli/audit/selection.h"
#include "cli/audit/session.h"
#include "cli/audit/times.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define TIMELINE_WINDOW 4096

enum { CELL_TIME, CELL_CLIENT, CELL_ACTION, CELL_SLOT, CELL_NAME, CELL_COUNT, CELL_OUTCOME, CELL_DETAIL, AUDIT_TABLE_COLUMNS };

#define CELL_SIZE (AUDIT_DETAIL_SIZE + AUDIT_NAME_SIZE + 16)
#define CLIENT_PREFIX "craton:"
#define CUT_MARK "..."
#define NAME_WIDTH_MIN 4
#define DETAIL_WIDTH_MIN 10 /* with less room the column is left out */

/* A longer text shifts the rest of its own row only. */
static const size_t widths_max[AUDIT_TABLE_COLUMNS] = { 19, 24, 20, 10, 32, 10, 7, 0 };

struct audit_row {
	char cells[AUDIT_TABLE_COLUMNS][CELL_SIZE];
};

/* Begins as zeros. */
struct audit_table {
	bool has_titles;
	size_t line_width; /* the terminal's columns; 0 if stdout is no terminal */
	size_t widths[AUDIT_TABLE_COLUMNS];
};

struct audit_listing {
	struct audit_selection selection;
	struct audit_table table;
	bool is_resolved, has_records;
};

/* ---- a table on stdout, printed as the records come */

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
	bool is_quoted = strpbrk(label, " \"") || strcmp(label, "-") == 0 || strncmp(label, "id=", 3) == 0;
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
	size_t size = (CELL_SIZE - sizeof "id=") / 2;
	if (*record->label)
		format_label(record->label, cell);
	else
		hex_write(stpcpy(cell, id->len ? "id=" : "-"), id->data, id->len < size ? id->len : size);
}

static void fill_row(const Craton__AuditRecord *record, struct audit_row *row)
{
	const char *client = record->client + (strncmp(record->client, CLIENT_PREFIX, strlen(CLIENT_PREFIX)) == 0 ? strlen(CLIENT_PREFIX) : 0);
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
	snprintf(row->cells[CELL_DETAIL], CELL_SIZE, "%s%s%s%s", *record->origin ? "from=" : "", record->origin, *record->origin && *record->detail ? " " : "",
	         record->detail);
}

static void widen_columns(struct audit_table *table, const struct audit_row *row)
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
		table->widths[CELL_NAME] = others + NAME_WIDTH_MIN < table->line_width ? table->line_width - others : NAME_WIDTH_MIN;
}

static void print_row(const struct audit_table *table, struct audit_row *row)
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
		size += (size_t)snprintf(line + size, sizeof line - size, "%*s%s", (int)blanks, "", row->cells[i]);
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

/* The first call prints the titles. On a terminal the last column, with the detail and the origin, is cut at the end of the line. */
static void print_table(struct audit_table *table, Craton__AuditRecord *const *records, size_t count)
{
	struct audit_row row, titles = { { "TIME (UTC)", "CLIENT", "ACTION", "SLOT", "NAME", "COUNT", "OUTCOME", "DETAIL" } };
	table->line_width = measure_terminal();
	widen_columns(table, &titles);
	for (size_t i = 0; i < count; i++) {
		fill_row(records[i], &row);
		widen_columns(table, &row);
	}
	narrow_names(table);
	if (!table->has_titles)
		print_row(table, &titles);
	table->has_titles = true;
	for (size_t i = 0; i < count; i++) {
		fill_row(records[i], &row);
		print_row(table, &row);
	}
}

static enum err show_records(struct audit_listing *listing, Craton__AuditRecord *const *records, size_t count, struct complaint *complaint)
{
	bool is_json = listing->selection.options->json;
	listing->has_records = true;
	if (!is_json)
		print_table(&listing->table, records, count);
	for (size_t i = 0; is_json && i < count; i++)
		if (!line_write(stdout, LINE_JSON, LINE_RECORD, records[i]))
			return complain(complaint, ERR_CONFIG, "out of memory");
	if (fflush(stdout) == 0 && !ferror(stdout))
		return ERR_OK;
	/* A pager or `head` that has seen enough is not worth a message. */
	return errno == EPIPE ? complain(complaint, ERR_CONFIG, "%s", "") : complain(complaint, ERR_CONFIG, "stdout: %s", strerror(errno));
}

/* ---- the records of both chains by minute, in bounded memory */

/* A use has no exact time, so within a minute the records are in the order of the log. That is nearly the order of time. A record that is more than
 * TIMELINE_WINDOW / 2 places from its time, such as the sum of a node that was cut off for long, comes late. */
struct timeline_window {
	Craton__AuditRecord *records[TIMELINE_WINDOW]; /* sorted */
	size_t count;
};

static bool is_earlier(const Craton__AuditRecord *a, const Craton__AuditRecord *b)
{
	int64_t a_minute = a->time_ms / TIME_MINUTE_MS, b_minute = b->time_ms / TIME_MINUTE_MS;
	return a_minute != b_minute ? a_minute < b_minute : a->index < b->index;
}

/* *out is NULL at the end of the pass. */
static enum err take_earliest(struct audit_reader *reader, Craton__AuditRecord **out, struct complaint *complaint)
{
	const Craton__AuditRecord *earliest = NULL, *next;
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++) {
		enum err err = audit_reader_peek(reader, (Craton__AuditChain)i, &next, complaint);
		if (err != ERR_OK)
			return err;
		if (next && (!earliest || is_earlier(next, earliest)))
			earliest = next;
	}
	*out = earliest ? audit_reader_take(reader, earliest->chain) : NULL;
	return ERR_OK;
}

static void insert_record(struct timeline_window *window, Craton__AuditRecord *record)
{
	size_t place = window->count++;
	for (; place && is_earlier(record, window->records[place - 1]); place--)
		window->records[place] = window->records[place - 1];
	window->records[place] = record;
}

static void drop_oldest(struct timeline_window *window, size_t count)
{
	for (size_t i = 0; i < count; i++)
		craton__audit_record__free_unpacked(window->records[i], NULL);
	window->count -= count;
	memmove(window->records, window->records + count, window->count * sizeof(Craton__AuditRecord *));
}

/* Reads to the end of the pass. Each selected record that it has taken is shown, also if reading fails. */
static enum err show_pass(struct audit_listing *listing, struct audit_reader *reader, struct complaint *complaint)
{
	struct timeline_window window = { .count = 0 };
	Craton__AuditRecord *record = NULL;
	enum err read_err = ERR_OK, show_err = ERR_OK;
	while (show_err == ERR_OK && (read_err = take_earliest(reader, &record, complaint)) == ERR_OK && record) {
		if (selection_accepts(&listing->selection, record))
			insert_record(&window, record);
		else
			craton__audit_record__free_unpacked(record, NULL);
		if (window.count == TIMELINE_WINDOW) {
			show_err = show_records(listing, window.records, TIMELINE_WINDOW / 2, complaint);
			drop_oldest(&window, TIMELINE_WINDOW / 2);
		}
	}
	if (show_err == ERR_OK && window.count)
		show_err = show_records(listing, window.records, window.count, complaint);
	drop_oldest(&window, window.count);
	return show_err != ERR_OK ? show_err : read_err;
}

/* ---- the command */

/* An empty answer must not be taken for proof that nothing happened. */
static void note_retention(const struct audit_reader *reader, int64_t since_ms)
{
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++) {
		const struct reader_chain *chain = &reader->chains[i];
		char time[TIME_TEXT_SIZE];
		if (chain->first > 1 && (chain->first > chain->last || since_ms < chain->first_ms))
			fprintf(stderr, "craton: the cluster no longer has the %s before %s\n", audit_chain_name((Craton__AuditChain)i),
			        time_format_short(chain->first > chain->last ? clock_wall_ms() : chain->first_ms, time));
	}
}

static void note_overtaken(struct audit_reader *reader)
{
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++) {
		if (reader->chains[i].overtaken)
			fprintf(stderr, "craton: gap: %" PRIu64 " records of %s were pruned before they could be read\n", reader->chains[i].overtaken,
			        audit_chain_name((Craton__AuditChain)i));
		reader->chains[i].overtaken = 0;
	}
}

static enum err list_pass(struct audit_reader *reader, void *data, struct complaint *complaint)
{
	struct audit_listing *listing = data;
	enum err err = audit_reader_begin_pass(reader, complaint);
	if (err == ERR_OK && !listing->is_resolved && (err = selection_resolve(&listing->selection, reader, complaint)) == ERR_OK) {
		listing->is_resolved = true;
		note_retention(reader, listing->selection.filter.since_ms);
	}
	if (err == ERR_OK)
		err = show_pass(listing, reader, complaint);
	note_overtaken(reader);
	return err;
}

int audit_run(const struct options *options)
{
	struct complaint complaint = { "" };
	struct audit_listing listing = { .is_resolved = false };
	struct audit_session session;
	if (selection_parse(&listing.selection, options, &complaint) != ERR_OK || audit_session_open(&session, options->conf, &complaint) != ERR_OK)
		return command_failed(&complaint);
	enum err err = audit_session_run(&session, options->follow, list_pass, &listing, &complaint);
	audit_session_close(&session);
	if (err != ERR_OK)
		return *complaint.text ? command_failed(&complaint) : COMMAND_FAILED;
	if (!listing.has_records && !options->json)
		fprintf(stderr, "craton: no record matches\n");
	return COMMAND_OK;
}
