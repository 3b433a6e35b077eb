/* Helpers for building the node's protobuf messages. A new part is attached to its parent at once,
 * so a message that is left unfinished can be freed like any other. */
#pragma once
#include "common/messages/craton.pb-c.h"
#include "common/messages/bytes.h"

/* Gives `reply` an empty body of one kind and returns that body, for example `REPLY_BODY(reply,
 * SLOT_LIST, slot_list)`. The reply must not have a body yet. Returns NULL and changes nothing if
 * memory runs out. */
#define REPLY_BODY(reply, NAME, field) \
	((__typeof__((reply)->field))reply_create_body(reply, CRATON__REPLY__BODY_##NAME))

/* Appends an empty message to the repeated `field` of `parent`, and returns the new message. The
 * field's array must be NULL or come from malloc. Returns NULL and adds nothing if memory runs
 * out. */
#define MESSAGE_APPEND(parent, field) \
	((__typeof__(*(parent)->field))message_append(&(parent)->base, \
	                                              offsetof(__typeof__(*(parent)), field)))

/* Allocates an empty message of the given type. Returns NULL if memory runs out. */
void *message_create(const ProtobufCMessageDescriptor *descriptor);

/* Implements MESSAGE_APPEND. Use that macro, which gives the result its type. */
void *message_append(ProtobufCMessage *parent, size_t field_offset);

/* Implements REPLY_BODY. Use that macro, which gives the result its type. */
void *reply_create_body(Craton__Reply *reply, Craton__Reply__BodyCase body_case);

/* Wipes and frees the body of `reply`, if it has one. */
void reply_drop_body(Craton__Reply *reply);

/* Appends a copy of `text` to a message's repeated string field, whose array is *list and whose
 * length is *count. Returns false if memory runs out. The message must then not be used, except to
 * free it. */
bool message_append_text(char ***list, size_t *count, const char *text);
