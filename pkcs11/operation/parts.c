#include "pkcs11/operation/operation.h"
#include "pkcs11/session/failure.h"
#include "common/base/log/report.h"
#include "common/base/secret.h"
#include "pkcs11/session/request.h"
#include <stdlib.h>
#include <string.h>

#define PENDING_SIZE_MAX ((size_t)1 << 31)
#define ATTEMPTS 5 /* each failed attempt has lost a member */

static const struct bytes no_bytes = { NULL, 0 };

void parts_init(struct parts_state *parts, bool is_one_part, size_t kept_max)
{
	*parts = (struct parts_state){ .is_one_part = is_one_part,
		                       .kept_max = is_one_part ? ONE_PART_SIZE_MAX : kept_max };
	buf_init(&parts->kept, parts->kept_max);
	buf_init(&parts->known, PENDING_SIZE_MAX);
	buf_init(&parts->pending, PENDING_SIZE_MAX);
}

void parts_finish(struct parts_state *parts)
{
	multipart_end(&parts->multipart);
	buf_finish(&parts->kept);
	buf_finish(&parts->known);
	buf_finish(&parts->pending);
}

void parts_reset(struct parts_state *parts)
{
	multipart_end(&parts->multipart);
	buf_reset(&parts->pending);
	parts->received = parts->skip = 0;
	parts->has_made_iv = false;
}

bool parts_are_remote(const struct parts_state *parts)
{
	return multipart_is_open(&parts->multipart) || parts->is_ended || parts->is_over_limit;
}

void parts_drop_output(struct buf *output, size_t at, size_t size)
{
	if (!size)
		return;

	output->size -= size;
	memmove(output->data + at, output->data + at + size, output->size - at);
	secret_wipe(output->data + output->size, size);
}

void parts_move_pending(struct parts_state *parts, struct output_buffer *buffer, size_t end)
{
	size_t limit = end < buffer->size ? end : buffer->size;
	size_t left = buffer->filled < limit ? limit - buffer->filled : 0;
	size_t size = left < parts->pending.size ? left : parts->pending.size;
	if (!size)
		return;

	memcpy(buffer->data + buffer->filled, parts->pending.data, size);
	buffer->filled += size;
	buf_consume(&parts->pending, size);
}

/* ---- round trips */

/* A restarted operation returns its result from the beginning. Drops the bytes that were received
 * before the restart. */
static void skip_known(struct parts_state *parts, size_t before)
{
	size_t came = parts->pending.size - before;
	size_t known = parts->skip < came ? (size_t)parts->skip : came;

	parts_drop_output(&parts->pending, before, known);
	parts->skip -= known;
	parts->received += came - known;

	if (came > known && parts->added && !parts->is_over_limit)
		buf_add(&parts->known, parts->pending.data + before, came - known);
}

/* The next reply must repeat the bytes that are to be skipped, as far as they are known. */
static void expect_known(const struct parts_state *parts, struct continuation *continuation)
{
	size_t size = parts->skip < parts->known.size ? (size_t)parts->skip : parts->known.size;
	const uint8_t *start = size ? parts->known.data + parts->known.size - size : NULL;
	continuation->known = (struct bytes){ start, size };
	continuation->offset = parts->skip - size;
}

static CK_RV send_stage(struct session *session, struct operation *operation,
                        Craton__CryptStage stage, struct bytes data, struct bytes signature)
{
	struct parts_state *parts = &operation->parts;
	size_t before = parts->pending.size;
	parts->multipart.is_lost = false;
	struct crypt_request request = { .mechanism = operation->mechanism,
		                         .stage = stage,
		                         .data = data,
		                         .signature = signature,
		                         .continuation = &operation->continuation };
	expect_known(parts, request.continuation);

	struct buf *out = operation->kind == CRATON__CRYPT_KIND__VERIFY ? NULL : &parts->pending;
	CK_RV rv = operation_request(session, operation, &request, out);

	/* A reply that announces more output must carry some, or the requests would never end. */
	if (rv == CKR_OK && request.has_more && parts->pending.size == before)
		rv = failure_reject_length();
	if (rv == CKR_OK)
		skip_known(parts, before);
	/* The result must not be shorter than the output received before a restart. */
	if (rv == CKR_OK && stage == CRATON__CRYPT_STAGE__LAST && !request.has_more && parts->skip)
		rv = failure_reject_length();
	if (rv == CKR_OK && parts->known.failed)
		rv = CKR_HOST_MEMORY;

	parts->has_more = rv == CKR_OK && request.has_more;
	return parts->multipart.is_lost ? CKR_DEVICE_ERROR : rv;
}

