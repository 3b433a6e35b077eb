/* The slot and the object that a request is about, in the terms by which an operator knows them. */
#pragma once
#include "node/request/context.h"

/* Texts are empty where the slot or the object does not exist, and end in "..." where they were cut. */
struct audit_target {
	uint32_t slot;
	char slot_label[SLOT_LABEL_SIZE_MAX + 1];
	char object[ID_TEXT_SIZE];
	char label[256], id[257]; /* CKA_LABEL; CKA_ID in hexadecimal */
	const char *class;
};

/* To be called before the request's handler, which may destroy the target. */
void audit_target_read(const struct context *context, struct audit_target *out);
uint32_t audit_find_slot(const Craton__Request *request);
/* `size` is at least 4. */
void audit_format_hex(char *text, size_t size, const ProtobufCBinaryData *bytes);
