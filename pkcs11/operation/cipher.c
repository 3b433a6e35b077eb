#include "pkcs11/operation/operation.h"
#include "pkcs11/session/failure.h"
#include "pkcs11/session/request.h"

static const struct bytes no_bytes = { NULL, 0 };

/* Padding modes use another mechanism for all pieces but the last (CBC instead of CBC_PAD). A key
 * with CKA_ALLOWED_MECHANISMS may not permit it, so its data is not cut. */
static bool start_stream(struct operation *operation)
{
	bool is_cut = stream_init(&operation->stream, operation->mechanism,
	                          operation->kind == CRATON__CRYPT_KIND__DECRYPT);
	if (is_cut && operation->key->brief->allowed && stream_is_mixed(&operation->stream))
		operation->stream.mode = NULL;
	return operation->stream.mode != NULL;
}

/* Returns true if the whole result is in `buffer`, and fits its predicted `size`. */
static bool is_complete(const struct operation *operation, const struct output_buffer *buffer,
                        size_t size)
{
	return !operation->parts.pending.size && buffer->filled <= size &&
	       !operation_is_cut_short(operation, buffer->filled, size);
}

/* ---- modes that are cut into complete operations */

/* The data of a piece: the overlap, the bytes held from earlier parts, and the new ones. They are
 * copied into `joined` unless all are new. */
static struct bytes join_piece(const struct cipher_stream *stream, struct bytes part,
                               struct buf *joined)
{
	struct bytes overlap = stream_overlap(stream);
	buf_init(joined, overlap.size + stream->held_size + part.size);
	if (!overlap.size && !stream->held_size)
		return part;
	buf_add(joined, overlap.data, overlap.size);
	buf_add(joined, stream->held, stream->held_size);
	buf_add(joined, part.data, part.size);
	return (struct bytes){ joined->data, joined->size };
}

/* Appends all of the piece's result to `out`. It begins with stream_known(). */
static CK_RV send_piece(struct session *session, struct operation *operation,
                        const struct cipher_stream *stream, struct bytes in, bool is_end,
                        struct buf *out)
{
	struct cipher_piece piece;
	struct crypt_request request = { .mechanism = &piece.mechanism,
		                         .stage = CRATON__CRYPT_STAGE__WHOLE,
		                         .data = in,
		                         .continuation = &operation->continuation };
	size_t before = out->size;
	operation->continuation.known = stream_known(stream);
	CK_RV rv = stream_piece(stream, is_end, &piece);
	if (rv == CKR_OK)
		rv = operation_request(session, operation, &request, out);
	bool is_wrong = is_end ? out->size - before < stream_known(stream).size
	                       : out->size - before != in.size;
	return rv == CKR_OK && is_wrong ? failure_reject_length() : rv;
}

/* A token that counts in its own way, as openCryptoki does with a counter of less than 128 bits,
 * does not even repeat its own output. That shows with the first piece that begins at another
 * counter than the application's. */
static bool counts_otherwise(const struct operation *operation)
{
	const struct continuation *continuation = &operation->continuation;
	return stream_has_counter(&operation->stream) &&
	       continuation->unlike & continuation->source &&
	       operation->stream.done_size <= 2 * (uint64_t)PIECE_SIZE_MAX;
}

/* The rest of the data is not cut. `in`: the piece that has failed. */
static CK_RV leave_stream(struct session *session, struct operation *operation, struct bytes in)
{
	struct cipher_stream *stream = &operation->stream;
	CK_RV rv = parts_take_over(session, operation,
	                           (size_t)stream->done_size - stream_overlap(stream).size, in,
	                           stream_known(stream));
	stream->mode = NULL;
	return rv;
}

/* Sends a piece and appends the result to parts.pending, without the bytes that the application
 * already has. */
static CK_RV send_blocks(struct session *session, struct operation *operation, struct bytes in)
{
	struct cipher_stream *stream = &operation->stream;
	struct buf *out = &operation->parts.pending;
	size_t before = out->size, overlap = stream_overlap(stream).size,
	       known = stream_known(stream).size;
	CK_RV rv = send_piece(session, operation, stream, in, false, out);
	if (rv != CKR_OK)
		return counts_otherwise(operation) ? leave_stream(session, operation, in) : rv;
	struct bytes new_in = { (const uint8_t *)in.data + overlap, in.size - overlap },
		     new_out = { out->data + before + overlap, new_in.size };
	rv = stream_done(stream, new_in, new_out);
	parts_drop_output(out, before, known);
	return rv;
}