/* Sends the data in pieces, the first at `stage`, the others as PART. */
static CK_RV send_pieces(struct session *session, struct operation *operation,
                         Craton__CryptStage stage, struct bytes data, struct output_buffer *buffer)
{
	CK_RV rv;
	size_t sent = 0;

	do {
		size_t left = data.size - sent;
		struct bytes piece = { left ? (const uint8_t *)data.data + sent : NULL,
			               left < PIECE_SIZE_MAX ? left : PIECE_SIZE_MAX };
		rv = send_stage(session, operation, stage, piece, no_bytes);

		stage = CRATON__CRYPT_STAGE__PART;
		sent += piece.size;
		if (rv == CKR_OK && buffer)
			parts_move_pending(&operation->parts, buffer, sent);
	} while (rv == CKR_OK && sent < data.size);
	return rv;
}

/* Starts or restarts the operation on any available member, with all data kept so far. */
static CK_RV start_on_member(struct session *session, struct operation *operation)
{
	struct parts_state *parts = &operation->parts;
	multipart_end(&parts->multipart);
	parts->multipart.is_repeatable = !parts->is_once;
	parts->skip = parts->received;

	return send_pieces(session, operation, CRATON__CRYPT_STAGE__FIRST,
	                   (struct bytes){ parts->kept.data, parts->kept.size }, NULL);
}

static bool may_restart(const struct parts_state *parts, CK_RV rv, int attempt)
{
	return rv != CKR_OK && parts->multipart.is_lost && !parts->is_once &&
	       !parts->is_over_limit && !parts->has_made_iv && attempt < ATTEMPTS;
}

/* Reports an operation that has ended with the loss of its member. Returns `rv`. */
static CK_RV report_loss(const struct parts_state *parts, CK_RV rv)
{
	if (rv == CKR_OK || !parts->multipart.is_lost)
		return rv;

	const char *reason;
	if (parts->is_once)
		reason = "a signature with a stateful key must not be repeated";
	else if (parts->is_over_limit)
		reason = "its input exceeds [recovery] replay";
	else if (parts->has_made_iv)
		reason = "the token has chosen the IV";
	else if (parts->multipart.is_repeatable)
		reason = "too many members failed in a row";
	else
		reason = "its output has overwritten its input";

	report_line(LOG_ERROR_LINE, "pkcs11", NULL,
	            "multi-part operation lost its member rv=CKR_DEVICE_ERROR reason=\"%s\"",
	            reason);
	return rv;
}

/* ---- Update */

/* Keeps a part for a restart. False if it exceeds the limit or memory is short: the operation
 * cannot be restarted then. */
static bool keep_part(struct parts_state *parts, struct bytes part)
{
	if (parts->is_over_limit || part.size > parts->kept_max - parts->kept.size)
		return false;

	buf_add(&parts->kept, part.data, part.size);
	return !parts->kept.failed;
}

static CK_RV add_kept(struct session *session, struct operation *operation, struct bytes part,
                      struct output_buffer *buffer)
{
	struct parts_state *parts = &operation->parts;
	CK_RV rv;
	if (multipart_is_open(&parts->multipart))
		rv = send_pieces(session, operation, CRATON__CRYPT_STAGE__PART, part, buffer);
	else
		rv = start_on_member(session, operation);

	for (int attempt = 1; may_restart(parts, rv, attempt); attempt++)
		rv = start_on_member(session, operation);
	return rv;
}

/* Adds a part that cannot be kept, and frees the kept data. The operation cannot be restarted from
 * here on. */
static CK_RV add_unkept(struct session *session, struct operation *operation, struct bytes part,
                        struct output_buffer *buffer)
{
	struct parts_state *parts = &operation->parts;
	CK_RV rv = CKR_OK;
	if (!parts->is_over_limit && !multipart_is_open(&parts->multipart))
		rv = start_on_member(session, operation);

	parts->is_over_limit = true;
	parts->multipart.is_repeatable = false;
	buf_finish(&parts->kept);
	if (rv != CKR_OK)
		return rv;

	return send_pieces(session, operation, CRATON__CRYPT_STAGE__PART, part, buffer);
}

