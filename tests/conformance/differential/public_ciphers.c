/* The families that encrypt and wrap with a public key. */
#include "tests/conformance/differential/call.h"
#include <openssl/rsa.h>

static bool run_rsa(struct call *call, int padding, bool encrypts, const struct blob *in,
                    struct blob *out)
{
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(NULL, call->key->pair, NULL);
	CU_ASSERT_EQUAL_FATAL(
		encrypts ? EVP_PKEY_encrypt_init(context) : EVP_PKEY_decrypt_init(context), 1);
	CU_ASSERT_EQUAL_FATAL(EVP_PKEY_CTX_set_rsa_padding(context, padding), 1);
	if (padding == RSA_PKCS1_OAEP_PADDING) {
		CU_ASSERT_EQUAL_FATAL(
			EVP_PKEY_CTX_set_rsa_oaep_md_name(context, call->hash->name, NULL), 1);
		CU_ASSERT_EQUAL_FATAL(
			EVP_PKEY_CTX_set_rsa_mgf1_md_name(context, call->mask_hash->name, NULL), 1);
		if (call->extra.size)
			EVP_PKEY_CTX_set0_rsa_oaep_label(
				context, OPENSSL_memdup(call->extra.data, call->extra.size),
				(int)call->extra.size);
	}
	out->size = BLOB_SIZE_MAX;
	bool is_done = (encrypts ? EVP_PKEY_encrypt : EVP_PKEY_decrypt)(
			       context, out->data, &out->size, in->data, in->size) == 1;
	EVP_PKEY_CTX_free(context);
	out->size = is_done ? out->size : 0;
	return is_done;
}

static size_t find_size_max(const struct call *call)
{
	size_t size = PAIR_SIZE(call->key->kind), overhead = call->hash ? 2 * call->hash->size + 2
	                                                     : call->subject->mode == RSA_NO_PADDING
	                                                             ? 0
	                                                             : RSA_PKCS1_PADDING_SIZE;
	return size > overhead ? size - overhead : 0;
}

static size_t draw_rsa_size(struct call *call)
{
	size_t size_max = find_size_max(call);
	return DRAW(call->subject->mode == RSA_NO_PADDING ? size_max : 32, size_max, 1, 32, 0,
	            size_max + 1);
}

/* RFC 8017, 7.2.2. Not by OpenSSL, whose later versions hide a wrong padding. */
static bool remove_padding(struct blob *block)
{
	const uint8_t *end = memchr(block->data + 2, 0, block->size - 2);
	if (block->data[0] != 0 || block->data[1] != 2 || !end || end < block->data + 10)
		return false;
	blob_set(block, end + 1, (size_t)(block->data + block->size - end - 1));
	return true;
}

static enum verdict compute_rsa(struct call *call, bool encrypts, const struct blob *in,
                                struct blob *out)
{
	int padding = call->subject->mode;
	size_t size = PAIR_SIZE(call->key->kind);
	struct blob input = *in;
	if (encrypts ? in->size > find_size_max(call) : in->size != size)
		return VERDICT_WRONG;
	if (padding == RSA_NO_PADDING) {
		input = (struct blob){ .size = size - in->size };
		blob_add(&input, in->data, in->size);
	}
	bool unpads = padding == RSA_PKCS1_PADDING && !encrypts;
	if (!run_rsa(call, unpads ? RSA_NO_PADDING : padding, encrypts, &input, out))
		return VERDICT_WRONG;
	/* A token may answer a wrong padding with bytes of its own (implicit rejection), if all
	 * members then give the same. */
	return unpads && !remove_padding(out) ? VERDICT_OPEN : VERDICT_BYTES;
}

static void draw_rsa(struct call *call)
{
	if (call->use & (CKF_SIGN | CKF_SIGN_RECOVER)) {
		draw_rsa_signature(call);
		return;
	}
	call->key = draw_rsa_key();
	call->is_randomised = call->subject->mode != RSA_NO_PADDING;
}

const struct family rsa_family = { 24, false, draw_rsa, draw_rsa_size, compute_rsa };

