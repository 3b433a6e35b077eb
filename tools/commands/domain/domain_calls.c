#include "tools/commands/domain/domain_private.h"
#include "tools/admin/request.h"
#include "node/agreement/judge.h"
#include "node/message.h"
#include "common/status/call_note.h"
#include "common/status/view.h"
#include <stdlib.h>
#include <string.h>

#define NODE_MS 3000 /* for each step of asking the node */

/* NULL if no node of these settings answers. */
static Craton__Reply *request_status(const struct node_config *config)
{
	struct local_call local = { .socket = &config->unix_listen,
		                    .program = "cratond domain check",
		                    .connect_ms = NODE_MS,
		                    .reply_ms = NODE_MS };
	Craton__Reply *reply = NULL;
	if (config->listens_unix &&
	    local_call_run(&local, REQUEST_FOR(status, NULL), &reply) == ERR_OK &&
	    strcmp(local.node, config->name) == 0)
		return reply;
	reply_free(reply);
	return NULL;
}

static bool concerns_node(const Craton__CallNote *note, const char *name)
{
	for (size_t i = 0; i < note->n_nodes; i++)
		if (strcmp(note->nodes[i], name) == 0)
			return true;
	return !note->n_nodes;
}

static void move_notes(Craton__Status *from, const char *name, Craton__Status *to)
{
	Craton__CallNote **notes = reallocarray(to->call_notes,
	                                        to->n_call_notes + from->n_call_notes + 1,
	                                        sizeof(Craton__CallNote *));
	size_t kept = 0;
	if (!notes)
		return;
	to->call_notes = notes;
	for (size_t i = 0; i < from->n_call_notes; i++)
		if (concerns_node(from->call_notes[i], name))
			notes[to->n_call_notes++] = from->call_notes[i];
		else
			from->call_notes[kept++] = from->call_notes[i];
	from->n_call_notes = kept;
}

Craton__Status *domain_calls_find(const struct node_config *config,
                                  const struct question_answers *answers)
{
	Craton__Status *calls = message_create(&craton__status__descriptor);
	if (!calls || report_token(answers, calls) != ERR_OK) {
		craton__status__free_unpacked(calls, NULL);
		return NULL;
	}
	Craton__Reply *reply = request_status(config);
	Craton__Status *status = reply && reply->body_case == CRATON__REPLY__BODY_STATUS
	                                 ? reply->status
	                                 : NULL;
	if (status && !view_hears_leader(status))
		fprintf(stderr,
		        "cratond: warning: node %s is out of contact with the majority, so what it "
		        "knows of its cluster may be out of date\n",
		        config->name);
	if (status)
		move_notes(status, config->name, calls);
	reply_free(reply);
	return calls;
}

void domain_calls_show(const Craton__Status *calls)
{
	for (size_t i = 0; calls && i < calls->n_call_notes; i++) {
		const Craton__CallNote *note = calls->call_notes[i];
		bool is_of_token = note->kind == CRATON__CALL_NOTE_KIND__CALLS_REFUSED ||
		                   note->kind == CRATON__CALL_NOTE_KIND__CALLS_NOT_STANDARD;
		printf("%-10s%s %s\n", i ? "" : "calls:",
		       is_of_token     ? "the token"
		       : note->n_nodes ? "its node"
		                       : "its cluster",
		       call_note_describe(note).text);
	}
}
