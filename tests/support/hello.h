/* A client's greeting in one call. */
#pragma once
#include "common/wire/transport/call.h"

/* Sends Hello and checks the reply (call_judge_hello). *out is the caller's:
 * craton__hello_reply__free_unpacked(reply, NULL). */
static inline enum err call_hello(struct channel *channel, const char *program,
                                  deadline_ms deadline, Craton__HelloReply **out)
{
	Craton__Reply *reply = NULL;
	enum err err = call_hello_for_reply(channel, program, deadline, &reply);
	if (err == ERR_OK)
		err = call_judge_hello(reply);
	if (err == ERR_OK) {
		*out = reply->hello;
		reply->hello = NULL;
		reply->body_case = CRATON__REPLY__BODY__NOT_SET;
	}
	reply_free(reply);
	return err;
}
