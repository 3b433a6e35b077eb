#include "backend/selftest/rsa_result.h"
#include "backend/key/use/control.h"
#include "backend/survey/question/question_private.h"
#include "common/base/array.h"
#include "common/base/secret.h"
#include "common/messages/bytes.h"
#include <openssl/bn.h>
#include <openssl/evp.h>
#include <string.h>

/* The size in bytes of the modulus of RSA-32768. */
#define BLOCK_SIZE_MAX 4096
#define PSS_TRAILER 0xbc
#define PADDING_START_SIZE 10

struct rsa_check {
	const struct mechanism_facts *facts;
	const CK_MECHANISM *mechanism;
	struct bytes modulus, input;

	/* The context `numbers` owns the BIGNUMs below, and wipes them when it is freed. */
	BN_CTX *numbers;
	BIGNUM *n, *e, *result, *raised, *expected;
};

static bool read_number(struct bytes bytes, BIGNUM *out)
{
	return BN_bin2bn(bytes.data, (int)bytes.size, out) != NULL;
}

/* Reads the token's result into check->result, with the bytes of the modulus n in front of it. That
 * adds a multiple of n, so the number stays the same modulo n. The number then has a fixed length,
 * so the running time does not reveal the leading zeros of a decrypted block, which is secret. */
static bool read_result(struct rsa_check *check, struct bytes result)
{
	uint8_t joined[2 * BLOCK_SIZE_MAX];
	size_t size = check->modulus.size + result.size;
	if (!result.size || size > sizeof joined)
		return false;

	memcpy(joined, check->modulus.data, check->modulus.size);
	memcpy(joined + check->modulus.size, result.data, result.size);
	bool is_read = read_number((struct bytes){ joined, size }, check->result);
	secret_wipe(joined, size);
	return is_read;
}

/* ---- Raw RSA, and PKCS #1 v1.5 (RFC 8017, 9.2) */

/* Sets check->expected to the block that a correct result gives under the public key. */
static bool encode_input(struct rsa_check *check)
{
	if (check->facts->type == CKM_RSA_X_509)
		return read_number(check->input, check->expected) &&
		       BN_mod(check->expected, check->expected, check->n, check->numbers);

	const struct hash_facts *hash = hash_facts(check->facts->hash);
	size_t size = check->modulus.size;
	size_t content_size = check->input.size + (hash ? hash->info_size : 0);
	if (content_size + 3 > size)
		return false;

	uint8_t block[BLOCK_SIZE_MAX] = { 0, 1 };
	memset(block + 2, 0xff, size - content_size - 3);
	if (hash)
		memcpy(block + size - content_size, hash->info, hash->info_size);
	if (check->input.size)
		memcpy(block + size - check->input.size, check->input.data, check->input.size);
	return read_number((struct bytes){ block, size }, check->expected);
}

/* Returns true if the result is right modulo one of the key's primes, so that a wrong result would
 * reveal that prime. Also returns true if memory runs out. */
static bool reveals_prime(const struct rsa_check *check)
{
	BIGNUM *divisor = BN_CTX_get(check->numbers);
	return !divisor || !BN_sub(divisor, check->raised, check->expected) ||
	       !BN_gcd(divisor, divisor, check->n, check->numbers) || !BN_is_one(divisor);
}

/* ---- PSS (RFC 8017, 9.1.2) */

static bool is_pss(const struct rsa_check *check)
{
	return question_form(mechanism_find(check->facts->type)) == FORM_PSS &&
	       check->mechanism->ulParameterLen == sizeof(CK_RSA_PKCS_PSS_PARAMS);
}

static const EVP_MD *find_digest(CK_MECHANISM_TYPE type)
{
	const struct hash_facts *hash = hash_facts(type);
	return hash ? digest_algorithm(hash->name) : NULL;
}

