#include "common/status/call_note.h"
#include "common/base/array.h"
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#define MECHANISMS_SHOWN 6
#define MECHANISM_NAME_MAX 40
#define CHOOSE "`craton cluster choose MECHANISM NODE`"

static const struct note_kind {
	const char *name;
	const char *verb, *rest; /* before and after the number of calls */
	const char *advice;
} kinds[] = {
	[CRATON__CALL_NOTE_KIND__CALLS_NONE] = { "unknown", "reports", "", "" },
	[CRATON__CALL_NOTE_KIND__CALLS_DISPUTED] = { "disputed", "gives two results for", "",
	                                             "; decide with " CHOOSE },
	[CRATON__CALL_NOTE_KIND__CALLS_UNSERVED] = { "unserved", "refuses", "",
	                                             "; add a member that gives the recorded "
	                                             "result, or accept a member's with " CHOOSE },
	[CRATON__CALL_NOTE_KIND__CALLS_UNDECIDED] = { "undecided", "has given two results for", "",
	                                              "; decide with " CHOOSE },
	[CRATON__CALL_NOTE_KIND__CALLS_SOLE] = { "sole", "is the only member that serves", "", "" },
	[CRATON__CALL_NOTE_KIND__CALLS_LEFT] = { "left", "leaves", " to other members", "" },
	[CRATON__CALL_NOTE_KIND__CALLS_TRANSLATED] = { "translated", "serves",
	                                               " by another mechanism", "" },
	[CRATON__CALL_NOTE_KIND__CALLS_TRIED_BOTH] = { "tried_both",
	                                               "tries two formats of wrapped keys for", "",
	                                               "" },
	[CRATON__CALL_NOTE_KIND__CALLS_REFUSED] = { "refused", "refuses", "", "" },
	[CRATON__CALL_NOTE_KIND__CALLS_NOT_STANDARD] = { "not_standard",
	                                                 "departs from the standard in", "", "" },
};

static const struct note_kind *find_kind(const Craton__CallNote *note)
{
	return &kinds[(size_t)note->kind < COUNT(kinds) ? note->kind : 0];
}

struct mechanism_names {
	char text[MECHANISMS_SHOWN * (MECHANISM_NAME_MAX + 2) + 48];
};

/* A call's name begins with its mechanism, and the calls of one mechanism follow each other. */
static struct mechanism_names name_mechanisms(const Craton__CallNote *note)
{
	struct mechanism_names names = { "" };
	size_t count = 0, size = 0;
	for (size_t i = 0; i < note->n_calls; i++) {
		size_t length = strcspn(note->calls[i], "/");
		bool is_repeated = i &&
		                   strncmp(note->calls[i], note->calls[i - 1], length + 1) == 0;
		if (!is_repeated && count++ < MECHANISMS_SHOWN)
			size += (size_t)snprintf(names.text + size, sizeof names.text - size,
			                         "%s%.*s", size ? ", " : "",
			                         length < MECHANISM_NAME_MAX ? (int)length
			                                                     : MECHANISM_NAME_MAX,
			                         note->calls[i]);
	}
	if (count > MECHANISMS_SHOWN)
		snprintf(names.text + size, sizeof names.text - size, " and %zu more",
		         count - MECHANISMS_SHOWN);
	return names;
}

struct call_note_text call_note_describe(const Craton__CallNote *note)
{
	const struct note_kind *kind = find_kind(note);
	struct call_note_text out;
	snprintf(out.text, sizeof out.text, "%s %zu kind%s of call%s%s (%s): %.400s%s", kind->verb,
	         note->n_calls, note->n_calls == 1 ? "" : "s", note->n_calls == 1 ? "" : "s",
	         kind->rest, name_mechanisms(note).text, note->why, kind->advice);
	return out;
}

json_t *call_notes_to_json(Craton__CallNote *const *notes, size_t count)
{
	json_t *array = json_array();
	for (size_t i = 0; i < count; i++) {
		json_t *object = json_append(array, json_object());
		json_put_text(object, "kind", find_kind(notes[i])->name);
		json_put(object, "nodes", json_from_texts(notes[i]->nodes, notes[i]->n_nodes));
		json_put_text(object, "why", notes[i]->why);
		json_put(object, "calls", json_from_texts(notes[i]->calls, notes[i]->n_calls));
	}
	return array;
}
