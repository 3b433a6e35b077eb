/* Encodes and decodes the binary messages on a connection to a joining host (node/enrol/message.h).
 * These are the cluster's first message (the call), the host's reply, and the message with the
 * host's certificates and secrets (the grant). */
#include "node/enrol/enrol_private.h"
#include <ctype.h>
#include <string.h>

enum err enrol_send_message(struct introduction *introduction, struct buf *message)
{
	enum err err = message->failed
	                       ? ERR_TOO_BIG
	                       : introduction_send(introduction, message->data, message->size);
	buf_finish(message);
	return err;
}

static struct bytes read_block(struct cursor *cursor)
{
	struct bytes block;
	block.data = cursor_block(cursor, &block.size);
	return block;
}

void enrol_call_write(const struct enrol_call *call, struct buf *out)
{
	buf_add_u64(out, call->id);
	buf_add_u8(out, call->is_member);
	buf_add(out, call->domain, sizeof call->domain);
	buf_add_u8(out, true); /* a witness of 0.6.0 requires this byte */
	if (call->is_trial)
		buf_add_u8(out, true);
}

enum err enrol_call_parse(const struct bytes *message, struct enrol_call *out)
{
	struct cursor cursor = cursor_over(message->data, message->size);
	out->id = cursor_u64(&cursor);
	out->is_member = cursor_u8(&cursor);
	const uint8_t *domain = cursor_bytes(&cursor, sizeof out->domain);
	cursor_u8(&cursor);
	if (cursor.failed || !out->id || out->id > INT32_MAX)
		return ERR_MALFORMED;

	memcpy(out->domain, domain, sizeof out->domain);
	out->is_trial = cursor.size && cursor_u8(&cursor);
	return ERR_OK;
}

void enrol_reply_write(const struct enrol_reply *reply, struct buf *out)
{
	buf_add_u8(out, reply->is_enrolled);
	buf_add_block(out, reply->complaint.text, strlen(reply->complaint.text));
	buf_add_block(out, reply->request.data, reply->request.size);
	buf_add_block(out, reply->certificate.data, reply->certificate.size);
	buf_add_block(out, reply->csr.data, reply->csr.size);
	buf_add_u8(out, reply->is_witness);
}

enum err enrol_reply_parse(const struct bytes *message, struct enrol_reply *out)
{
	struct cursor cursor = cursor_over(message->data, message->size);
	*out = (struct enrol_reply){ .is_enrolled = cursor_u8(&cursor) };
	const struct bytes complaint = read_block(&cursor);
	out->request = read_block(&cursor);
	out->certificate = read_block(&cursor);
	out->csr = read_block(&cursor);
	out->is_witness = cursor_u8(&cursor) && out->is_enrolled;
	if (cursor.failed || complaint.size >= sizeof out->complaint.text)
		return ERR_MALFORMED;

	for (size_t i = 0; i < complaint.size; i++) {
		uint8_t byte = ((const uint8_t *)complaint.data)[i];
		out->complaint.text[i] = byte < ' ' || byte == 127 ? '?' : (char)byte;
	}
	return ERR_OK;
}

void enrol_grant_write(const struct enrol_grant *grant, struct buf *out)
{
	buf_add_block(out, grant->answer.data, grant->answer.size);
	buf_add_block(out, grant->authority.data, grant->authority.size);
	buf_add_block(out, grant->certificate.data, grant->certificate.size);
	buf_add_block(out, grant->secret.data, grant->secret.size);
	buf_add_block(out, grant->host, strlen(grant->host));
}

enum err enrol_grant_parse(const struct bytes *message, struct enrol_grant *out)
{
	struct cursor cursor = cursor_over(message->data, message->size);
	*out = (struct enrol_grant){ .answer = read_block(&cursor) };
	out->authority = read_block(&cursor);
	out->certificate = read_block(&cursor);
	out->secret = read_block(&cursor);
	const struct bytes host = read_block(&cursor);
	if (cursor.failed || !out->authority.size || out->secret.size != ENROL_SECRET_SIZE ||
	    !host.size || host.size >= sizeof out->host)
		return ERR_MALFORMED;

	memcpy(out->host, host.data, host.size);
	for (size_t i = 0; i < host.size; i++) /* the host is written into a settings file */
		if (!isalnum((unsigned char)out->host[i]) &&
		    (!out->host[i] || !strchr(".-_:%", out->host[i])))
			return ERR_MALFORMED;
	return ERR_OK;
}