static bool hash_parts(const EVP_MD *digest, const struct bytes *parts, size_t count, uint8_t *out)
{
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	bool is_done = context && EVP_DigestInit_ex(context, digest, NULL) == 1;
	for (size_t i = 0; is_done && i < count; i++)
		is_done = EVP_DigestUpdate(context, parts[i].data, parts[i].size) == 1;

	is_done = is_done && EVP_DigestFinal_ex(context, out, NULL) == 1;
	EVP_MD_CTX_free(context);
	return is_done;
}

static bool remove_mask(const EVP_MD *digest, struct bytes seed, uint8_t *block, size_t size)
{
	uint8_t counter[4] = { 0 }, mask[EVP_MAX_MD_SIZE];
	const struct bytes parts[] = { seed, { counter, sizeof counter } };
	size_t mask_size = (size_t)EVP_MD_get_size(digest);

	for (size_t at = 0; at < size; counter[3]++) {
		if (!hash_parts(digest, parts, COUNT(parts), mask))
			return false;
		for (size_t i = 0; i < mask_size && at < size; i++)
			block[at++] ^= mask[i];
	}
	return true;
}

/* Returns true if check->raised is a valid PSS encoding of the input. A salt of any length is
 * accepted, because some TPMs choose the length themselves. */
static bool is_pss_right(const struct rsa_check *check, const EVP_MD *digest, const EVP_MD *mask)
{
	uint8_t block[BLOCK_SIZE_MAX];
	size_t bits = (size_t)BN_num_bits(check->n) - 1;
	size_t size = (bits + 7) / 8;
	size_t hash_size = (size_t)EVP_MD_get_size(digest);
	if (size < hash_size + 2 || (size_t)BN_num_bits(check->raised) > bits ||
	    BN_bn2binpad(check->raised, block, (int)size) < 0 || block[size - 1] != PSS_TRAILER)
		return false;

	size_t end = size - hash_size - 1;
	if (!remove_mask(mask, (struct bytes){ block + end, hash_size }, block, end))
		return false;
	block[0] &= 0xff >> (8 * size - bits);

	size_t at = 0;
	while (at < end && !block[at])
		at++;
	if (at == end || block[at] != 1)
		return false;

	static const uint8_t zeros[8];
	const struct bytes salt = { block + at + 1, end - at - 1 };
	const struct bytes parts[] = { { zeros, sizeof zeros }, check->input, salt };
	uint8_t hash[EVP_MAX_MD_SIZE];
	return hash_parts(digest, parts, COUNT(parts), hash) &&
	       memcmp(hash, block + end, hash_size) == 0;
}

static enum signature_verdict check_pss(const struct rsa_check *check)
{
	const CK_RSA_PKCS_PSS_PARAMS *pss = check->mechanism->pParameter;
	const EVP_MD *digest = find_digest(pss->hashAlg);
	const EVP_MD *mask = find_digest(question_hash_of_mgf(pss->mgf));
	if (!digest || !mask || (check->facts->hash && check->facts->hash != pss->hashAlg))
		return SIGNATURE_UNCHECKED;

	return is_pss_right(check, digest, mask) ? SIGNATURE_RIGHT : SIGNATURE_WRONG;
}

/* ---- Any padding. A result that cannot be checked for lack of memory counts as wrong. */

bool rsa_result_is_repeatable(CK_MECHANISM_TYPE type)
{
	const struct mechanism_facts *facts = mechanism_facts(type);
	return type == CKM_RSA_PKCS || type == CKM_RSA_X_509 || (facts && facts->info);
}

static enum signature_verdict check_with_exponent(struct rsa_check *check, struct bytes exponent)
{
	if (!read_number(exponent, check->e) ||
	    !BN_mod_exp(check->raised, check->result, check->e, check->n, check->numbers))
		return SIGNATURE_WRONG;
	if (is_pss(check))
		return check_pss(check);

	bool is_right = encode_input(check) && BN_cmp(check->raised, check->expected) == 0;
	return is_right ? SIGNATURE_RIGHT : SIGNATURE_WRONG;
}

