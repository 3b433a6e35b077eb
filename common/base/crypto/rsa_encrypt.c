#include "common/base/crypto/rsa_encrypt.h"
#include <openssl/evp.h>
#include <openssl/rsa.h>

bool rsa_encrypt_text(EVP_PKEY *key, const char *hash, struct bytes text, uint8_t *out,
                      size_t *size)
{
	EVP_PKEY_CTX *context = NULL;
	if (key && (size_t)EVP_PKEY_get_size(key) <= *size)
		context = EVP_PKEY_CTX_new_from_pkey(digest_context(), key, NULL);

	bool is_ready = context && EVP_PKEY_encrypt_init(context) == 1;
	if (is_ready && hash)
		is_ready = EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_OAEP_PADDING) == 1 &&
		           EVP_PKEY_CTX_set_rsa_oaep_md_name(context, hash, NULL) == 1;
	bool is_done = is_ready && EVP_PKEY_encrypt(context, out, size, text.data, text.size) == 1;

	EVP_PKEY_CTX_free(context);
	return is_done;
}
