/* The families of digests, MACs and signatures. */
#include "tests/conformance/differential/call.h"
#include <openssl/core_names.h>
#include <openssl/ecdsa.h>
#include <openssl/rsa.h>

static void draw_digest(struct call *call)
{
	draw_bytes(&call->input, draw_message_size());
	call->expected.size = reference_digest(call->subject->algorithm, call->input.data,
	                                       call->input.size, call->expected.data);
	call->verdict = VERDICT_BYTES;
}

const struct family digest_family = { .rounds = 3, .has_parts = true, .draw = draw_digest };

/* ---- MACs */

struct key *draw_generic_key(void)
{
	return key_get_secret(CKK_GENERIC_SECRET,
	                      DRAW(64, 32, 1, 8, 13, 16, 20, 40, 65, 128, 129, 200));
}

static void take_last_block(const struct key *key, const struct blob *padded, struct blob *out)
{
	static const uint8_t zeros[16];
	size_t block_size = cipher_block_size(key->type);
	CU_ASSERT_FATAL(cipher_run(key, "CBC", zeros, true, padded, out));
	blob_set(out, out->data + out->size - block_size, block_size);
}

/* FIPS 113. It does not define the MAC of no data. */
static bool compute_cbc_mac(const struct call *call, struct blob *out)
{
	struct blob padded = call->input;
	while (!padded.size || padded.size % cipher_block_size(call->key->type))
		blob_add(&padded, "", 1);
	take_last_block(call->key, &padded, out);
	return call->input.size > 0;
}

/* RFC 3566, which has only 128-bit keys. */
static bool compute_xcbc(const struct call *call, struct blob *out)
{
	struct blob constants = { .size = 48 }, keys, padded = call->input;
	struct key first = { .type = CKK_AES };
	bool is_whole = padded.size && padded.size % 16 == 0;
	for (size_t i = 0; i < constants.size; i++)
		constants.data[i] = (uint8_t)(1 + i / 16);
	CU_ASSERT_FATAL(cipher_run(call->key, "ECB", NULL, true, &constants, &keys));
	blob_set(&first.value, keys.data, 16);
	blob_add(&padded, "\x80", !is_whole);
	while (padded.size % 16)
		blob_add(&padded, "", 1);
	for (size_t i = 0; i < 16; i++)
		padded.data[padded.size - 16 + i] ^= keys.data[(is_whole ? 16 : 32) + i];
	take_last_block(&first, &padded, out);
	return call->key->value.size == 16;
}

static bool compute_mac(const struct call *call, enum mac_mode mode, struct blob *out)
{
	const struct blob *input = &call->input;
	struct blob key = call->key->value;
	char name[32];
	switch (mode) {
	case MAC_HMAC:
		out->size = reference_hmac(call->subject->algorithm, key.data, key.size,
		                           input->data, input->size, out->data);
		return true;
	case MAC_CMAC:
		cipher_name(call->key, "CBC", name, &key);
		out->size = reference_cmac(name, key.data, key.size, input->data, input->size,
		                           out->data);
		return true;
	case MAC_CBC:
		return compute_cbc_mac(call, out);
	case MAC_GMAC:
		cipher_name(call->key, "GCM", name, &key);
		out->size = reference_encrypt(
			&(struct reference_cipher){ name, key.data, call->iv.data, call->iv.size,
		                                    false, input->data, input->size, 16 },
			NULL, 0, out->data);
		return true;
	case MAC_POLY1305:
		return EVP_Q_mac(NULL, "POLY1305", NULL, NULL, NULL, key.data, key.size,
		                 input->data, input->size, out->data, BLOB_SIZE_MAX, &out->size);
	default:
		return compute_xcbc(call, out);
	}
}

static void draw_mac_size(struct call *call)
{
	size_t full = call->expected.size, size = DRAW(full / 2, full, 0, 1, 4, full - 1, full + 1);
	CALL_SET_PARAMETER(call, number, size);
	call_note(call, " mac-size=%zu", size);
	if (size > full)
		call->verdict = VERDICT_WRONG;
	else
		call->expected.size = size;
}