/* Checks a result when the key's public exponent is unknown, by trying the exponents 65537, 3 and
 * 17. If none matches, the key may just have another exponent, and the result stays unchecked. It
 * counts as wrong only if it is right modulo just one of the key's primes, which would reveal that
 * prime. */
static enum signature_verdict check_with_usual_exponents(struct rsa_check *check)
{
	static const struct bytes usual[] = { { "\x01\x00\x01", 3 }, { "\x03", 1 }, { "\x11", 1 } };

	for (size_t i = 0; i < COUNT(usual); i++) {
		if (check_with_exponent(check, usual[i]) == SIGNATURE_RIGHT)
			return SIGNATURE_RIGHT;
		if (!is_pss(check) && reveals_prime(check))
			return SIGNATURE_WRONG;
	}
	return SIGNATURE_UNCHECKED;
}

static enum signature_verdict check_numbers(struct rsa_check *check, struct bytes exponent,
                                            struct bytes result)
{
	check->n = BN_CTX_get(check->numbers);
	check->e = BN_CTX_get(check->numbers);
	check->result = BN_CTX_get(check->numbers);
	check->raised = BN_CTX_get(check->numbers);
	check->expected = BN_CTX_get(check->numbers);
	if (!check->expected || !read_number(check->modulus, check->n) ||
	    !read_result(check, result))
		return SIGNATURE_WRONG;

	if (bytes_skip_zeros(exponent).size)
		return check_with_exponent(check, exponent);
	return check_with_usual_exponents(check);
}

enum signature_verdict rsa_result_check(const struct attribute_list *key,
                                        const CK_MECHANISM *mechanism, struct bytes input,
                                        struct bytes result)
{
	struct rsa_check check = {
		.facts = mechanism_facts(mechanism->mechanism),
		.mechanism = mechanism,
		.modulus = bytes_skip_zeros(attribute_list_bytes(key, CKA_MODULUS)),
		.input = input,
	};
	if (!check.facts || !check.modulus.size || check.modulus.size > BLOCK_SIZE_MAX)
		return SIGNATURE_UNCHECKED;
	if (!rsa_result_is_repeatable(mechanism->mechanism) && !is_pss(&check))
		return SIGNATURE_UNCHECKED;

	check.numbers = BN_CTX_secure_new_ex(digest_context());
	if (!check.numbers)
		return SIGNATURE_WRONG;

	BN_CTX_start(check.numbers);
	struct bytes exponent = attribute_list_bytes(key, CKA_PUBLIC_EXPONENT);
	enum signature_verdict verdict = check_numbers(&check, exponent, result);
	BN_CTX_end(check.numbers);
	BN_CTX_free(check.numbers);
	return verdict;
}

/* ---- Signatures of unknown input */

static bool begins_with_padding(const uint8_t block[PADDING_START_SIZE])
{
	return memcmp(block, "\x00\x01\xff\xff\xff\xff\xff\xff\xff\xff", PADDING_START_SIZE) == 0 ||
	       memcmp(block, "\x6b\xbb\xbb\xbb\xbb\xbb\xbb\xbb\xbb\xbb", PADDING_START_SIZE) == 0;
}

bool rsa_result_has_padding(const struct attribute_list *key, struct bytes signature)
{
	struct bytes modulus = bytes_skip_zeros(attribute_list_bytes(key, CKA_MODULUS));
	uint8_t block[BLOCK_SIZE_MAX] = { 0 };
	if (signature.size != modulus.size || signature.size > sizeof block ||
	    !rsa_signature_raise(key, signature, block))
		return false;
	if (begins_with_padding(block))
		return true;

	/* Half of all X9.31 signatures yield the modulus minus the padded block. So subtract from
	 * the modulus, and look for the padding again. */
	int borrow = 0;
	for (size_t i = modulus.size; i-- > 0;) {
		int difference = ((const uint8_t *)modulus.data)[i] - block[i] - borrow;
		block[i] = (uint8_t)difference;
		borrow = difference < 0;
	}
	return begins_with_padding(block);
}
