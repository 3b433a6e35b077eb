#include "pkcs11/operation/stream.h"
#include "common/base/array.h"
#include <assert.h>
#include <string.h>

enum chaining { CHAIN_NONE, CHAIN_CIPHER_BLOCK, CHAIN_KEY_STREAM, CHAIN_COUNTER };

struct stream_mode {
	CK_MECHANISM_TYPE type;
	CK_MECHANISM_TYPE piece;  /* the mechanism of all pieces but the last */
	enum chaining chaining;
	unsigned block_size;
	bool pads;
	bool takes_any_end;       /* the last piece may end within a block */
};

static const struct stream_mode modes[] = {
	{ CKM_AES_ECB, CKM_AES_ECB, CHAIN_NONE, 16, false, false },
	{ CKM_AES_CBC, CKM_AES_CBC, CHAIN_CIPHER_BLOCK, 16, false, false },
	{ CKM_AES_CBC_PAD, CKM_AES_CBC, CHAIN_CIPHER_BLOCK, 16, true, true },
	{ CKM_AES_CTR, CKM_AES_CTR, CHAIN_COUNTER, 16, false, true },
	{ CKM_AES_OFB, CKM_AES_OFB, CHAIN_KEY_STREAM, 16, false, true },
	{ CKM_AES_CFB8, CKM_AES_CFB8, CHAIN_CIPHER_BLOCK, 16, false, true }, /* the shift register also holds the last 16 bytes of ciphertext */
	{ CKM_AES_CFB64, CKM_AES_CFB64, CHAIN_CIPHER_BLOCK, 16, false, true },
	{ CKM_AES_CFB128, CKM_AES_CFB128, CHAIN_CIPHER_BLOCK, 16, false, true },
	{ CKM_DES3_ECB, CKM_DES3_ECB, CHAIN_NONE, 8, false, false },
	{ CKM_DES3_CBC, CKM_DES3_CBC, CHAIN_CIPHER_BLOCK, 8, false, false },
	{ CKM_DES3_CBC_PAD, CKM_DES3_CBC, CHAIN_CIPHER_BLOCK, 8, true, true },
	{ CKM_DES_ECB, CKM_DES_ECB, CHAIN_NONE, 8, false, false },
	{ CKM_DES_CBC, CKM_DES_CBC, CHAIN_CIPHER_BLOCK, 8, false, false },
	{ CKM_DES_CBC_PAD, CKM_DES_CBC, CHAIN_CIPHER_BLOCK, 8, true, true },
	{ CKM_CAMELLIA_ECB, CKM_CAMELLIA_ECB, CHAIN_NONE, 16, false, false },
	{ CKM_CAMELLIA_CBC, CKM_CAMELLIA_CBC, CHAIN_CIPHER_BLOCK, 16, false, false },
	{ CKM_CAMELLIA_CBC_PAD, CKM_CAMELLIA_CBC, CHAIN_CIPHER_BLOCK, 16, true, true },
};

static const struct stream_mode *find_mode(uint64_t type)
{
	for (size_t i = 0; i < COUNT(modes); i++)
		if (modes[i].type == type)
			return &modes[i];
	return NULL;
}

/* Reads the first chaining block (IV or counter) from the mechanism. False if it is invalid: the data is not cut then, and the token refuses the
 * mechanism. */
static bool take_chain(struct cipher_stream *stream, const Craton__Mechanism *mechanism)
{
	const ProtobufCBinaryData *block = NULL;
	if (stream->mode->chaining == CHAIN_NONE)
		return true;
	if (stream->mode->chaining == CHAIN_COUNTER && mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_CTR) {
		block = &mechanism->ctr->block;
		stream->counter_bits = (unsigned)mechanism->ctr->counter_bits;
	} else if (mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_RAW) {
		block = &mechanism->raw;
	}
	if (!block || block->len != stream->mode->block_size || stream->counter_bits > 8 * STREAM_BLOCK_MAX)
		return false;
	memcpy(stream->chain, block->data, block->len);
	return true;
}

