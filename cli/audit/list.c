/* craton audit. */
#include "cli/audit/line.h"
#include "cli/audit/selection.h"
#include "cli/audit/session.h"
#include "cli/audit/text.h"
#include "cli/audit/timeline.h"
#include "cli/audit/times.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

struct audit_listing {
	struct audit_selection selection;
	struct audit_table table;
	bool is_resolved, has_records;
};

static bool accept_record(const void *data, const Craton__AuditRecord *record)
{
	const struct audit_listing *listing = data;
	return selection_accepts(&listing->selection, record);
}

static enum err show_records(void *data, Craton__AuditRecord *const *records, size_t count, struct complaint *complaint)
{
	struct audit_listing *listing = data;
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
	return errno == EPIPE ? complain(complaint, ERR_CONFIG, "%s", "") : complain(complaint, ERR_CONFIG, "stdout: %s", strerror(errno));
}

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
		err = timeline_read_pass(reader, &(struct timeline_sink){ accept_record, show_records, listing }, complaint);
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
