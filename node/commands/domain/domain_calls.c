#include "node/commands/domain/domain_calls.h"
#include "node/agreement/report.h"
#include "status/call_note.h"
#include "wire/transport/call.h"
#include <stdlib.h>
#include <string.h>

#define NODE_MS 3000 /* for each step of asking the node */

/* NULL if no node of these settings answers. */
static Craton__Reply *request_status(const struct node_config *config)
{
	Craton__StatusRequest body = CRATON__STATUS_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	struct channel *channel = NULL;
	Craton__HelloReply *hello = NULL;
	Craton__Reply *reply = NULL;
	if (!config->listens_unix || channel_connect(&config->unix_listen, NULL, NULL, deadline_in(NODE_MS), &channel) != ERR_OK)
		return NULL;
	request.body_case = CRATON__REQUEST__BODY_STATUS;
	request.status = &body;
	if (call_hello(channel, "cratond domain check", deadline_in(NODE_MS), &hello) == ERR_OK && strcmp(hello->node, config->name) == 0)
		call(channel, &request, NODE_MS, deadline_in(NODE_MS), &reply);
	if (hello)
		craton__hello_reply__free_unpacked(hello, NULL);
	channel_close(channel);
	return reply;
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
	Craton__CallNote **notes = reallocarray(to->call_notes, to->n_call_notes + from->n_call_notes + 1, sizeof(Craton__CallNote *));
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

Craton__Status *domain_calls_find(const struct node_config *config, const struct question_answers *answers)
{
	Craton__Status *calls = malloc(sizeof *calls);
	if (!calls)
		return NULL;
	craton__status__init(calls);
	if (report_token(answers, calls) != ERR_OK) {
		domain_calls_free(calls);
		return NULL;
	}
	Craton__Reply *reply = request_status(config);
	if (reply && reply->body_case == CRATON__REPLY__BODY_STATUS)
		move_notes(reply->status, config->name, calls);
	reply_free(reply);
	return calls;
}

void domain_calls_free(Craton__Status *calls)
{
	if (calls)
		craton__status__free_unpacked(calls, NULL);
}

void domain_calls_show(const Craton__Status *calls)
{
	for (size_t i = 0; calls && i < calls->n_call_notes; i++) {
		const Craton__CallNote *note = calls->call_notes[i];
		bool is_of_token = note->kind == CRATON__CALL_NOTE_KIND__CALLS_REFUSED || note->kind == CRATON__CALL_NOTE_KIND__CALLS_NOT_STANDARD;
		printf("%-10s%s %s\n", i ? "" : "calls:", is_of_token ? "the token" : note->n_nodes ? "its node" : "its cluster", call_note_describe(note).text);
	}
}