bool stream_init(struct cipher_stream *stream, const Craton__Mechanism *mechanism, bool is_decrypting)
{
	*stream = (struct cipher_stream){ .mode = find_mode(mechanism->type), .is_decrypting = is_decrypting };
	if (stream->mode && !take_chain(stream, mechanism))
		stream->mode = NULL;
	return stream->mode != NULL;
}

bool stream_is_mixed(const struct cipher_stream *stream)
{
	return stream->mode->type != stream->mode->piece;
}

/* Decryption that removes padding must hold back the last block even if it is complete. */
static bool keeps_last(const struct cipher_stream *stream)
{
	return stream->mode->pads && stream->is_decrypting;
}

/* "Output length: same as input length … no final part" (2.40, AES-OFB, AES-CFB): each part returns as many bytes as it has. */
static bool gives_all(const struct cipher_stream *stream)
{
	return stream->mode->takes_any_end && !stream->mode->pads;
}

size_t stream_given(const struct cipher_stream *stream)
{
	return gives_all(stream) ? stream->held_size : 0;
}

struct bytes stream_overlap(const struct cipher_stream *stream)
{
	return (struct bytes){ stream->overlap, stream->done_size ? stream->mode->block_size : 0 };
}

struct bytes stream_known(const struct cipher_stream *stream)
{
	return (struct bytes){ stream->known, stream_overlap(stream).size + stream_given(stream) };
}

bool stream_has_counter(const struct cipher_stream *stream)
{
	return stream->mode->chaining == CHAIN_COUNTER;
}

size_t stream_ready(const struct cipher_stream *stream, size_t size)
{
	size_t all = stream->held_size + size, block = stream->mode->block_size;
	if (gives_all(stream))
		return size ? all : 0;
	if (keeps_last(stream) && all)
		return (all - 1) / block * block;
	return all / block * block;
}

bool stream_has_end(const struct cipher_stream *stream)
{
	return stream->held_size > stream_given(stream) || stream->mode->pads;
}

size_t stream_end_size(const struct cipher_stream *stream, bool *exact)
{
	*exact = !keeps_last(stream);
	return stream->mode->pads ? stream->mode->block_size : stream->held_size - stream_given(stream);
}

static CK_RV refuse_length(const struct cipher_stream *stream)
{
	return stream->is_decrypting ? CKR_ENCRYPTED_DATA_LEN_RANGE : CKR_DATA_LEN_RANGE;
}

static CK_RV check_rest(const struct cipher_stream *stream, size_t rest)
{
	bool is_whole = rest == 0;
	if (keeps_last(stream))
		is_whole = rest == stream->mode->block_size;
	if (is_whole || (stream->mode->takes_any_end && !keeps_last(stream)))
		return CKR_OK;
	return refuse_length(stream);
}

CK_RV stream_check_end(const struct cipher_stream *stream)
{
	return check_rest(stream, stream->held_size);
}

CK_RV stream_check_size(const struct cipher_stream *stream, size_t size)
{
	return check_rest(stream, size - stream_ready(stream, size));
}

struct bytes stream_skip(struct cipher_stream *stream, struct bytes data)
{
	size_t block = stream->mode->block_size;
	const uint8_t *end = (const uint8_t *)data.data + data.size;
	assert(keeps_last(stream));
	if (data.size < block)
		return (struct bytes){ NULL, 0 };
	if (data.size >= 2 * block)
		memcpy(stream->chain, end - 2 * block, block);
	return (struct bytes){ end - block, block };
}