/* Processes data that fits into one request: sends what is ready and holds the rest. */
static CK_RV process_piece(struct session *session, struct operation *operation, struct bytes part)
{
	struct cipher_stream *stream = &operation->stream;
	size_t ready = stream_ready(stream, part.size),
	       taken = ready ? ready - stream->held_size : 0;
	CK_RV rv = CKR_OK;
	if (ready) {
		struct buf joined;
		struct bytes in = join_piece(stream, (struct bytes){ part.data, taken }, &joined);
		rv = joined.failed ? CKR_HOST_MEMORY : send_blocks(session, operation, in);
		buf_finish(&joined);
	}
	if (rv == CKR_OK)
		stream_hold(stream, (const uint8_t *)part.data + taken, part.size - taken);
	return rv;
}

static CK_RV process_pieces(struct session *session, struct operation *operation, struct bytes data,
                            struct output_buffer *buffer)
{
	CK_RV rv = CKR_OK;
	for (size_t at = 0; rv == CKR_OK && at < data.size;) {
		size_t left = data.size - at;
		struct bytes part = { (const uint8_t *)data.data + at,
			              left < PIECE_SIZE_MAX ? left : PIECE_SIZE_MAX };
		rv = operation->stream.mode ? process_piece(session, operation, part)
		                            : parts_add(session, operation, part, true, NULL);
		at += part.size;
		if (rv == CKR_OK)
			parts_move_pending(&operation->parts, buffer, at);
	}
	if (rv == CKR_OK)
		parts_move_pending(&operation->parts, buffer, buffer->size);
	return rv;
}

/* Sends the bytes held as the last piece. `out`, which is empty, gets its result without the bytes
 * that the application already has. */
static CK_RV send_end(struct session *session, struct operation *operation,
                      const struct cipher_stream *stream, struct buf *out)
{
	struct buf joined;
	struct bytes in = join_piece(stream, no_bytes, &joined);
	CK_RV rv = joined.failed ? CKR_HOST_MEMORY
	                         : send_piece(session, operation, stream, in, true, out);
	if (rv == CKR_OK)
		parts_drop_output(out, 0, stream_known(stream).size);
	buf_finish(&joined);
	return rv;
}

/* Requests the last piece once. The result is kept if the output buffer is too small. */
static CK_RV send_last_piece(struct session *session, struct operation *operation)
{
	if (operation->has_result)
		return CKR_OK;
	CK_RV rv = stream_check_end(&operation->stream);
	if (rv != CKR_OK)
		return rv;
	buf_init(&operation->result, FRAME_SIZE_MAX);
	operation->has_result = true;
	return stream_has_end(&operation->stream)
	               ? send_end(session, operation, &operation->stream, &operation->result)
	               : CKR_OK;
}

static CK_RV finish_stream(struct session *session, struct operation *operation, CK_BYTE_PTR out,
                           CK_ULONG_PTR size)
{
	bool exact;
	size_t needed = stream_end_size(&operation->stream, &exact);
	CK_RV rv;
	if ((!out || exact) && report_length(needed, out, size, &rv))
		return rv;
	rv = send_last_piece(session, operation);
	if (rv == CKR_OK && exact && operation->result.size < needed)
		rv = failure_reject_length();
	if (rv != CKR_OK)
		return operation_end_with(operation, rv);
	if (report_length(operation->result.size, out, size, &rv))
		return rv;
	return operation_end_with(operation, copy_output(operation->result.data,
	                                                 operation->result.size, 1, out, size));
}

/* Only the last block tells the length of the data without its padding, so it is decrypted first.
 * The result is dropped: it may be another token's than that of the pieces. */