static void draw_oaep(struct call *call)
{
	call->key = draw_rsa_key();
	call->hash = hash_draw("SHA1");
	call->mask_hash = draw_once_in(5) ? hash_draw("SHA1") : call->hash;
	draw_bytes(&call->extra, DRAW(0, 0, 1, 40));
	CK_ULONG source = !call->extra.size && draw_once_in(8) ? 0 : CKZ_DATA_SPECIFIED;
	call->oaep = (CK_RSA_PKCS_OAEP_PARAMS){ call->hash->type, call->mask_hash->mgf, source,
		                                blob_pointer(&call->extra), call->extra.size };
	call->mechanism.pParameter = &call->oaep;
	call->mechanism.ulParameterLen = sizeof call->oaep;
	call->is_randomised = true;
	call_note(call, " hash=%s mgf=%s label=%zu source=%lu", call->hash->name,
	          call->mask_hash->name, call->extra.size, source);
}

const struct family oaep_family = { 50, false, draw_oaep, draw_rsa_size, compute_rsa };

/* ---- a temporary AES key, and the key wrapped with it by RFC 5649. OpenSSL only opens these. */

static enum verdict open_second_part(const struct blob *aes_key, size_t first_size,
                                     const struct blob *in, struct blob *out)
{
	struct key key = { .type = CKK_AES, .value = *aes_key };
	struct blob second;
	blob_set(&second, in->data + first_size, in->size - first_size);
	return second.size >= 16 && cipher_run(&key, "WRAP-PAD", NULL, false, &second, out)
	               ? VERDICT_BYTES
	               : VERDICT_WRONG;
}

static void draw_rsa_aes(struct call *call)
{
	size_t bits = DRAW(256, 128, 192);
	draw_oaep(call);
	CALL_SET_PARAMETER(call, rsa_aes, { bits, &call->oaep });
	call_note(call, " aes=%zu", bits);
}

static enum verdict compute_rsa_aes(struct call *call, bool encrypts, const struct blob *in,
                                    struct blob *out)
{
	size_t first_size = PAIR_SIZE(call->key->kind),
	       aes_size = call->parameter.rsa_aes.ulAESKeyBits / 8;
	struct blob first, aes_key;
	out->size = 0;
	if (encrypts)
		return aes_size > find_size_max(call) ? VERDICT_WRONG : VERDICT_BYTES;
	blob_set(&first, in->data, first_size);
	if (in->size < first_size ||
	    !run_rsa(call, RSA_PKCS1_OAEP_PADDING, false, &first, &aes_key) ||
	    aes_key.size != aes_size)
		return VERDICT_WRONG;
	return open_second_part(&aes_key, first_size, in, out);
}

const struct family rsa_aes_family = { 30, false, draw_rsa_aes, NULL, compute_rsa_aes };

static void draw_ecdh_aes(struct call *call)
{
	size_t bits = DRAW(256, 128, 192);
	call->key = draw_ec_key();
	call->hash = draw_once_in(4) ? NULL : hash_draw("SHA256");
	draw_bytes(&call->extra, call->hash ? DRAW(0, 20) : 0);
	CALL_SET_PARAMETER(call, ecdh_aes,
	                   { bits, call->hash ? call->hash->kdf : CKD_NULL, call->extra.size,
	                     blob_pointer(&call->extra) });
	call->is_randomised = true;
	call_note(call, " aes=%zu kdf=%s shared=%zu", bits, call->hash ? call->hash->name : "none",
	          call->extra.size);
}

/* Without a KDF the standard does not say which end of the secret is the AES key. */
static enum verdict compute_ecdh_aes(struct call *call, bool encrypts, const struct blob *in,
                                     struct blob *out)
{
	size_t point_size = 1 + 2 * PAIR_SIZE(call->key->kind);
	struct blob secret, aes_key;
	out->size = 0;
	if (!call->hash || encrypts)
		return call->hash ? VERDICT_BYTES : VERDICT_OPEN;
	EVP_PKEY *sender = pair_generate(call->key->kind);
	bool has_secret = in->size > point_size &&
	                  EVP_PKEY_set1_encoded_public_key(sender, in->data, point_size) == 1 &&
	                  agree_on_secret(call->key->pair, sender, &secret);
	EVP_PKEY_free(sender);
	if (!has_secret)
		return VERDICT_WRONG;
	derive_x963(call->hash, &secret, &call->extra, call->parameter.ecdh_aes.ulAESKeyBits / 8,
	            &aes_key);
	return open_second_part(&aes_key, point_size, in, out);
}

const struct family ecdh_aes_family = { 30, false, draw_ecdh_aes, NULL, compute_ecdh_aes };
