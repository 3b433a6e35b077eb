/* A client of the service over the fake slot. Requests and replies are in the notation of
 * notation.h. */
#pragma once
#include "tools/kmip/service/message/protocol.h"
#include "tests/check.h"
#include "tests/unit/kmip/fake_slot.h"

#define CLIENT_WAITS_MAX 5 /* then the client hangs up */

struct client {
	int minor;
	unsigned waits;
	void (*on_wait)(void); /* runs once, in the second wait */
	char message[256];     /* the Result Message of the last client_send */
};

extern struct client client;

/* An empty slot, two instances of the service, and version 1.2. */
void client_start(void);
void client_stop(void);
/* Returns the session of client_send for 0, and that of client_send_to_other for 1. */
struct service_session *client_session_at(size_t index);
/* These return a text that is valid until the next call: the reply's fields, or "closed". */
const char *client_send_bytes(struct bytes request);
const char *client_send_message(const char *fields);
/* These return the fields of the response payload, "failed N" with the Result Reason, or
 * "closed". */
const char *client_send(enum operation_number operation, const char *payload);
const char *client_send_to_other(enum operation_number operation, const char *payload);

#define CHECK_REPLY(operation, payload, expected) \
	CU_ASSERT_STRING_EQUAL(client_send(OPERATION_##operation, payload), expected)
#define CHECK_FAILURE(operation, payload, reason) \
	CU_ASSERT_STRING_EQUAL(client_send(OPERATION_##operation, payload), \
	                       client_format_failure(REASON_##reason))
const char *client_format_failure(enum reason reason);
/* Fails the test, and prints both texts, unless `expected` is a part of `reply`. */
void client_check_has(const char *reply, const char *expected);

#define ID(number) "UNIQUE_IDENTIFIER=#" #number
#define NAME(text) "[Name]{NAME_VALUE=" text " NAME_TYPE=1}"
#define ACTIVE "[Activation Date]=-100"
#define NEW_KEY(attributes) \
	"OBJECT_TYPE=2 TEMPLATE_ATTRIBUTE{[Cryptographic Algorithm]=3 [Cryptographic " \
	"Length]=128 " attributes "}"
#define KEY_BLOCK(value) \
	"SYMMETRIC_KEY{KEY_BLOCK{KEY_FORMAT=1 KEY_VALUE{KEY_MATERIAL=" value \
	"} ALGORITHM=3 LENGTH=128}}"
#define GIVEN_KEY(attributes, value) \
	"OBJECT_TYPE=2 TEMPLATE_ATTRIBUTE{" attributes "} " KEY_BLOCK(value)
#define SECRET_BLOCK(value) \
	"SECRET_DATA{SECRET_DATA_TYPE=2 KEY_BLOCK{KEY_FORMAT=2 KEY_VALUE{KEY_MATERIAL=" value "}}" \
	"}"
#define GIVEN_SECRET(attributes, value) \
	"OBJECT_TYPE=7 TEMPLATE_ATTRIBUTE{" attributes "} " SECRET_BLOCK(value)
#define VALUE_A "aaaaaaaaaaaaaaaa"
#define VALUE_B "bbbbbbbbbbbbbbbb"
#define DEACTIVATE " REVOCATION_REASON{REVOCATION_REASON_CODE=6}"
#define COMPROMISE " REVOCATION_REASON{REVOCATION_REASON_CODE=2}"
#define STATE " ATTRIBUTE_NAME=State"
#define CREATE_KEY(attributes, number) \
	CHECK_REPLY(CREATE, NEW_KEY(attributes), "OBJECT_TYPE=2 " ID(number))