static void draw_mac(struct call *call)
{
	enum mac_mode mode = (enum mac_mode)(call->subject->mode & ~MAC_GENERAL);
	if (!call->key)
		call->key = mode == MAC_HMAC ? draw_generic_key()
		                             : draw_cipher_key(call->subject->key_type);
	if (mode == MAC_GMAC)
		call_draw_iv(call, DRAW(12, 1, 16));
	draw_bytes(&call->input, draw_message_size());
	call->verdict = compute_mac(call, mode, &call->expected) ? VERDICT_BYTES : VERDICT_OPEN;
	if (call->subject->mode & MAC_GENERAL)
		draw_mac_size(call);
	else if (mode == MAC_CBC)
		call->expected.size /= 2;
	else if (mode == MAC_XCBC_96)
		call->expected.size = 12;
}

const struct family mac_family = { .rounds = 16, .has_parts = true, .draw = draw_mac };

/* ---- signatures */

/* The input as the signature algorithm gets it. */
static void hash_input(const struct call *call, struct blob *out)
{
	*out = call->input;
	if (call->subject->algorithm)
		out->size = reference_digest(call->subject->algorithm, call->input.data,
		                             call->input.size, out->data);
}

static bool verify_with(EVP_PKEY_CTX *context, const struct blob *signature,
                        const struct blob *input)
{
	bool is_valid = EVP_PKEY_verify(context, signature->data, signature->size, input->data,
	                                input->size) == 1;
	EVP_PKEY_CTX_free(context);
	return is_valid;
}

static bool accepts_rsa(struct call *call, const struct blob *signature)
{
	const char *digest = call->hash ? call->hash->name : call->subject->algorithm;
	size_t size = PAIR_SIZE(call->key->kind);
	struct blob input;
	hash_input(call, &input);
	if (signature->size != size)
		return false;
	if (call->subject->mode == RSA_NO_PADDING) {
		memset(input.data, 0, size);
		memcpy(input.data + size - call->input.size, call->input.data, call->input.size);
		input.size = size;
	}
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(NULL, call->key->pair, NULL);
	CU_ASSERT_FATAL(EVP_PKEY_verify_init(context) == 1 &&
	                EVP_PKEY_CTX_set_rsa_padding(context, call->subject->mode) == 1);
	if (digest)
		CU_ASSERT_EQUAL_FATAL(
			EVP_PKEY_CTX_set_signature_md(context, EVP_get_digestbyname(digest)), 1);
	if (call->hash) {
		CU_ASSERT_EQUAL_FATAL(
			EVP_PKEY_CTX_set_rsa_mgf1_md_name(context, call->mask_hash->name, NULL), 1);
		CU_ASSERT_EQUAL_FATAL(
			EVP_PKEY_CTX_set_rsa_pss_saltlen(context, (int)call->parameter.pss.sLen),
			1);
	}
	return verify_with(context, signature, &input);
}

struct key *draw_rsa_key(void)
{
	return key_get_pair((enum pair_name)DRAW(RSA_2048, RSA_2048, RSA_1024, RSA_2056, RSA_3072));
}

static void draw_pss(struct call *call)
{
	const struct hash *hash = call->hash = call->subject->algorithm
	                                               ? hash_find(call->subject->algorithm)
	                                               : hash_draw("SHA256");
	size_t salt_max = PAIR_SIZE(call->key->kind) - hash->size - 2,
	       salt_size = DRAW(hash->size, 0, 1, 20, hash->size + 1, salt_max, salt_max + 1);
	call->mask_hash = draw_once_in(5) ? hash_draw("SHA1") : hash;
	CALL_SET_PARAMETER(call, pss, { hash->type, call->mask_hash->mgf, salt_size });
	call_note(call, " hash=%s mgf=%s salt=%zu", hash->name, call->mask_hash->name, salt_size);
	call->is_randomised = salt_size > 0;
	if (!call->subject->algorithm)
		draw_bytes(&call->input, draw_once_in(10) ? hash->size - 1 : hash->size);
	if (salt_size > salt_max || (!call->subject->algorithm && call->input.size != hash->size))
		call->verdict = VERDICT_WRONG;
}

static void draw_raw_rsa_input(struct call *call)
{
	bool is_padded = call->subject->mode == RSA_PKCS1_PADDING;
	size_t size_max = PAIR_SIZE(call->key->kind) - (is_padded ? RSA_PKCS1_PADDING_SIZE : 0);
	draw_bytes(&call->input,
	           DRAW(is_padded ? 51 : size_max, size_max, 1, 32, size_max - 1, size_max + 1, 0));
	call->input.data[0] &= 0x7f; /* below the modulus */
	if (call->input.size > size_max)
		call->verdict = VERDICT_WRONG;
	if (!call->input.size)
		call->verdict = VERDICT_OPEN; /* OpenSSL verifies no empty input */
}

