/* The ssh-keygen of OpenSSH 9.2 cannot convert an Ed25519 key to PEM, so its own form is read here.
 * OpenSSL lacks the bcrypt of its encrypted form. */
#include "common/base/buf.h"
#include "common/base/text/shell_word.h"
#include "common/pki/reader/key_file.h"
#include "common/cryptoki/key/openssl_key.h"
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <string.h>

#define MAGIC "openssh-key-v1"
#define NUMBER_SIZE_MAX 2049 /* bytes: 16384 bits and a sign */
#define ED25519_SIZE 32

static struct bytes take_string(struct cursor *cursor)
{
	struct bytes string;
	string.data = cursor_block(cursor, &string.size);
	return string;
}

static bool is_text(struct bytes string, const char *text)
{
	return string.size == strlen(text) && memcmp(string.data, text, string.size) == 0;
}

/* An mpint (RFC 4251, 5), which belongs to `numbers`. NULL if there is none. */
static BIGNUM *take_number(struct cursor *cursor, BN_CTX *numbers)
{
	struct bytes digits = take_string(cursor);
	BIGNUM *number = BN_CTX_get(numbers);
	if (!number || !digits.size || digits.size > NUMBER_SIZE_MAX)
		return NULL;
	BN_set_flags(number, BN_FLG_CONSTTIME);
	return BN_bin2bn(digits.data, (int)digits.size, number);
}

static bool push_number(OSSL_PARAM_BLD *builder, const char *name, const BIGNUM *number)
{
	return number && OSSL_PARAM_BLD_push_BN(builder, name, number);
}

/* d mod (prime - 1), or NULL. */
static BIGNUM *reduce_exponent(const BIGNUM *exponent, const BIGNUM *prime, BN_CTX *numbers)
{
	BIGNUM *order = BN_CTX_get(numbers), *result = BN_CTX_get(numbers);
	return result && exponent && prime && BN_sub(order, prime, BN_value_one()) &&
	                       BN_mod(result, exponent, order, numbers)
	               ? result
	               : NULL;
}

static bool push_rsa(OSSL_PARAM_BLD *builder, struct cursor *cursor, BN_CTX *numbers)
{
	static const char *const names[] = {
		OSSL_PKEY_PARAM_RSA_N,       OSSL_PKEY_PARAM_RSA_E,
		OSSL_PKEY_PARAM_RSA_D,       OSSL_PKEY_PARAM_RSA_COEFFICIENT1,
		OSSL_PKEY_PARAM_RSA_FACTOR1, OSSL_PKEY_PARAM_RSA_FACTOR2,
	};
	enum { D = 2, P = 4, Q = 5, COUNT = 6 };
	const BIGNUM *values[COUNT];
	for (size_t i = 0; i < COUNT; i++)
		if (!push_number(builder, names[i], values[i] = take_number(cursor, numbers)))
			return false;
	return push_number(builder, OSSL_PKEY_PARAM_RSA_EXPONENT1,
	                   reduce_exponent(values[D], values[P], numbers)) &&
	       push_number(builder, OSSL_PKEY_PARAM_RSA_EXPONENT2,
	                   reduce_exponent(values[D], values[Q], numbers));
}

static bool push_ecdsa(OSSL_PARAM_BLD *builder, struct cursor *cursor, BN_CTX *numbers)
{
	struct bytes name = take_string(cursor), point = take_string(cursor);
	const char *curve = is_text(name, "nistp256")   ? "P-256"
	                    : is_text(name, "nistp384") ? "P-384"
	                                                : "P-521";
	return point.size &&
	       OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, curve, 0) &&
	       OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point.data,
	                                        point.size) &&
	       push_number(builder, OSSL_PKEY_PARAM_PRIV_KEY, take_number(cursor, numbers));
}

static EVP_PKEY *take_key_of_numbers(struct cursor *cursor, bool is_rsa)
{
	OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
	BN_CTX *numbers = BN_CTX_secure_new_ex(digest_context());
	EVP_PKEY *key = NULL;
	if (builder && numbers) {
		BN_CTX_start(numbers);
		if (is_rsa ? push_rsa(builder, cursor, numbers)
		           : push_ecdsa(builder, cursor, numbers))
			key = openssl_key_build(is_rsa ? "RSA" : "EC", EVP_PKEY_KEYPAIR, builder);
		BN_CTX_end(numbers);
	}
	BN_CTX_free(numbers);
	OSSL_PARAM_BLD_free(builder);
	return key;
}

/* The private value is followed by the public one, which shows whether it is intact. */
static EVP_PKEY *take_ed25519(struct cursor *cursor)
{
	struct bytes point = take_string(cursor), pair = take_string(cursor);
	uint8_t computed[ED25519_SIZE];
	size_t size = sizeof computed;
	EVP_PKEY *key = pair.size == 2 * size
	                        ? EVP_PKEY_new_raw_private_key_ex(digest_context(), "ED25519", NULL,
	                                                          pair.data, size)
	                        : NULL;
	if (key && EVP_PKEY_get_raw_public_key(key, computed, &size) &&
	    secret_equal(computed, size, point.data, point.size))
		return key;
	EVP_PKEY_free(key);
	return NULL;
}

static enum err decode_private_part(struct key_file *file, struct bytes part,
                                    struct complaint *complaint)
{
	struct cursor cursor = cursor_over(part.data, part.size);
	cursor_u64(&cursor); /* two numbers that check a passphrase */
	struct bytes type = take_string(&cursor);
	bool is_rsa = is_text(type, "ssh-rsa"), is_ed25519 = is_text(type, "ssh-ed25519");
	bool is_ecdsa = is_text(type, "ecdsa-sha2-nistp256") ||
	                is_text(type, "ecdsa-sha2-nistp384") ||
	                is_text(type, "ecdsa-sha2-nistp521");
	if (cursor.failed)
		return ERR_MALFORMED;
	if (!is_rsa && !is_ecdsa && !is_ed25519)
		return complain(complaint, ERR_CONFIG,
		                "%s: of OpenSSH's keys, only RSA, ECDSA and Ed25519 can be read, "
		                "and none of a FIDO device",
		                file->path);
	EVP_PKEY *key = is_ed25519 ? take_ed25519(&cursor) : take_key_of_numbers(&cursor, is_rsa);
	return key ? key_file_add_key(file, key, complaint) : ERR_MALFORMED;
}

enum err openssh_decode(struct key_file *file, struct bytes content, struct complaint *complaint)
{
	struct cursor cursor = cursor_over(content.data, content.size);
	const uint8_t *magic = cursor_bytes(&cursor, sizeof MAGIC);
	struct bytes cipher = take_string(&cursor);
	take_string(&cursor); /* the key derivation */
	take_string(&cursor); /* its options */
	uint32_t key_count = cursor_u32(&cursor);
	take_string(&cursor); /* the public key */
	struct bytes private_part = take_string(&cursor);
	if (cursor.failed || memcmp(magic, MAGIC, sizeof MAGIC) != 0 || key_count != 1)
		return ERR_MALFORMED;
	if (!is_text(cipher, "none"))
		return complain(complaint, ERR_CONFIG,
		                "%s: OpenSSH has encrypted the key; use a copy without the "
		                "passphrase, and delete it afterwards: "
		                "install -m 600 %s COPY && ssh-keygen -p -N '' -f COPY",
		                file->path, shell_word_quote(file->path).text);
	return decode_private_part(file, private_part, complaint);
}
