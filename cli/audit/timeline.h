/* The records of both chains by minute, in bounded memory. A use has no exact time, so within a minute they are in the order of the log.
 *
 * A chain is in the order of the log, which is nearly that of time. A record that is more than TIMELINE_WINDOW / 2 places from its time, such as
 * the sum of a node that was cut off for long, comes late. */
#pragma once
#include "cli/audit/reader.h"

#define TIMELINE_WINDOW 4096

struct timeline_sink {
	/* NULL: all that the reader's filters select. */
	bool (*accepts)(const void *data, const Craton__AuditRecord *record);
	/* Gets one or more records, which are freed afterwards. */
	enum err (*show)(void *data, Craton__AuditRecord *const *records, size_t count, struct complaint *complaint);
	void *data;
};

/* Reads to the end of the reader's pass. Each record that it has taken is shown, also if reading fails. */
enum err timeline_read_pass(struct audit_reader *reader, const struct timeline_sink *sink, struct complaint *complaint);
