#include "backend/key/use/control.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include <openssl/bn.h>
#include <string.h>

#define MODULUS_SIZE_MAX 2048
#define EXPONENT_SIZE_MAX 8 /* in bytes; limits the time that the exponentiation takes */
#define FILLER_SIZE_MIN 8

bool rsa_signature_raise(const struct attribute_list *key, struct bytes signature, uint8_t *out)
{
	const Craton__Attribute *modulus = attribute_list_get(key, CKA_MODULUS),
				*exponent = attribute_list_get(key, CKA_PUBLIC_EXPONENT);
	BN_CTX *numbers = modulus && exponent && exponent->value.len <= EXPONENT_SIZE_MAX
	                          ? BN_CTX_new_ex(digest_context())
	                          : NULL;
	if (!numbers)
		return false;

	BN_CTX_start(numbers);
	BIGNUM *n = BN_CTX_get(numbers), *e = BN_CTX_get(numbers), *s = BN_CTX_get(numbers),
	       *m = BN_CTX_get(numbers);
	bool is_done = m && BN_bin2bn(modulus->value.data, (int)modulus->value.len, n) &&
	               BN_bin2bn(exponent->value.data, (int)exponent->value.len, e) &&
	               BN_bin2bn(signature.data, (int)signature.size, s) &&
	               BN_mod_exp(m, s, e, n, numbers) &&
	               BN_bn2binpad(m, out, (int)signature.size) > 0;

	BN_CTX_end(numbers);
	BN_CTX_free(numbers);
	return is_done;
}

/* Returns the length of the PKCS #1 v1.5 signature padding at the start of `block`: the bytes 00
 * 01, at least eight times FF, and 00. Returns 0 if the block does not begin in that way. */
static size_t measure_padding(const uint8_t *block, size_t size)
{
	size_t end = 2;
	while (end < size && block[end] == 0xff)
		end++;

	return end >= 2 + FILLER_SIZE_MIN && end < size && block[0] == 0 && block[1] == 1 &&
	                       block[end] == 0
	               ? end + 1
	               : 0;
}

static bool has_only_zeros(const uint8_t *bytes, size_t size)
{
	while (size && !bytes[size - 1])
		size--;
	return !size;
}

bool rsa_signature_is_wrong(const struct attribute_list *key, CK_MECHANISM_TYPE type,
                            const struct bytes *data, struct bytes signature)
{
	uint8_t block[MODULUS_SIZE_MAX];
	size_t size = signature.size;
	if ((type != CKM_RSA_PKCS && type != CKM_RSA_X_509) || size > sizeof block ||
	    size != key_modulus_size(key) || !rsa_signature_raise(key, signature, block))
		return false;

	size_t padding_size = type == CKM_RSA_PKCS ? measure_padding(block, size) : 0;
	if (type == CKM_RSA_PKCS && !padding_size)
		return true;
	if (!data || data->size > size)
		return data != NULL;

	size_t start = size - data->size;
	bool is_placed = type == CKM_RSA_PKCS ? start == padding_size
	                                      : has_only_zeros(block, start);
	return !is_placed || (data->size && memcmp(block + start, data->data, data->size) != 0);
}
