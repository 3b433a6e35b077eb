/* craton audit. */
#include "common/audit/claim.h"
#include "tools/cli/audit/actions.h"
#include "tools/cli/audit/line.h"
#include "tools/cli/audit/selection.h"
#include "tools/cli/audit/reader.h"
#include "tools/cli/audit/text.h"
#include "tools/cli/audit/times.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define TIMELINE_WINDOW 4096

struct audit_listing {
	struct audit_selection selection;
	struct audit_table table;
	bool is_resolved, has_records;
};

static enum err show_records(struct audit_listing *listing, Craton__AuditRecord *const *records,
                             size_t count, struct complaint *complaint)
{
	bool is_json = listing->selection.options->json;
	listing->has_records = true;
	if (!is_json)
		audit_table_print(&listing->table, records, count);
	for (size_t i = 0; is_json && i < count; i++)
		if (!line_write(stdout, LINE_JSON, LINE_RECORD, records[i]))
			return complain(complaint, ERR_CONFIG, "out of memory");
	if (fflush(stdout) == 0 && !ferror(stdout))
		return ERR_OK;
	/* A pager or `head` that has seen enough is not worth a message. */
	return errno == EPIPE ? complain(complaint, ERR_CONFIG, "%s", "")
	                      : complain(complaint, ERR_CONFIG, "stdout: %s", strerror(errno));
}

/* ---- the records of both chains by minute, in bounded memory */

/* A use has no exact time, so within a minute the records are in the order of the log. That is
 * nearly the order of time. A record that is more than TIMELINE_WINDOW / 2 places from its time,
 * such as the sum of a node that was cut off for long, comes late. */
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
static enum err take_earliest(struct audit_reader *reader, Craton__AuditRecord **out,
                              struct complaint *complaint)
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
	memmove(window->records, window->records + count,
	        window->count * sizeof(Craton__AuditRecord *));
}

/* The nodes do not filter by the KMIP client. */
static bool is_selected(const struct audit_listing *listing, const Craton__AuditRecord *record)
{
	const char *name = listing->selection.options->kmip_client;
	if (name &&
	    strcmp(audit_claim_find(record->detail).text, audit_claim_format(name).text) != 0)
		return false;

	return selection_accepts(&listing->selection, record);
}

/* Reads to the end of the pass. Each selected record that it has taken is shown, also if reading
 * fails. */
static enum err show_pass(struct audit_listing *listing, struct audit_reader *reader,
                          struct complaint *complaint)
{
	struct timeline_window window = { .count = 0 };
	Craton__AuditRecord *record = NULL;
	enum err read_err = ERR_OK, show_err = ERR_OK;
	while (show_err == ERR_OK &&
	       (read_err = take_earliest(reader, &record, complaint)) == ERR_OK && record) {
		if (is_selected(listing, record))
			insert_record(&window, record);
		else
			craton__audit_record__free_unpacked(record, NULL);
		if (window.count == TIMELINE_WINDOW) {
			show_err = show_records(listing, window.records, TIMELINE_WINDOW / 2,
			                        complaint);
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
			fprintf(stderr, "craton: the cluster no longer has the %s before %s\n",
			        audit_chain_name((Craton__AuditChain)i),
			        time_format_short(chain->first > chain->last ? clock_wall_ms()
			                                                     : chain->first_ms,
			                          time));
	}
}

static void note_overtaken(struct audit_reader *reader)
{
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++) {
		if (reader->chains[i].overtaken)
			fprintf(stderr,
			        "craton: gap: %" PRIu64
			        " records of %s were pruned before they could be read\n",
			        reader->chains[i].overtaken,
			        audit_chain_name((Craton__AuditChain)i));
		reader->chains[i].overtaken = 0;
	}
}

/* A misspelt action must not pass for one that never happened. The trail is searched first, because
 * the nodes of another release may record actions that this program does not know. */
static enum err check_action(const struct audit_listing *listing, struct complaint *complaint)
{
	const char *action = listing->selection.options->action;
	if (!action || listing->has_records || audit_action_is_known(action))
		return ERR_OK;

	return complain(complaint, ERR_CONFIG,
	                "--action %.80s: there is no such action; give one from audit.md, such as "
	                "key.rotate, or its first word",
	                action);
}

static enum err list_pass(struct audit_reader *reader, void *data, struct complaint *complaint)
{
	struct audit_listing *listing = data;
	enum err err = audit_reader_begin_pass(reader, complaint);
	if (err == ERR_OK && !listing->is_resolved &&
	    (err = selection_resolve(&listing->selection, reader, complaint)) == ERR_OK) {
		listing->is_resolved = true;
		note_retention(reader, listing->selection.filter.since_ms);
	}
	if (err == ERR_OK)
		err = show_pass(listing, reader, complaint);
	note_overtaken(reader);
	return err == ERR_OK ? check_action(listing, complaint) : err;
}

COMMAND(audit_run)(const struct options *options, struct complaint *complaint)
{
	struct audit_listing listing = { .is_resolved = false };
	if (selection_parse(&listing.selection, options, complaint) != ERR_OK)
		return ERR_CONFIG;
	json_result_drop();
	enum err err = audit_session_run(options, fileno(stdout), list_pass, &listing, complaint);
	if (err == ERR_OK && !listing.has_records && !options->json)
		fprintf(stderr, "craton: no record matches\n");
	return err;
}
