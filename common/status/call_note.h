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

/* Describes `note`, which reports a group of PKCS#11 calls for which the nodes' tests of their
 * tokens found something special. The result is a sentence that lacks its subject, for example
 * "leaves 2 kinds of calls to other members (CKM_AES_CTR): …". The caller supplies the subject: the
 * names of the note's nodes, or the cluster. The sentence names at most the first six
 * mechanisms. */
struct call_note_text call_note_describe(const Craton__CallNote *note);

/* Returns a JSON array with one object for each note. A note reports a group of PKCS#11 calls for
 * which the nodes' tests of their tokens found something special. The object lists all these calls,
 * whereas call_note_describe shortens the list. The caller owns the array. */
json_t *call_notes_to_json(Craton__CallNote *const *notes, size_t count);