void draw_rsa_signature(struct call *call)
{
	if (!call->key)
		call->key = draw_rsa_key();
	call->verdict = VERDICT_ACCEPTED;
	call->accepts = accepts_rsa;
	draw_bytes(&call->input, draw_message_size());
	if (call->subject->mode == RSA_PKCS1_PSS_PADDING)
		draw_pss(call);
	else if (!call->subject->algorithm)
		draw_raw_rsa_input(call);
}

const struct family rsa_signature_family = { .rounds = 40, .draw = draw_rsa_signature };
const struct family hashed_rsa_family = { .rounds = 8,
	                                  .has_parts = true,
	                                  .draw = draw_rsa_signature };

/* DSA and ECDSA: r and s, each as long as the order. */
static bool accepts_dsa(struct call *call, const struct blob *signature)
{
	size_t half = PAIR_SIZE(call->key->kind);
	struct blob input, der;
	uint8_t *end = der.data;
	hash_input(call, &input);
	if (signature->size != 2 * half)
		return false;
	ECDSA_SIG *pair = ECDSA_SIG_new();
	ECDSA_SIG_set0(pair, BN_bin2bn(signature->data, (int)half, NULL),
	               BN_bin2bn(signature->data + half, (int)half, NULL));
	der.size = (size_t)i2d_ECDSA_SIG(pair, &end);
	ECDSA_SIG_free(pair);
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(NULL, call->key->pair, NULL);
	CU_ASSERT_EQUAL_FATAL(EVP_PKEY_verify_init(context), 1);
	return verify_with(context, &der, &input);
}

struct key *draw_ec_key(void)
{
	return key_get_pair(
		(enum pair_name)DRAW(P_256, P_384, P_521, SECP256K1, P_224, BRAINPOOL_256));
}

static void draw_dsa(struct call *call)
{
	if (!call->key)
		call->key = call->subject->key_type == CKK_EC
		                    ? draw_ec_key()
		                    : key_get_pair((enum pair_name)DRAW(DSA_1024, DSA_2048));
	size_t order_size = PAIR_SIZE(call->key->kind);
	draw_bytes(&call->input, call->subject->algorithm
	                                 ? draw_message_size()
	                                 : DRAW(order_size, 20, 32, 64, 1, 0, order_size - 1,
	                                        order_size + 1, 200));
	call->verdict = VERDICT_ACCEPTED;
	call->accepts = accepts_dsa;
	call->is_randomised = true;
}

const struct family dsa_family = { .rounds = 40, .draw = draw_dsa };
const struct family hashed_dsa_family = { .rounds = 6, .has_parts = true, .draw = draw_dsa };

/* OpenSSL 3.0 has no context and no prehash. */
static bool accepts_eddsa(struct call *call, const struct blob *signature)
{
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	CU_ASSERT_EQUAL_FATAL(EVP_DigestVerifyInit(context, NULL, NULL, NULL, call->key->pair), 1);
	bool is_valid = EVP_DigestVerify(context, signature->data, signature->size,
	                                 call->input.data, call->input.size) == 1;
	EVP_MD_CTX_free(context);
	return is_valid;
}

/* Without a context and a prehash, the parameter means the pure signature for Ed448. For Ed25519
 * tokens read it either way. */
static void draw_eddsa(struct call *call)
{
	if (!call->key)
		call->key = key_get_pair((enum pair_name)DRAW(ED25519, ED448));
	draw_bytes(&call->input, draw_message_size());
	call->verdict = VERDICT_ACCEPTED;
	call->accepts = accepts_eddsa;
	if (!draw_once_in(2))
		return;
	bool prehashes = draw_once_in(3);
	draw_bytes(&call->extra, DRAW(0, 1, 16, 255));
	CALL_SET_PARAMETER(call, eddsa,
	                   { prehashes, call->extra.size, blob_pointer(&call->extra) });
	call_note(call, " prehash=%d context=%zu", prehashes, call->extra.size);
	if (prehashes || call->extra.size || call->key->kind == &pair_kinds[ED25519])
		call->verdict = VERDICT_OPEN;
}

const struct family eddsa_family = { .rounds = 30, .draw = draw_eddsa };
