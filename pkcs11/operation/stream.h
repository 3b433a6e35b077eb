/* Splits the data of a block cipher into "pieces", each of which is sent as an independent
 * single-part operation. Data of any size then needs only constant memory. Each piece may go to a
 * different member (a node of the cluster), and if a member is lost, only one piece is repeated.
 *
 * This works for the modes whose state between blocks is known outside the token. ECB has no such
 * state. For CBC and CFB it is the last ciphertext block, for OFB the last block of key stream, and
 * for CTR the counter. This state is called the chaining value, and is the IV of the next piece.
 *
 * Tokens may compute differently even in these modes, so the pieces overlap. Each piece begins with
 * the last complete block of the previous piece, and must give the same output for that block.
 *
 * These functions only compute. The caller (pkcs11/operation/cipher.c) sends the requests. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/err.h"
#include "common/messages/craton.pb-c.h"
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The largest block size of a supported cipher, in bytes. */
#define STREAM_BLOCK_MAX 16

struct stream_mode;

/* The state of a cipher operation whose data is sent as a series of single-part operations, called
 * pieces. */
struct cipher_stream {
	/* The properties of the cipher mode, such as its block size and padding. It is NULL if the
	 * operation cannot be split into pieces. */
	const struct stream_mode *mode;

	bool is_decrypting;

	/* True if the CTR counter has wrapped around. No more data is accepted, because the key
	 * stream would repeat. */
	bool is_exhausted;

	/* The IV or counter block that applies after the last complete block processed so far. */
	uint8_t chain[STREAM_BLOCK_MAX];

	/* The number of low bits of the counter block that CTR mode increments. */
	unsigned counter_bits;

	/* Input that is held back for the next piece. It is an incomplete block, or, when
	 * decrypting with padding, the latest block, which may turn out to contain the padding. */
	uint8_t held[STREAM_BLOCK_MAX];

	size_t held_size;

	/* The number of input bytes processed so far, counting only complete blocks. */
	uint64_t done_size;

	/* `overlap` is the input of the last complete block, which the next piece sends again.
	 * `overlap_chain` is the IV or counter block that applied to that block. */
	uint8_t overlap_chain[STREAM_BLOCK_MAX], overlap[STREAM_BLOCK_MAX];

	/* The output with which the next reply must begin, because its request repeats some earlier
	 * input. It is the output of the block in `overlap`, followed by any output already
	 * returned for the bytes in `held`. */
	uint8_t known[2 * STREAM_BLOCK_MAX];
};

/* The mechanism for one piece of a cipher operation, together with the storage for its parameter.
 * `mechanism` points into `counter` and `chain`, so the struct must not be copied. */
struct cipher_piece {
	Craton__Mechanism mechanism;
	Craton__CtrParameter counter;
	uint8_t chain[STREAM_BLOCK_MAX];
};

/* Initialises `stream` for `mechanism`. Returns false if the operation cannot be split into
 * single-part operations, because the mode is not supported or its IV is invalid. */
bool stream_init(struct cipher_stream *stream, const Craton__Mechanism *mechanism,
                 bool is_decrypting);

/* Returns true if the last request of the split operation uses a different mechanism from the
 * earlier requests. That is the case with padding. For example, CKM_AES_CBC_PAD is sent as
 * CKM_AES_CBC until the last request. */
bool stream_is_mixed(const struct cipher_stream *stream);

/* Returns the number of bytes that can be sent to a member once `size` more bytes of input have
 * arrived. The number includes the bytes that were held back, but not the repeated block. The
 * member returns as many bytes, of which the application already has the first stream_given(). */
size_t stream_ready(const struct cipher_stream *stream, size_t size);

/* Returns the number of held-back input bytes whose output the application has already received.
 * It can be nonzero only in CTR, OFB and CFB modes, which return output for an incomplete block and
 * send that block again with the next piece. */
size_t stream_given(const struct cipher_stream *stream);

/* Returns the last complete input block that was sent. The next request repeats this block before
 * its new input, so that the caller can check that the tokens compute alike. The result is empty
 * until a block has been processed. */
struct bytes stream_overlap(const struct cipher_stream *stream);

/* Returns the output with which the next reply must begin, because its request repeats some earlier
 * input. The application already has this output, so the caller only compares and then discards
 * it. */
struct bytes stream_known(const struct cipher_stream *stream);

/* Returns true if the cipher runs in counter (CTR) mode. */
bool stream_has_counter(const struct cipher_stream *stream);

/* Returns true if C_EncryptFinal or C_DecryptFinal has to send one more request to a member. That
 * is so if the mode uses padding, or if there is held-back input whose output has not been
 * returned. */
bool stream_has_end(const struct cipher_stream *stream);

/* Returns the number of bytes that the final call (C_EncryptFinal or C_DecryptFinal) outputs.
 * `*exact` is set to false if the number is only an upper bound, as when padding is removed. */
size_t stream_end_size(const struct cipher_stream *stream, bool *exact);

/* Checks that the input may end here, given the bytes that are held back. Returns
 * CKR_DATA_LEN_RANGE, or CKR_ENCRYPTED_DATA_LEN_RANGE when decrypting, if the mode needs a complete
 * last block and the input lacks one. */
CK_RV stream_check_end(const struct cipher_stream *stream);

/* Checks that `size` bytes are a valid total length for a single-part call in this mode. Returns
 * CKR_DATA_LEN_RANGE, or CKR_ENCRYPTED_DATA_LEN_RANGE when decrypting, if they are not. */
CK_RV stream_check_size(const struct cipher_stream *stream, size_t size);

/* Sets up `stream` to decrypt only the last block of the ciphertext `data`, and returns that block.
 * The result is empty if `data` is shorter than a block. The caller uses this to learn the length
 * of the padding in advance. It works only for decryption with padding, where the IV of a block is
 * the ciphertext block before it. */
struct bytes stream_skip(struct cipher_stream *stream, struct bytes data);

/* Fills `piece` with the mechanism and IV for the next request. `is_end` is true for the last
 * piece, which handles the padding. Returns CKR_DATA_LEN_RANGE, or CKR_ENCRYPTED_DATA_LEN_RANGE
 * when decrypting, if the CTR counter has wrapped around. */
CK_RV stream_piece(const struct cipher_stream *stream, bool is_end, struct cipher_piece *piece);

/* Advances `stream` after a member has processed a piece. `in` is the piece's input and `out` is
 * its output, both without the block that was repeated from the previous piece. Returns
 * CKR_DATA_LEN_RANGE or CKR_ENCRYPTED_DATA_LEN_RANGE if the piece ends with an incomplete block
 * after the CTR counter has wrapped around. */
CK_RV stream_done(struct cipher_stream *stream, struct bytes in, struct bytes out);

/* Appends `size` bytes from `rest` to the input that is held back for the next piece. The held-back
 * input must not exceed STREAM_BLOCK_MAX bytes in total. */
void stream_hold(struct cipher_stream *stream, const uint8_t *rest, size_t size);