static CK_RV find_unpadded_size(struct session *session, struct operation *operation,
                                struct bytes data, size_t *size)
{
	struct cipher_stream at_end = operation->stream;
	struct bytes block = stream_skip(&at_end, data);
	struct buf last;
	buf_init(&last, PIECE_SIZE_MAX);
	CK_RV rv = send_piece(session, operation, &at_end, block, true, &last);
	*size = data.size - block.size + last.size;
	buf_finish(&last);
	return rv;
}

/* Appends the rest of the result to `buffer`, or to parts.pending if it is too long. */
static CK_RV finish_pieces(struct session *session, struct operation *operation,
                           struct output_buffer *buffer)
{
	struct parts_state *parts = &operation->parts;
	if (!operation->stream.mode)
		return parts_last(session, operation, no_bytes, buffer);
	if (!stream_has_end(&operation->stream))
		return CKR_OK;
	CK_RV rv = parts->pending.size
	                   ? failure_reject_length()
	                   : send_end(session, operation, &operation->stream, &parts->pending);
	if (rv == CKR_OK)
		parts_move_pending(parts, buffer, buffer->size);
	return rv;
}

static CK_RV process_whole_stream(struct session *session, struct operation *operation,
                                  struct bytes data, CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	bool exact;
	size_t needed = operation_result_size(operation, data.size, &exact);
	CK_RV rv = stream_check_size(&operation->stream, data.size);
	if (rv == CKR_OK && out && !exact)
		rv = find_unpadded_size(session, operation, data, &needed);
	if (rv == CKR_OK && report_length(needed, out, size, &rv))
		return rv;
	struct output_buffer buffer = { out, *size, 0 };
	if (rv == CKR_OK)
		rv = process_pieces(session, operation, data, &buffer);
	if (rv == CKR_OK)
		rv = finish_pieces(session, operation, &buffer);
	if (rv == CKR_OK && !is_complete(operation, &buffer, needed))
		rv = failure_reject_length();
	*size = needed;
	return operation_end_with(operation, rv);
}

/* ---- single-part calls */

/* For data too long for one request. If the length of the result is known, the result goes directly
 * to the output buffer. */
static CK_RV process_long(struct session *session, struct operation *operation, struct bytes data,
                          CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	bool exact;
	size_t needed = operation_result_size(operation, data.size, &exact);
	CK_RV rv;
	if (needed == SIZE_MAX || !exact)
		return operation_finish(session, operation, data, out, size);
	if (report_length(needed, out, size, &rv))
		return rv;
	struct output_buffer buffer = { out, *size, 0 };
	rv = parts_whole(session, operation, data, no_bytes, &buffer);
	if (rv == CKR_OK && !is_complete(operation, &buffer, needed))
		rv = failure_reject_length();
	*size = buffer.filled;
	return operation_end_with(operation, rv);
}

static CK_RV process_whole(struct session *session, struct operation *operation, struct bytes data,
                           CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	if (!operation_is_long(operation, data.size))
		return operation_finish(session, operation, data, out, size);
	operation->uses_parts = true;
	if (!operation->facts || !start_stream(operation))
		return process_long(session, operation, data, out, size);
	return process_whole_stream(session, operation, data, out, size);
}

CK_RV cipher_once(struct session *session, Craton__CryptKind kind, struct bytes data,
                  CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	struct operation *operation;
	CK_RV rv = operation_enter_whole(session, kind, data, out, size, &operation);
	return rv == CKR_OK ? process_whole(session, operation, data, out, size) : rv;
}

/* ---- calls in parts */

static void begin_parts(struct operation *operation)
{
	if (!operation->has_parts)
		start_stream(operation);
	operation_begin_parts(operation);
}

/* Whether the mechanism returns output with each part. Authenticated decryption does not: it must
 * verify the tag before it returns any data. */
static bool returns_output_early(const struct operation *operation)
{
	const struct mechanism_facts *facts = operation->facts;
	bool encrypts = operation->kind == CRATON__CRYPT_KIND__ENCRYPT;
	if (!facts || operation->parts.is_one_part)
		return false;
	return facts->result == RESULT_INPUT || facts->result == RESULT_PADDED ||
	       (facts->result == RESULT_TAGGED && encrypts);
}

