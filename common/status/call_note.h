/* Formats call notes as text and as JSON. Each node tests which PKCS#11 calls its token accepts and
 * what it computes (the survey). A CallNote (common/messages/craton.proto) reports a group of calls
 * for which these tests found something special, for example that two tokens give different
 * results. `craton status`, `cratond domain check` and the status page all use this wording. */
#pragma once
#include "common/base/text/json_output.h"
#include "common/messages/craton.pb-c.h"

/* The text of one note, in a struct so that it can be returned by value. */
struct call_note_text {
	char text[1024];
};

/* Describes `note` in a sentence that lacks its subject, for example "leaves 2 kinds of calls to
 * other members (CKM_AES_CTR): …". The caller puts the note's nodes, or the cluster, in front. The
 * sentence names at most the first six mechanisms. */
struct call_note_text call_note_describe(const Craton__CallNote *note);

/* Returns a JSON array with one object for each note. Unlike the text, an object lists all calls of
 * its note. The caller owns the array. */
json_t *call_notes_to_json(Craton__CallNote *const *notes, size_t count);
