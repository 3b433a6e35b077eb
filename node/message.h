/* Parts of the messages that the node builds. A new part belongs to its parent at once, so a
 * message that is left unfinished is freed like any other. */
#pragma once
#include "common/messages/craton.pb-c.h"
#include "common/messages/bytes.h"

/* Each returns the new, empty message. NULL without memory: nothing has changed. */

/* The reply's body: `REPLY_BODY(reply, SLOT_LIST, slot_list)`. The reply has none yet. */
#define REPLY_BODY(reply, NAME, field) \
	((__typeof__((reply)->field))reply_create_body(reply, CRATON__REPLY__BODY_##NAME))
/* A further item of a repeated field of messages. Its list is NULL or from malloc. */
#define MESSAGE_APPEND(parent, field) \
	((__typeof__(*(parent)->field))message_append(&(parent)->base, \
	                                              offsetof(__typeof__(*(parent)), field)))

void *message_create(const ProtobufCMessageDescriptor *descriptor);
void *message_append(ProtobufCMessage *parent, size_t field_offset);
void *reply_create_body(Craton__Reply *reply, Craton__Reply__BodyCase body_case);

/* Appends a copy to a repeated field of texts. False without memory: the message is only fit to be
 * freed. */
bool message_append_text(char ***list, size_t *count, const char *text);
