/* A CallNote for people and for programs: the same in `craton status`, `cratond domain check` and
 * the status page. */
#pragma once
#include "common/base/text/json_output.h"
#include "common/messages/craton.pb-c.h"

/* A sentence without its subject, which is the note's nodes or the cluster: "leaves 2 kinds of
 * calls to other members (CKM_AES_CTR): …". It names the first few mechanisms. */
struct call_note_text {
	char text[1024];
};
struct call_note_text call_note_describe(const Craton__CallNote *note);

/* A JSON array with all calls of each note. */
json_t *call_notes_to_json(Craton__CallNote *const *notes, size_t count);
