/* Cuts a cipher operation in parts into pieces that are complete operations. Data of any size then
 * needs constant memory, each piece may go to a different member, and the loss of a member costs
 * the repetition of one piece.
 *
 * This works for modes whose state between blocks is known outside the token: ECB has none, CBC and
 * CFB have the last ciphertext block, OFB has the last block of key stream, CTR has a counter.
 * Tokens may differ even in these modes, so pieces overlap: each begins with the last complete
 * block of the one before, and must give the same output for it. Pure: the caller sends the
 * requests. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/err.h"
#include "common/messages/craton.pb-c.h"
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define STREAM_BLOCK_MAX 16

struct stream_mode;
struct cipher_stream {
	const struct stream_mode *mode; /* NULL: the mechanism cannot be cut */
	bool is_decrypting;
	bool is_exhausted;               /* the counter has wrapped: no more data is accepted */
	uint8_t chain[STREAM_BLOCK_MAX]; /* IV or counter block after the last complete block */
	unsigned counter_bits;
	/* data for the next piece: an incomplete block, or the last one when removing padding */
	uint8_t held[STREAM_BLOCK_MAX];
	size_t held_size;
	uint64_t done_size; /* bytes of the complete blocks so far */
	/* IV or counter block of the last of them, and its data */
	uint8_t overlap_chain[STREAM_BLOCK_MAX], overlap[STREAM_BLOCK_MAX];
	/* the output of that block, and of the held bytes as far as the application has it */
	uint8_t known[2 * STREAM_BLOCK_MAX];
};
/* One piece: a complete operation. `mechanism` points to `counter` and `chain`. */
struct cipher_piece {
	Craton__Mechanism mechanism;
	Craton__CtrParameter counter;
	uint8_t chain[STREAM_BLOCK_MAX];
};

/* False if the mechanism cannot be cut. */
bool stream_init(struct cipher_stream *stream, const Craton__Mechanism *mechanism,
                 bool is_decrypting);
/* Whether the last piece uses another mechanism than the other pieces. */
bool stream_is_mixed(const struct cipher_stream *stream);
/* How many bytes to send after `size` more have arrived, including those held. As many are
 * returned, and the application already has the first stream_given() of them. */
size_t stream_ready(const struct cipher_stream *stream, size_t size);
size_t stream_given(const struct cipher_stream *stream);
/* The data that the next piece begins with, before the bytes held; empty for the first piece. */
struct bytes stream_overlap(const struct cipher_stream *stream);
/* The output that the next piece must begin with, and that the application already has. */
struct bytes stream_known(const struct cipher_stream *stream);
bool stream_has_counter(const struct cipher_stream *stream);
/* Whether a last piece must be sent: bytes are left, or the mode pads. */
bool stream_has_end(const struct cipher_stream *stream);
/* Length of the output of the last piece: the maximum, or the exact length if *exact. */
size_t stream_end_size(const struct cipher_stream *stream, bool *exact);
/* CKR_DATA_LEN_RANGE, CKR_ENCRYPTED_DATA_LEN_RANGE: the mode cannot end with the bytes that are
 * held. */
CK_RV stream_check_end(const struct cipher_stream *stream);

/* The same check for a single-part call with `size` bytes. */
CK_RV stream_check_size(const struct cipher_stream *stream, size_t size);
/* Moves to the last block of `data` and returns it, or an empty one if there is none. Works only
 * for decryption: the chaining block is the ciphertext before it. */
struct bytes stream_skip(struct cipher_stream *stream, struct bytes data);

/* The mechanism of the next piece; `is_end`: of the last piece. CKR_DATA_LEN_RANGE,
 * CKR_ENCRYPTED_DATA_LEN_RANGE: the counter has wrapped. */
CK_RV stream_piece(const struct cipher_stream *stream, bool is_end, struct cipher_piece *piece);
/* Updates the state after a piece: `in` was sent and `out` received, each after the overlap. The
 * same errors as stream_piece if the piece ended after the counter had wrapped. */
CK_RV stream_done(struct cipher_stream *stream, struct bytes in, struct bytes out);
/* Holds data for the next piece. */
void stream_hold(struct cipher_stream *stream, const uint8_t *rest, size_t size);