CK_RV stream_piece(const struct cipher_stream *stream, bool is_end, struct cipher_piece *piece)
{
	if (stream->is_exhausted)
		return refuse_length(stream);
	craton__mechanism__init(&piece->mechanism);
	craton__ctr_parameter__init(&piece->counter);
	memcpy(piece->chain, stream->done_size ? stream->overlap_chain : stream->chain, sizeof piece->chain);
	piece->mechanism.type = is_end ? stream->mode->type : stream->mode->piece;
	if (stream->mode->chaining == CHAIN_CIPHER_BLOCK || stream->mode->chaining == CHAIN_KEY_STREAM) {
		piece->mechanism.parameter_case = CRATON__MECHANISM__PARAMETER_RAW;
		piece->mechanism.raw = (ProtobufCBinaryData){ stream->mode->block_size, piece->chain };
	} else if (stream->mode->chaining == CHAIN_COUNTER) {
		piece->counter.counter_bits = stream->counter_bits;
		piece->counter.block = (ProtobufCBinaryData){ stream->mode->block_size, piece->chain };
		piece->mechanism.parameter_case = CRATON__MECHANISM__PARAMETER_CTR;
		piece->mechanism.ctr = &piece->counter;
	}
	return CKR_OK;
}

/* Adds to the low counter_bits of the block, big endian; the other bits stay. A counter that wraps would repeat the key stream, so no more data is
 * accepted then. */
static void advance_counter(struct cipher_stream *stream, uint64_t blocks)
{
	unsigned bits = stream->counter_bits;
	for (size_t i = stream->mode->block_size; bits && i-- > 0;) {
		unsigned width = bits < 8 ? bits : 8, mask = (1u << width) - 1;
		uint64_t sum = (stream->chain[i] & mask) + (blocks & mask);
		stream->chain[i] = (uint8_t)((stream->chain[i] & ~mask) | (sum & mask));
		blocks = (blocks >> width) + (sum >> width);
		bits -= width;
	}
	stream->is_exhausted |= blocks != 0;
}

static void set_key_stream(struct cipher_stream *stream, const uint8_t *in, const uint8_t *out)
{
	for (size_t i = 0; i < stream->mode->block_size; i++)
		stream->chain[i] = in[i] ^ out[i];
}

static void chain_blocks(struct cipher_stream *stream, struct bytes in, struct bytes out)
{
	struct bytes cipher = stream->is_decrypting ? in : out;
	size_t block = stream->mode->block_size;
	if (stream->mode->chaining == CHAIN_CIPHER_BLOCK && cipher.size >= block)
		memcpy(stream->chain, (const uint8_t *)cipher.data + cipher.size - block, block);
	else if (stream->mode->chaining == CHAIN_KEY_STREAM && in.size >= block)
		set_key_stream(stream, (const uint8_t *)in.data + in.size - block, (const uint8_t *)out.data + out.size - block);
	else if (stream->mode->chaining == CHAIN_COUNTER)
		advance_counter(stream, in.size / block);
}

/* Moves on by `size` bytes of complete blocks, and keeps the last block for the next piece. */
static void pass_blocks(struct cipher_stream *stream, const uint8_t *in, const uint8_t *out, size_t size)
{
	size_t block = stream->mode->block_size, last = size - block;
	chain_blocks(stream, (struct bytes){ in, last }, (struct bytes){ out, last });
	memcpy(stream->overlap_chain, stream->chain, block);
	memcpy(stream->overlap, in + last, block);
	memcpy(stream->known, out + last, block);
	chain_blocks(stream, (struct bytes){ in + last, block }, (struct bytes){ out + last, block });
	stream->done_size += size;
}

/* Bytes of an incomplete block are sent again with the next piece, because the chaining block is known only between blocks. */
CK_RV stream_done(struct cipher_stream *stream, struct bytes in, struct bytes out)
{
	size_t rest = in.size % stream->mode->block_size, whole = in.size - rest;
	if (whole)
		pass_blocks(stream, in.data, out.data, whole);
	memcpy(stream->known + stream_overlap(stream).size, (const uint8_t *)out.data + whole, rest);
	stream->held_size = 0;
	stream_hold(stream, (const uint8_t *)in.data + whole, rest);
	return rest && stream->is_exhausted ? refuse_length(stream) : CKR_OK;
}

void stream_hold(struct cipher_stream *stream, const uint8_t *rest, size_t size)
{
	assert(stream->held_size + size <= sizeof stream->held);
	if (size)
		memcpy(stream->held + stream->held_size, rest, size);
	stream->held_size += size;
}
