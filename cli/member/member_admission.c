/* Bringing the domain's keys into the token of a further node. The fingerprint of the token's transport key is typed or given by the operator, who
 * has it from the node's own host; it is not shown before. */
#include "base/accept_level.h"
#include "base/clock.h"
#include "base/fingerprint.h"
#include "base/prompt.h"
#include "cli/member/member.h"
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MEET_EVERY_MS 500
#define SO_PIN_VARIABLE "CRATON_TOKEN_SO_PIN" /* CRATON_SO_PIN is a virtual slot's, and a token may lock itself for good after a few wrong ones */
#define PIN_SIZE_MIN 1
#define PIN_SIZE_MAX 255

/* ERR_OK with the reply; ERR_REFUSED if waiting is no use. */
static enum err meet(struct member_task *task, const char *name, Craton__Reply **out, struct complaint *complaint)
{
	Craton__MemberMeet body = CRATON__MEMBER_MEET__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.name = (char *)(uintptr_t)name; /* protobuf-c's strings are not const; packing only reads them */
	request.body_case = CRATON__REQUEST__BODY_MEMBER_MEET;
	request.member_meet = &body;
	enum err err = ask_next(&task->cursor, &request, out, complaint);
	return err == ERR_OK ? reply_check(out, CRATON__REPLY__BODY_MEMBER_MEET, complaint) : err;
}

/* Through the first member of the administrator's file that reaches the host, so that the same token's SO PIN is needed each time. */
static enum err meet_patiently(struct member_task *task, const char *name, Craton__Reply **out, struct complaint *complaint)
{
	enum err err;
	task->cursor.first = 0;
	while (ask_may_repeat(err = meet(task, name, out, complaint))) {
		member_task_show(task, name, complaint->text);
		poll(NULL, 0, MEET_EVERY_MS);
	}
	if (err != ERR_OK || task->cursor.first == 0 || task->cursor.only)
		return err;
	craton__reply__free_unpacked(*out, NULL); /* the host may have begun to answer after the first one had called */
	task->cursor.first = 0;
	return meet(task, name, out, complaint);
}

/* Once for each key: a command that goes on through another member does not ask again. */
static enum err confirm(struct member_task *task, const char *name, const ProtobufCBinaryData *key, struct complaint *complaint)
{
	if (task->has_confirmed && secret_equal(task->confirmed, sizeof task->confirmed, key->data, key->len))
		return ERR_OK;
	enum err err = fingerprint_confirm(task->options->fingerprint, FINGERPRINT_DIGITS_MIN, name, key->data, key->len, complaint);
	if (err != ERR_OK)
		return err;
	memcpy(task->confirmed, key->data, sizeof task->confirmed); /* a hash that matches is as long */
	task->has_confirmed = true;
	return ERR_OK;
}

enum err giving_token_prepare(const struct options *options, const struct giving_token *token, struct secret **pin, struct complaint *complaint)
{
	const struct lower_level lower = { token->asker, token->lower_level, token->level };
	bool is_of_so = !*token->level || strcmp(token->level, "trusted") == 0;
	const char *file = !is_of_so && options->pin_file ? options->pin_file : options->so_pin_file;
	char question[160];
	enum err err = *token->lower_level ? accept_level_confirm(options->accept_level, &lower, complaint) : ERR_OK;
	if (err != ERR_OK)
		return err;
	if (file || getenv(SO_PIN_VARIABLE))
		return secret_load(file, SO_PIN_VARIABLE, NULL, PIN_SIZE_MIN, PIN_SIZE_MAX, pin, complaint);
	snprintf(question, sizeof question, "%s PIN of token %.32s (node %.64s)", is_of_so ? "SO" : "User", token->label, token->node);
	return prompt_secret(question, PIN_SIZE_MIN, PIN_SIZE_MAX, pin, complaint);
}

/* Asked of the member that was met through, and once: a wrong PIN counts against its token. */
static enum err give_keys(struct member_task *task, const struct client_member *through, const char *name, const Craton__MemberMeetReply *met,
                          struct complaint *complaint)
{
	Craton__MemberAdmit body = CRATON__MEMBER_ADMIT__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	struct id request_id = id_random();
	struct secret *pin = NULL;
	Craton__Reply *reply = NULL;
	const struct giving_token token = { through->name, met->token_label, met->token_level, name, met->lower_level };
	enum err err = giving_token_prepare(task->options, &token, &pin, complaint);
	if (err != ERR_OK)
		return err;
	body.name = (char *)(uintptr_t)name;
	body.transport_key = met->transport_key;
	body.so_pin = (ProtobufCBinaryData){ pin->size, pin->data };
	body.accept_level = met->lower_level;
	request.request_id = (ProtobufCBinaryData){ ID_SIZE, request_id.bytes };
	request.timeout_ms = (uint32_t)task->asker.config.command_ms;
	request.body_case = CRATON__REQUEST__BODY_MEMBER_ADMIT;
	request.member_admit = &body;
	err = ask_member(&task->asker, through, &request, task->asker.config.command_ms, &reply, complaint);
	if (reply)
		craton__reply__free_unpacked(reply, NULL);
	secret_destroy(pin);
	return err;
}

static enum err admit_through(struct member_task *task, const char *name, bool *was_enrolled, struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = meet_patiently(task, name, &reply, complaint);
	if (err != ERR_OK)
		return err;
	const Craton__MemberMeetReply *met = reply->member_meet;
	*was_enrolled = met->is_enrolled;
	if (!met->is_enrolled)
		err = confirm(task, name, &met->transport_key, complaint);
	if (err == ERR_OK && !met->is_enrolled)
		err = give_keys(task, &task->asker.config.members[task->cursor.first], name, met, complaint);
	craton__reply__free_unpacked(reply, NULL);
	return err;
}

enum err member_admit(struct member_task *task, const char *name, bool *was_enrolled, struct complaint *complaint)
{
	const char *through = task->options->through;
	enum err err;
	task->cursor.only = through ? asker_member(&task->asker, through, complaint) : NULL;
	if (through && !task->cursor.only)
		return ERR_NOT_FOUND;
	while (ask_may_repeat(err = admit_through(task, name, was_enrolled, complaint))) {
		member_task_show(task, name, complaint->text);
		poll(NULL, 0, MEET_EVERY_MS);
	}
	task->cursor.only = NULL;
	return err;
}
