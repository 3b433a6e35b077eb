#include "common/cryptoki/arithmetic/rsa_block.h"
#include "common/base/array.h"
#include "common/base/secret.h"
#include "common/cryptoki/arithmetic/mgf.h"
#include "common/cryptoki/mechanism/mechanism_form.h"
#include "common/messages/bytes.h"
#include <openssl/bn.h>
#include <openssl/evp.h>
#include <string.h>

#define PSS_TRAILER 0xbc
#define PADDING_START_SIZE 10
#define EXPONENT_SIZE_MAX 8

/* The padding of PKCS #1 v1.5 is 00 01, at least eight times FF, and 00. */
#define PADDING_SIZE_MIN 11

struct rsa_check {
	const struct mechanism_facts *facts;
	const CK_MECHANISM *mechanism;
	struct bytes modulus, input;

	/* The context `numbers` owns the BIGNUMs below, and wipes them when it is freed. */
	BN_CTX *numbers;
	BIGNUM *n, *e, *result, *raised, *expected;
};

struct rsa_numbers rsa_numbers_of(const struct attribute_list *key)
{
	return (struct rsa_numbers){
		.modulus = bytes_skip_zeros(attribute_list_bytes(key, CKA_MODULUS)),
		.exponent = bytes_skip_zeros(attribute_list_bytes(key, CKA_PUBLIC_EXPONENT)),
	};
}

static bool read_number(struct bytes bytes, BIGNUM *out)
{
	return BN_bin2bn(bytes.data, (int)bytes.size, out) != NULL;
}

/* Reads the token's result into check->result, with the bytes of the modulus n in front of it. That
 * adds a multiple of n, so the number stays the same modulo n. The number then has a fixed length,
 * so the running time does not reveal the leading zeros of a decrypted block, which is secret. */
static bool read_result(struct rsa_check *check, struct bytes result)
{
	uint8_t joined[2 * RSA_BLOCK_SIZE_MAX];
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
	if (content_size + PADDING_SIZE_MIN > size)
		return false;

	uint8_t block[RSA_BLOCK_SIZE_MAX] = { 0, 1 };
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
	const struct form *form = mechanism_find(check->facts->type).form;
	return form && form->kind == FORM_PSS &&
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

/* Returns true if check->raised is a valid PSS encoding of the input, with a salt of any length.
 * That length goes to `*salt_size`. */
static bool decode_pss(const struct rsa_check *check, const EVP_MD *digest, const EVP_MD *mask,
                       size_t *salt_size)
{
	uint8_t block[RSA_BLOCK_SIZE_MAX];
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
	*salt_size = salt.size;
	return hash_parts(digest, parts, COUNT(parts), hash) &&
	       memcmp(hash, block + end, hash_size) == 0;
}

static enum signature_verdict check_pss(const struct rsa_check *check)
{
	const CK_RSA_PKCS_PSS_PARAMS *pss = check->mechanism->pParameter;
	const EVP_MD *digest = find_digest(pss->hashAlg);
	const EVP_MD *mask = find_digest(mgf_get_hash(pss->mgf));
	if (!digest || !mask || (check->facts->hash && check->facts->hash != pss->hashAlg))
		return SIGNATURE_UNCHECKED;

	size_t salt_size;
	if (!decode_pss(check, digest, mask, &salt_size))
		return SIGNATURE_WRONG;
	return salt_size == pss->sLen ? SIGNATURE_RIGHT : SIGNATURE_OTHER_SALT;
}

/* ---- Any padding. A result that cannot be checked for lack of memory counts as wrong. */

bool rsa_block_is_repeatable(CK_MECHANISM_TYPE type)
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
		enum signature_verdict verdict = check_with_exponent(check, usual[i]);
		if (verdict == SIGNATURE_RIGHT || verdict == SIGNATURE_OTHER_SALT)
			return verdict;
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

	if (exponent.size)
		return check_with_exponent(check, exponent);
	return check_with_usual_exponents(check);
}

enum signature_verdict rsa_block_check(struct rsa_numbers key, const CK_MECHANISM *mechanism,
                                       struct bytes input, struct bytes result)
{
	struct rsa_check check = {
		.facts = mechanism_facts(mechanism->mechanism),
		.mechanism = mechanism,
		.modulus = key.modulus,
		.input = input,
	};
	if (!check.facts || !check.modulus.size || check.modulus.size > RSA_BLOCK_SIZE_MAX)
		return SIGNATURE_UNCHECKED;
	if (!rsa_block_is_repeatable(mechanism->mechanism) && !is_pss(&check))
		return SIGNATURE_UNCHECKED;