CK_RV parts_add(struct session *session, struct operation *operation, struct bytes part,
                bool at_once, struct output_buffer *buffer)
{
	struct parts_state *parts = &operation->parts;
	if (part.size == 0)
		return CKR_OK;

	bool is_kept = keep_part(parts, part);
	if (!is_kept && parts->is_one_part) {
		bool decrypts = operation->kind == CRATON__CRYPT_KIND__DECRYPT;
		return decrypts ? CKR_ENCRYPTED_DATA_LEN_RANGE : CKR_DATA_LEN_RANGE;
	}

	parts->added += part.size;
	if (is_kept && !at_once && !multipart_is_open(&parts->multipart))
		return CKR_OK;

	CK_RV rv;
	parts->multipart.is_repeatable &= !parts->has_made_iv;
	if (is_kept)
		rv = add_kept(session, operation, part, buffer);
	else
		rv = add_unkept(session, operation, part, buffer);
	if (rv == CKR_OK && buffer)
		parts_move_pending(parts, buffer, buffer->size);
	return report_loss(parts, rv);
}

CK_RV parts_take_over(struct session *session, struct operation *operation, size_t offset,
                      struct bytes in, struct bytes out)
{
	struct parts_state *parts = &operation->parts;
	uint8_t *zeros = calloc(offset + 1, 1);
	if (!zeros)
		return CKR_HOST_MEMORY;

	buf_add(&parts->known, out.data, out.size);
	parts->is_over_limit = true;
	parts->added = offset + in.size;
	parts->received = parts->skip = offset + out.size;
	operation->continuation.unlike = ~operation->continuation.source;

	CK_RV rv = send_pieces(session, operation, CRATON__CRYPT_STAGE__FIRST,
	                       (struct bytes){ zeros, offset }, NULL);
	free(zeros);
	if (rv != CKR_OK)
		return rv;

	return send_pieces(session, operation, CRATON__CRYPT_STAGE__PART, in, NULL);
}

/* ---- final call */

/* Repeats LAST as long as the token holds back more output than one reply can carry. */
static CK_RV send_last(struct session *session, struct operation *operation, struct bytes signature,
                       struct output_buffer *buffer)
{
	CK_RV rv;
	do {
		rv = send_stage(session, operation, CRATON__CRYPT_STAGE__LAST, no_bytes, signature);
		if (rv == CKR_OK && buffer)
			parts_move_pending(&operation->parts, buffer, buffer->size);
	} while (rv == CKR_OK && operation->parts.has_more);
	return rv;
}

CK_RV parts_last(struct session *session, struct operation *operation, struct bytes signature,
                 struct output_buffer *buffer)
{
	struct parts_state *parts = &operation->parts;
	if (parts->is_ended)
		return CKR_OK;

	parts->multipart.is_repeatable &= !parts->has_made_iv;
	CK_RV rv = send_last(session, operation, signature, buffer);
	for (int attempt = 1; may_restart(parts, rv, attempt); attempt++) {
		rv = start_on_member(session, operation);
		if (rv == CKR_OK)
			rv = send_last(session, operation, signature, buffer);
	}

	parts->is_ended = rv == CKR_OK;
	return report_loss(parts, rv);
}

static bool overlaps_data(const struct output_buffer *buffer, struct bytes data)
{
	uintptr_t to = (uintptr_t)buffer->data;
	uintptr_t from = (uintptr_t)data.data;
	return to < from + data.size && from < to + buffer->size;
}

/* The application still has the data, so data of any size can be sent again, unless the output
 * buffer overlaps it. */
CK_RV parts_whole(struct session *session, struct operation *operation, struct bytes data,
                  struct bytes signature, struct output_buffer *buffer)
{
	struct parts_state *parts = &operation->parts;
	bool may_repeat = !parts->is_once && (!buffer || !overlaps_data(buffer, data));
	CK_RV rv;

	for (int attempt = 1;; attempt++) {
		parts_reset(parts);
		parts->multipart.is_repeatable = may_repeat;
		if (buffer)
			buffer->filled = 0;

		rv = send_pieces(session, operation, CRATON__CRYPT_STAGE__FIRST, data, buffer);
		if (rv == CKR_OK)
			rv = send_last(session, operation, signature, buffer);

		parts->has_made_iv = false; /* the application has not received that IV yet */
		if (!may_repeat || !may_restart(parts, rv, attempt))
			break;
	}

	return report_loss(parts, rv);
}
