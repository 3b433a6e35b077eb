#include "tests/unit/node/pin_asks.h"
#include "store/events.pb-c.h"
#include <string.h>

struct node_house house;
struct talk talk;

void begin(void)
{
	static unsigned number;
	char label[16];
	if (!house.authority)
		house_open(&house, false);
	snprintf(label, sizeof label, "slot %u", ++number);
	talk_begin(&talk, &house, 0);
	talk_create_slot(&talk, label);
}

CK_FLAGS pin_flags(void)
{
	Craton__SlotInfoRequest body = CRATON__SLOT_INFO_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = CRATON__REQUEST__BODY_SLOT_INFO;
	request.slot_info = &body;
	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL_FATAL(reply->body_case, CRATON__REPLY__BODY_SLOT_INFO);
	CK_FLAGS out = reply->slot_info->token_flags;
	reply_free(reply);
	return out;
}

ProtobufCBinaryData bytes(const char *text)
{
	return (ProtobufCBinaryData){ strlen(text), (uint8_t *)(uintptr_t)text };
}

Craton__Fault ticket_fault(void)
{
	Craton__Find body = CRATON__FIND__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Fault fault;
	request.body_case = CRATON__REQUEST__BODY_FIND;
	request.find = &body;
	talk_rv(&talk, &request, &fault);
	return fault;
}

CK_RV set_pin(Craton__Role role, const char *old_pin, const char *new_pin)
{
	Craton__SetPin body = CRATON__SET_PIN__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.role = role;
	body.old_pin = bytes(old_pin);
	body.new_pin = bytes(new_pin);
	request.body_case = CRATON__REQUEST__BODY_SET_PIN;
	request.set_pin = &body;
	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL(reply->fault, CRATON__FAULT__FAULT_NONE);
	CK_RV rv = reply->rv;
	if (rv == CKR_OK && reply->body_case == CRATON__REPLY__BODY_LOGIN)
		memcpy(talk.ticket, reply->login->ticket.data, TICKET_SIZE);
	reply_free(reply);
	return rv;
}

CK_RV init_pin(const char *pin)
{
	Craton__InitPin body = CRATON__INIT_PIN__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.pin = bytes(pin);
	request.body_case = CRATON__REQUEST__BODY_INIT_PIN;
	request.init_pin = &body;
	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL(reply->fault, CRATON__FAULT__FAULT_NONE);
	CK_RV rv = reply->rv;
	if (rv == CKR_OK && reply->body_case == CRATON__REPLY__BODY_LOGIN)
		memcpy(talk.ticket, reply->login->ticket.data, TICKET_SIZE);
	reply_free(reply);
	return rv;
}

CK_RV init_token(const char *so_pin, const char *label)
{
	Craton__InitToken body = CRATON__INIT_TOKEN__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	char copy[64];
	snprintf(copy, sizeof copy, "%s", label);
	body.so_pin = bytes(so_pin);
	body.label = copy;
	request.body_case = CRATON__REQUEST__BODY_INIT_TOKEN;
	request.init_token = &body;
	return talk_rv(&talk, &request, NULL);
}