	check.numbers = BN_CTX_secure_new_ex(digest_context());
	if (!check.numbers)
		return SIGNATURE_WRONG;

	BN_CTX_start(check.numbers);
	enum signature_verdict verdict = check_numbers(&check, key.exponent, result);
	BN_CTX_end(check.numbers);
	BN_CTX_free(check.numbers);
	return verdict;
}

/* ---- Signatures of unknown input */

bool rsa_block_raise(struct rsa_numbers key, struct bytes input, uint8_t *out)
{
	if (!key.exponent.size || key.exponent.size > EXPONENT_SIZE_MAX ||
	    input.size != key.modulus.size || input.size > RSA_BLOCK_SIZE_MAX)
		return false;

	BN_CTX *numbers = BN_CTX_secure_new_ex(digest_context());
	if (!numbers)
		return false;

	BN_CTX_start(numbers);
	BIGNUM *n = BN_CTX_get(numbers), *e = BN_CTX_get(numbers);
	BIGNUM *base = BN_CTX_get(numbers), *raised = BN_CTX_get(numbers);
	bool is_done = raised && read_number(key.modulus, n) && read_number(key.exponent, e) &&
	               read_number(input, base) && BN_mod_exp(raised, base, e, n, numbers) &&
	               BN_bn2binpad(raised, out, (int)input.size) > 0;

	BN_CTX_end(numbers);
	BN_CTX_free(numbers);
	return is_done;
}

/* Returns the size of the padding of PKCS #1 v1.5 at the start of `block`, or 0 if there is none.
 */
static size_t measure_padding(const uint8_t *block, size_t size)
{
	size_t end = 2;
	while (end < size && block[end] == 0xff)
		end++;

	bool is_padding = end + 1 >= PADDING_SIZE_MIN && end < size && block[0] == 0 &&
	                  block[1] == 1 && block[end] == 0;
	return is_padding ? end + 1 : 0;
}

enum signature_verdict rsa_block_recover(struct rsa_numbers key, CK_MECHANISM_TYPE type,
                                         struct bytes signature, uint8_t block[RSA_BLOCK_SIZE_MAX],
                                         struct bytes *data)
{
	if ((type != CKM_RSA_PKCS && type != CKM_RSA_X_509) ||
	    !rsa_block_raise(key, signature, block))
		return SIGNATURE_UNCHECKED;
	if (memcmp(signature.data, key.modulus.data, signature.size) >= 0)
		return SIGNATURE_WRONG;

	size_t padding_size = type == CKM_RSA_PKCS ? measure_padding(block, signature.size) : 0;
	*data = (struct bytes){ block + padding_size, signature.size - padding_size };
	return type == CKM_RSA_PKCS && !padding_size ? SIGNATURE_WRONG : SIGNATURE_RIGHT;
}

bool rsa_block_is_wrong(struct rsa_numbers key, CK_MECHANISM_TYPE type, const struct bytes *data,
                        struct bytes signature)
{
	uint8_t block[RSA_BLOCK_SIZE_MAX];
	struct bytes found;
	enum signature_verdict verdict = rsa_block_recover(key, type, signature, block, &found);
	if (verdict != SIGNATURE_RIGHT || !data)
		return verdict == SIGNATURE_WRONG;

	if (type == CKM_RSA_X_509)
		return !bytes_equal(bytes_skip_zeros(found), bytes_skip_zeros(*data));
	return !bytes_equal(found, *data);
}

static bool begins_with_padding(const uint8_t block[PADDING_START_SIZE])
{
	return memcmp(block, "\x00\x01\xff\xff\xff\xff\xff\xff\xff\xff", PADDING_START_SIZE) == 0 ||
	       memcmp(block, "\x6b\xbb\xbb\xbb\xbb\xbb\xbb\xbb\xbb\xbb", PADDING_START_SIZE) == 0;
}

bool rsa_block_has_padding(struct rsa_numbers key, struct bytes signature)
{
	const struct bytes modulus = key.modulus;
	uint8_t block[RSA_BLOCK_SIZE_MAX] = { 0 };
	if (!rsa_block_raise(key, signature, block))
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