/* A token may hold a block back and return it with a later part. An output buffer of the part's own
 * length is enough: what does not fit is kept in parts.pending. */
static CK_RV add_part(struct session *session, struct operation *operation, struct bytes part,
                      CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	bool at_once = returns_output_early(operation);
	size_t least = at_once ? part.size : 0;
	if (!out || *size < least) {
		/* never 0: some applications would allocate nothing and request the length again */
		*size = part.size + operation->parts.pending.size;
		return out ? CKR_BUFFER_TOO_SMALL : CKR_OK;
	}
	struct output_buffer buffer = { out, *size, 0 };
	CK_RV rv = parts_add(session, operation, part, at_once, &buffer);
	*size = buffer.filled;
	return rv;
}

static CK_RV process_part(struct session *session, struct operation *operation, struct bytes part,
                          CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	if (!size || check_bytes(part.data, part.size) != CKR_OK)
		return CKR_ARGUMENTS_BAD;
	begin_parts(operation);
	CK_RV rv = operation_continue_parts(operation);
	if (rv != CKR_OK)
		return rv;
	if (!operation->stream.mode)
		return add_part(session, operation, part, out, size);
	size_t ready = stream_ready(&operation->stream, part.size);
	if (report_length(ready ? ready - stream_given(&operation->stream) : 0, out, size, &rv))
		return rv;
	struct output_buffer buffer = { out, *size, 0 };
	rv = process_pieces(session, operation, part, &buffer);
	*size = buffer.filled;
	return rv;
}

CK_RV cipher_update(struct session *session, Craton__CryptKind kind, struct bytes part,
                    CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	struct operation *operation;
	CK_RV rv = operation_enter(session, kind, !out, &operation);
	if (rv != CKR_OK)
		return rv;
	rv = process_part(session, operation, part, out, size);
	return rv == CKR_OK || rv == CKR_BUFFER_TOO_SMALL ? rv : operation_end_with(operation, rv);
}

/* Bytes of the result still to be returned, SIZE_MAX if unknown. *exact: exactly as many, otherwise
 * at most. */
static size_t remaining_size(const struct operation *operation, bool *exact)
{
	const struct parts_state *parts = &operation->parts;
	uint64_t given = parts->received - parts->pending.size;
	size_t all = operation_result_size(operation, (size_t)parts->added, exact);
	return all == SIZE_MAX || all < given ? SIZE_MAX : (size_t)(all - given);
}

static CK_RV finish_parts(struct session *session, struct operation *operation, CK_BYTE_PTR out,
                          CK_ULONG_PTR size)
{
	struct parts_state *parts = &operation->parts;
	bool exact;
	size_t needed = remaining_size(operation, &exact);
	CK_RV rv;
	if (needed != SIZE_MAX && (!out || exact) && report_length(needed, out, size, &rv))
		return rv;
	struct output_buffer buffer = { out, out ? *size : 0, 0 };
	/* the result goes directly to the output buffer */
	bool is_direct = needed != SIZE_MAX && exact;
	rv = parts_last(session, operation, no_bytes, is_direct ? &buffer : NULL);
	if (rv != CKR_OK)
		return operation_end_with(operation, rv);
	if (!is_direct && report_length(parts->pending.size, out, size, &rv))
		return rv;

	parts_move_pending(parts, &buffer, buffer.size);
	if (is_direct && !is_complete(operation, &buffer, needed))
		return operation_end_with(operation, failure_reject_length());
	*size = buffer.filled;
	return operation_end_with(operation, CKR_OK);
}

CK_RV cipher_final(struct session *session, Craton__CryptKind kind, CK_BYTE_PTR out,
                   CK_ULONG_PTR size)
{
	struct operation *operation;
	CK_RV rv = operation_enter(session, kind, !out, &operation);
	if (rv != CKR_OK)
		return rv;
	if (!size)
		return operation_end_with(operation, CKR_ARGUMENTS_BAD);
	begin_parts(operation);
	if (operation->stream.mode)
		return finish_stream(session, operation, out, size);
	if (parts_are_remote(&operation->parts))
		return finish_parts(session, operation, out, size);
	return operation_finish(session, operation, operation_parts(operation), out, size);
}
