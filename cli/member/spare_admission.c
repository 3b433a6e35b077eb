/* craton spare admit: carries the request of a spare token to a node, and the domain's keys back, wrapped for that token. */
#include "base/text/armour.h"
#include "base/crypto/fingerprint.h"
#include "base/text/shell_word.h"
#include "cli/member/member.h"
#include "cli/member/spare.h"
#include <stdio.h>
#include <string.h>

#define REQUEST_MAX (64u << 10)
#define DIGITS_MIN 32 /* of the fingerprint: no certificate speaks for a spare token */

/* Without a PIN: who asks. `accept_level`: the lower level that the operator accepts, or empty. */
static enum err ask(struct ask_cursor *cursor, const struct buf *text, const struct secret *pin, const char *accept_level, Craton__Reply **out,
                    struct complaint *complaint)
{
	Craton__SpareAdmit body = CRATON__SPARE_ADMIT__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.request = (ProtobufCBinaryData){ text->size, text->data };
	if (pin)
		body.so_pin = (ProtobufCBinaryData){ pin->size, pin->data };
	body.accept_level = (char *)(uintptr_t)accept_level; /* protobuf-c's strings are not const; packing only reads them */
	request.body_case = CRATON__REQUEST__BODY_SPARE_ADMIT;
	request.spare_admit = &body;
	enum err err = ask_next(cursor, &request, out, complaint);
	return err == ERR_OK ? reply_check(out, CRATON__REPLY__BODY_SPARE_ADMIT, complaint) : err;
}

/* Of the node that has replied before, whose token's PIN it is. */
static enum err take_keys(struct ask_cursor *cursor, const struct options *options, const struct buf *text, const Craton__SpareAdmitReply *met, struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	struct secret *pin = NULL;
	cursor->only = &cursor->admin->config.members[cursor->first];
	const char *classical_peer = cursor->is_classical ? "this host" : NULL;
	const struct sponsor_token token = { cursor->only->name, met->token_label, met->token_level, met->token->name, met->lower_level, classical_peer };
	enum err err = sponsor_token_prepare(cursor->admin, options, &token, &pin, complaint);
	if (err == ERR_OK)
		err = ask(cursor, text, pin, met->lower_level, &reply, complaint);
	if (err == ERR_OK && (fwrite(reply->spare_admit->answer.data, 1, reply->spare_admit->answer.len, stdout) != reply->spare_admit->answer.len || fflush(stdout) != 0))
		err = complain(complaint, ERR_IO, "stdout can't be written");
	if (reply)
		craton__reply__free_unpacked(reply, NULL);
	secret_destroy(pin);
	cursor->only = NULL;
	return err;
}

/* The keys are given by then, so that nothing here is an error of the command. */
static void note_spare(struct admin *admin, Craton__SpareToken *spare)
{
	struct complaint why = { "" };
	enum err err = armour_await_enrolled() ? spare_set(admin, spare, false, &why) : complain(&why, ERR_CLOSED, "the enrolment was not confirmed");
	if (err == ERR_OK)
		fprintf(stderr, "The cluster knows spare token %s from now on.\n", spare->name);
	else
		fprintf(stderr, "The cluster does not know of spare token %s (%s). If it is enrolled, run: craton spare add %s --label %s --serial %s\n", spare->name,
		        why.text, spare->name, shell_word_quote(spare->label).text, shell_word_quote(spare->serial).text);
}

static enum err admit(struct ask_cursor *cursor, const struct options *options, const struct buf *text, struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = ask(cursor, text, NULL, "", &reply, complaint);
	if (err != ERR_OK)
		return err;
	Craton__SpareAdmitReply *met = reply->spare_admit;
	err = fingerprint_confirm(options->fingerprint, DIGITS_MIN, met->token->name, met->transport_key.data, met->transport_key.len, complaint);
	if (err == ERR_OK)
		err = take_keys(cursor, options, text, met, complaint);
	if (err == ERR_OK)
		note_spare(cursor->admin, met->token);
	craton__reply__free_unpacked(reply, NULL);
	return err;
}

COMMAND(spare_admit_run)(const struct options *options)
{
	struct complaint complaint = { "" };
	struct admin admin;
	struct buf text;
	buf_init(&text, REQUEST_MAX);
	enum err err = admin_conf_open(options->conf, IDENTITY_ADMIN, &admin, &complaint);
	if (err != ERR_OK)
		return command_failed(&complaint);
	struct ask_cursor cursor = { .admin = &admin };
	if (options->through && !(cursor.only = admin_member(&admin, options->through, &complaint)))
		err = ERR_NOT_FOUND;
	if (err == ERR_OK)
		err = armour_read(&text, &complaint);
	if (err == ERR_OK)
		err = admit(&cursor, options, &text, &complaint);
	buf_finish(&text);
	admin_close(&admin);
	return err == ERR_OK ? COMMAND_OK : command_failed(&complaint);
}
