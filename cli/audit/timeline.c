#include "cli/audit/timeline.h"
#include "cli/audit/times.h"
#include <string.h>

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

enum err timeline_read_pass(struct audit_reader *reader, const struct timeline_sink *sink, struct complaint *complaint)
{
	struct timeline_window window = { .count = 0 };
	Craton__AuditRecord *record = NULL;
	enum err read_err = ERR_OK, show_err = ERR_OK;
	while (show_err == ERR_OK && (read_err = take_earliest(reader, &record, complaint)) == ERR_OK && record) {
		if (!sink->accepts || sink->accepts(sink->data, record))
			insert_record(&window, record);
		else
			craton__audit_record__free_unpacked(record, NULL);
		if (window.count == TIMELINE_WINDOW) {
			show_err = sink->show(sink->data, window.records, TIMELINE_WINDOW / 2, complaint);
			drop_oldest(&window, TIMELINE_WINDOW / 2);
		}
	}
	if (show_err == ERR_OK && window.count)
		show_err = sink->show(sink->data, window.records, window.count, complaint);
	drop_oldest(&window, window.count);
	return show_err != ERR_OK ? show_err : read_err;
}
