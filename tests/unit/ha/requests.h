/* The simplest request of each kind. */
#pragma once
#include "ha/group.h"
#include "common/wire/transport/call.h"
#include "common/cryptoki/cryptoki.h"

static inline struct request a_read(void)
{
	static Craton__SlotInfoRequest body = CRATON__SLOT_INFO_REQUEST__INIT;
	struct request request = REQUEST_INIT;
	request.message.body_case = CRATON__REQUEST__BODY_SLOT_INFO;
	request.message.slot_info = &body;
	return request;
}

static inline struct request a_long_mutation(void)
{
	static Craton__CreateObject body = CRATON__CREATE_OBJECT__INIT;
	struct request request = REQUEST_INIT;
	request.message.body_case = CRATON__REQUEST__BODY_CREATE_OBJECT;
	request.message.create_object = &body;
	return request;
}

static inline struct request a_short_mutation(void)
{
	static Craton__Login body = CRATON__LOGIN__INIT;
	struct request request = REQUEST_INIT;
	request.message.body_case = CRATON__REQUEST__BODY_LOGIN;
	request.message.login = &body;
	return request;
}

static inline struct request a_stateful_signature(void)
{
	static Craton__Mechanism mechanism;
	static Craton__Crypt body = CRATON__CRYPT__INIT;
	struct request request = REQUEST_INIT;
	craton__mechanism__init(&mechanism);
	mechanism.type = CKM_HSS;
	body.mechanism = &mechanism;
	request.message.body_case = CRATON__REQUEST__BODY_CRYPT;
	request.message.crypt = &body;
	return request;
}

/* ERR_BUSY: the reply is a fault; ERR_IO: an error of the token. */
static inline enum err ask_once(struct group *group, struct request request)
{
	Craton__Reply *reply = NULL;
	enum err err = group_call(group, &request, &reply);
	if (err == ERR_OK && reply->fault != CRATON__FAULT__FAULT_NONE)
		err = ERR_BUSY;
	if (err == ERR_OK && reply->rv != CKR_OK)
		err = ERR_IO;
	reply_free(reply);
	return err;
}

static inline enum err read_once(struct group *group)
{
	return ask_once(group, a_read());
}

static inline enum err mutate_once(struct group *group)
{
	return ask_once(group, a_long_mutation());
}
