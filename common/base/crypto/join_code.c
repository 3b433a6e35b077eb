#include "common/base/crypto/join_code.h"
#include "common/base/text/blank.h"
#include <ctype.h>
#include <openssl/rand.h>
#include <string.h>

#define VERSION 1
#define SECRET_SIZE 16
#define COMMITMENT_SIZE (JOIN_CODE_SIZE - SECRET_SIZE)
#define CHECKED_SIZE (1 + JOIN_CODE_SIZE)
#define CHECKSUM_SIZE 3
#define PACKED_SIZE (CHECKED_SIZE + CHECKSUM_SIZE)
#define DIGIT_BITS 5
#define GROUP_DIGITS 8

static const char alphabet[] = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";

/* Each part is hashed by itself, so that no byte can pass from one part to the next. */
static void compute_commitment(const struct secret *code, const struct join_offer *offer,
                               uint8_t out[SHA256_SIZE])
{
	static const char context[] = "craton join code 1";
	const struct bytes parts[] = {
		{ offer->name, strlen(offer->name) },
		{ offer->level, strlen(offer->level) },
		offer->tls_key,
		offer->transport_key,
	};
	uint8_t hashes[sizeof parts / sizeof *parts][SHA256_SIZE];
	for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
		sha256(&parts[i], 1, hashes[i]);
	hmac_sha256(code->data, SECRET_SIZE,
	            (struct bytes[]){ { context, sizeof context }, { hashes, sizeof hashes } }, 2,
	            out);
}

struct secret *join_code_create(const struct join_offer *offer)
{
	uint8_t commitment[SHA256_SIZE];
	struct secret *code = secret_create(NULL, JOIN_CODE_SIZE);
	if (!code || RAND_priv_bytes_ex(digest_context(), code->data, SECRET_SIZE, 0) != 1) {
		secret_destroy(code);
		return NULL;
	}
	compute_commitment(code, offer, commitment);
	memcpy(code->data + SECRET_SIZE, commitment, COMMITMENT_SIZE);
	return code;
}

bool join_code_matches(const struct secret *code, const struct join_offer *offer)
{
	uint8_t commitment[SHA256_SIZE];
	if (code->size != JOIN_CODE_SIZE)
		return false;
	compute_commitment(code, offer, commitment);
	return secret_equal(code->data + SECRET_SIZE, COMMITMENT_SIZE, commitment, COMMITMENT_SIZE);
}

static void compute_checksum(const uint8_t packed[PACKED_SIZE], uint8_t out[CHECKSUM_SIZE])
{
	uint8_t hash[SHA256_SIZE];
	sha256(&(struct bytes){ packed, CHECKED_SIZE }, 1, hash);
	memcpy(out, hash, CHECKSUM_SIZE);
}

void join_code_format(const struct secret *code, char text[JOIN_CODE_TEXT_SIZE])
{
	uint8_t packed[PACKED_SIZE] = { VERSION };
	memcpy(packed + 1, code->data, JOIN_CODE_SIZE);
	compute_checksum(packed, packed + CHECKED_SIZE);
	for (size_t digit = 0; digit < JOIN_CODE_DIGITS; digit++) {
		unsigned value = 0;
		for (size_t bit = digit * DIGIT_BITS; bit < (digit + 1) * DIGIT_BITS; bit++)
			value = value << 1 | ((unsigned)packed[bit / 8] >> (7 - bit % 8) & 1);
		if (digit && digit % GROUP_DIGITS == 0)
			*text++ = '-';
		*text++ = alphabet[value];
	}
	*text = '\0';
	secret_wipe(packed, sizeof packed);
}

/* Returns the length of the separator at `text`, or 0. Mail programs put ">" before a quoted line,
 * and turn hyphens and quotes into the dashes and quotes from U+2010 to U+201F. */
static size_t measure_separator(const uint8_t *text, size_t size)
{
	if (*text && strchr("-\"'>", *text))
		return 1;
	if (size >= 3 && text[0] == 0xe2 && text[1] == 0x80 && (text[2] & 0xf0) == 0x90)
		return 3;
	return blank_measure(text, size);
}

/* -1 if it is no digit. */
static int decode_digit(uint8_t character)
{
	int upper = toupper(character);
	if (upper == 'O')
		return 0;
	if (upper == 'I' || upper == 'L')
		return 1;
	const char *found = memchr(alphabet, upper, sizeof alphabet - 1);
	return found ? (int)(found - alphabet) : -1;
}

static enum err decode_text(const uint8_t *text, size_t size, uint8_t packed[PACKED_SIZE],
                            struct complaint *complaint)
{
	size_t count = 0;
	for (size_t at = 0; at < size;) {
		size_t skipped = measure_separator(text + at, size - at);
		at += skipped;
		if (skipped)
			continue;
		int value = decode_digit(text[at++]);
		if (value < 0)
			return complain(complaint, ERR_CONFIG,
			                "character %zu of the code is none that a code has; copy "
			                "the line that `cratond join` shows, as plain text",
			                count + 1);
		if (count == JOIN_CODE_DIGITS)
			return complain(complaint, ERR_CONFIG,
			                "the code has more than %d characters; copy only the line "
			                "that `cratond join` shows",
			                JOIN_CODE_DIGITS);
		for (size_t i = 0, bit = count++ * DIGIT_BITS; i < DIGIT_BITS; i++, bit++)
			packed[bit / 8] |= (uint8_t)((value >> (DIGIT_BITS - 1 - i) & 1)
			                             << (7 - bit % 8));
	}
	if (count < JOIN_CODE_DIGITS)
		return complain(complaint, ERR_NOT_YET,
		                "the code has only %zu of %d characters; copy the whole line that "
		                "`cratond join` shows",
		                count, JOIN_CODE_DIGITS);
	return ERR_OK;
}

static enum err unpack_code(const uint8_t packed[PACKED_SIZE], struct secret **out,
                            struct complaint *complaint)
{
	uint8_t checksum[CHECKSUM_SIZE];
	compute_checksum(packed, checksum);
	if (!secret_equal(checksum, sizeof checksum, packed + CHECKED_SIZE, CHECKSUM_SIZE))
		return complain(complaint, ERR_CONFIG,
		                "the code has a typing error: its checksum is wrong; copy it again "
		                "from `cratond join`");
	if (packed[0] != VERSION)
		return complain(complaint, ERR_CONFIG,
		                "the code comes from a later version of cratond; upgrade craton");
	*out = secret_create(packed + 1, JOIN_CODE_SIZE);
	return *out ? ERR_OK : complain(complaint, ERR_NO_MEMORY, "out of memory");
}

enum err join_code_parse(const void *text, size_t size, struct secret **out,
                         struct complaint *complaint)
{
	uint8_t packed[PACKED_SIZE] = { 0 };
	enum err err = decode_text(text, size, packed, complaint);
	if (err == ERR_OK)
		err = unpack_code(packed, out, complaint);
	secret_wipe(packed, sizeof packed);
	return err;
}
