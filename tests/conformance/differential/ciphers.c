/* The families of symmetric ciphers. */
#include "tests/conformance/differential/call.h"

struct key *draw_cipher_key(CK_KEY_TYPE type)
{
	switch (type) {
	case CKK_DES:
		return key_get_secret(type, 8);
	case CKK_DES2:
	case CKK_SEED:
		return key_get_secret(type, 16);
	case CKK_DES3:
		return draw_once_in(3) ? key_get_secret(CKK_DES2, 16) : key_get_secret(type, 24);
	case CKK_AES_XTS:
		return key_get_secret(type, DRAW(64, 32));
	case CKK_CHACHA20:
	case CKK_POLY1305:
		return key_get_secret(type, 32);
	default:
		return key_get_secret(type, DRAW(16, 32, 24));
	}
}

size_t cipher_block_size(CK_KEY_TYPE type)
{
	return key_has_parity(type) ? 8 : 16;
}

void cipher_name(const struct key *key, const char *mode, char name[32], struct blob *value)
{
	size_t bits = 8 * key->value.size / (key->type == CKK_AES_XTS ? 2 : 1);
	*value = key->value;
	while (key_has_parity(key->type) && value->size < 24)
		blob_add(value, value->data, 8);
	if (key_has_parity(key->type))
		snprintf(name, 32, "DES-EDE3-%s", mode);
	else if (key->type == CKK_SEED)
		snprintf(name, 32, "SEED-%s", mode);
	else if (key->type == CKK_CHACHA20)
		snprintf(name, 32, "ChaCha20%s", mode);
	else
		snprintf(name, 32, "%s-%zu-%s",
		         key->type == CKK_CAMELLIA ? "CAMELLIA"
		         : key->type == CKK_ARIA   ? "ARIA"
		                                   : "AES",
		         bits, mode);
}

static EVP_CIPHER_CTX *begin_cipher(const struct key *key, const char *mode, bool encrypts,
                                    struct blob *value)
{
	char name[32];
	cipher_name(key, mode, name, value);
	EVP_CIPHER *cipher = EVP_CIPHER_fetch(NULL, name, NULL);
	EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
	CU_ASSERT_PTR_NOT_NULL_FATAL(cipher);
	CU_ASSERT_EQUAL_FATAL(EVP_CipherInit_ex2(context, cipher, NULL, NULL, encrypts, NULL), 1);
	EVP_CIPHER_free(cipher);
	return context;
}

static bool finish_cipher(EVP_CIPHER_CTX *context, const uint8_t *in, size_t size, struct blob *out)
{
	int first = 0, rest = 0;
	bool is_done = EVP_CipherUpdate(context, out->data, &first, in, (int)size) == 1 &&
	               EVP_CipherFinal_ex(context, out->data + first, &rest) == 1;
	out->size = is_done ? (size_t)(first + rest) : 0;
	return is_done;
}

bool cipher_run(const struct key *key, const char *mode, const uint8_t *iv, bool encrypts,
                const struct blob *in, struct blob *out)
{
	struct blob value;
	EVP_CIPHER_CTX *context = begin_cipher(key, mode, encrypts, &value);
	bool is_done = EVP_CipherInit_ex2(context, NULL, value.data, iv, encrypts, NULL) == 1 &&
	               EVP_CIPHER_CTX_set_padding(context, 0) == 1 &&
	               finish_cipher(context, in->data, in->size, out);
	EVP_CIPHER_CTX_free(context);
	return is_done;
}

static enum verdict judge_done(bool is_done)
{
	return is_done ? VERDICT_BYTES : VERDICT_WRONG;
}

/* A cipher around the padding of PKCS #7. */
static bool run_padded(const struct key *key, const char *mode, const uint8_t *iv,
                       size_t block_size, bool encrypts, const struct blob *in, struct blob *out)
{
	if (encrypts) {
		struct blob padded = *in;
		uint8_t count = (uint8_t)(block_size - in->size % block_size);
		for (size_t i = 0; i < count; i++)
			blob_add(&padded, &count, 1);
		return cipher_run(key, mode, iv, true, &padded, out);
	}
	if (!cipher_run(key, mode, iv, false, in, out) || !out->size)
		return false;
	uint8_t count = out->data[out->size - 1];
	for (size_t i = 1; i <= count; i++)
		if (i > block_size || out->data[out->size - i] != count)
			return false;
	out->size -= count;
	return count > 0;
}

static void draw_key(struct call *call)
{
	if (!call->key)
		call->key = draw_cipher_key(call->subject->key_type);
}

static size_t draw_any_size(struct call *call)
{
	(void)call;
	return draw_message_size();
}

/* ---- modes of block ciphers */

/* The counter is the end of the block. It starts at zero, anywhere, or two blocks before it
 * overflows. */
static void draw_counter(struct call *call)
{
	size_t bits = DRAW(128, 32, 64, 16, 8, 1, 127, 0, 129), start = DRAW(0, 1, 2);
	draw_bytes(&call->iv, 16);
	for (size_t bit = 0; start != 1 && bit < bits && bit < 128; bit++) {
		uint8_t mask = (uint8_t)(1u << bit % 8), *byte = &call->iv.data[15 - bit / 8];
		*byte = start == 2 && bit ? *byte | mask : *byte & (uint8_t)~mask;
	}
	CALL_SET_PARAMETER(call, ctr, { .ulCounterBits = bits });
	memcpy(call->parameter.ctr.cb, call->iv.data, 16);
	call_note(call, " counter-bits=%zu counter=%s", bits,
	          start == 0   ? "zero"
	          : start == 1 ? "random"
	                       : "nearly-full");
}

/* Tokens may refuse the last value of the counter, or wrap around. */
static bool may_overflow(const struct call *call, size_t size)
{
	BIGNUM *counter = BN_bin2bn(call->iv.data, 16, NULL);
	int bits = (int)call->parameter.ctr.ulCounterBits;
	BN_mask_bits(counter, bits);
	BN_add_word(counter, (size + 15) / 16);
	bool overflows = BN_num_bits(counter) > bits;
	BN_free(counter);
	return overflows;
}

static void draw_block_mode(struct call *call)
{
	draw_key(call);
	if (call->subject->mode == MODE_CTR)
		draw_counter(call);
	else if (call->subject->mode != MODE_ECB)
		call_draw_iv(call, cipher_block_size(call->key->type));
}

static size_t draw_block_input_size(struct call *call)
{
	size_t size = draw_message_size();
	bool needs_blocks = call->subject->mode == MODE_ECB || call->subject->mode == MODE_CBC;
	return needs_blocks && !draw_once_in(5) ? size - size % cipher_block_size(call->key->type)
	                                        : size;
}

static enum verdict compute_block_mode(struct call *call, bool encrypts, const struct blob *in,
                                       struct blob *out)
{
	static const char *const names[] = { [MODE_ECB] = "ECB",   [MODE_CBC] = "CBC",
		                             [MODE_CTR] = "CTR",   [MODE_CTS] = "CBC-CTS",
		                             [MODE_OFB] = "OFB",   [MODE_CFB1] = "CFB1",
		                             [MODE_CFB8] = "CFB8", [MODE_CFB128] = "CFB",
		                             [MODE_XTS] = "XTS" };
	int mode = call->subject->mode;
	if (mode == MODE_CBC_PAD)
		return judge_done(run_padded(call->key, "CBC", call->iv.data,
		                             cipher_block_size(call->key->type), encrypts, in,
		                             out));
	if (mode == MODE_CTR &&
	    (!call->parameter.ctr.ulCounterBits || call->parameter.ctr.ulCounterBits > 128))
		return VERDICT_WRONG;
	bool is_own_name = key_has_parity(call->key->type) && mode == MODE_CFB64;
	if ((mode == MODE_CFB64 && !is_own_name) ||
	    (mode == MODE_CTR && may_overflow(call, in->size)) ||
	    (!in->size && (mode == MODE_CTS || mode == MODE_XTS)))
		return VERDICT_OPEN;
	return judge_done(cipher_run(call->key, is_own_name ? "CFB" : names[mode], call->iv.data,
	                             encrypts, in, out));
}

const struct family block_family = { 24, true, draw_block_mode, draw_block_input_size,
	                             compute_block_mode };

/* ---- authenticated encryption: `iv`, `extra` and `tag_size` */

static bool run_aead(struct call *call, const char *mode, bool encrypts, const struct blob *in,
                     struct blob *out)
{
	bool is_ccm = strcmp(mode, "CCM") == 0;
	int tag_size = (int)call->tag_size, ignored;
	size_t size = in->size - (encrypts ? 0 : call->tag_size);
	struct blob value, tag;
	if (size > in->size)
		return false;
	blob_set(&tag, in->data + size, encrypts ? 0 : call->tag_size);
	EVP_CIPHER_CTX *context = begin_cipher(call->key, mode, encrypts, &value);
	bool is_done =
		EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_IVLEN, (int)call->iv.size, NULL) ==
			1 &&
		((encrypts && !is_ccm) || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG,
	                                                      tag_size, blob_pointer(&tag)) == 1) &&
		EVP_CipherInit_ex2(context, NULL, value.data, call->iv.data, encrypts, NULL) == 1 &&
		(!is_ccm || EVP_CipherUpdate(context, NULL, &ignored, NULL, (int)size) == 1) &&
		(!call->extra.size || EVP_CipherUpdate(context, NULL, &ignored, call->extra.data,
	                                               (int)call->extra.size) == 1) &&
		finish_cipher(context, in->data, size, out) &&
		(!encrypts || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, tag_size,
	                                          out->data + out->size) == 1);
	out->size += is_done && encrypts ? call->tag_size : 0;
	EVP_CIPHER_CTX_free(context);
	return is_done;
}

static void draw_aead(struct call *call, size_t iv_size, size_t tag_size)
{
	draw_key(call);
	draw_bytes(&call->iv, iv_size);
	draw_bytes(&call->extra, DRAW(0, 20, 1, 16, 300));

	/* A cluster of SoftHSM alone encrypts without a tag, and cannot decrypt the result. So the
	 * sealed twin of a resident key is no reference for that case. */
	if (!tag_size && resident_is_tested())
		tag_size = 16;

	call->tag_size = tag_size;
	call_note(call, " iv=%zu aad=%zu tag=%zu", iv_size, call->extra.size, tag_size);
}

static void draw_gcm(struct call *call)
{
	size_t iv_size = DRAW(12, 12, 16, 1, 8, 13, 64, 128);
	draw_aead(call, iv_size, DRAW(16, 16, 12, 13, 15, 8, 4, 1, 0, 17));
	size_t iv_bits = draw_once_in(5) ? 0 : 8 * iv_size;
	CALL_SET_PARAMETER(call, gcm,
	                   { call->iv.data, iv_size, iv_bits, blob_pointer(&call->extra),
	                     call->extra.size, 8 * call->tag_size });
	call_note(call, " iv-bits=%zu", iv_bits);
}

static enum verdict compute_gcm(struct call *call, bool encrypts, const struct blob *in,
                                struct blob *out)
{
	return call->tag_size ? judge_done(run_aead(call, "GCM", encrypts, in, out)) : VERDICT_OPEN;
}

const struct family gcm_family = { 80, true, draw_gcm, draw_any_size, compute_gcm };

static void draw_ccm(struct call *call)
{
	size_t nonce_size = DRAW(12, 7, 13, 6, 14);
	draw_aead(call, nonce_size, DRAW(16, 4, 8, 14, 5));
	CALL_SET_PARAMETER(call, ccm,
	                   { call->input.size, call->iv.data, nonce_size,
	                     blob_pointer(&call->extra), call->extra.size, call->tag_size });
}

static size_t draw_ccm_size(struct call *call)
{
	return call->parameter.ccm.ulDataLen = draw_message_size();
}

static enum verdict compute_ccm(struct call *call, bool encrypts, const struct blob *in,
                                struct blob *out)
{
	return judge_done(run_aead(call, "CCM", encrypts, in, out));
}

const struct family ccm_family = { 40, true, draw_ccm, draw_ccm_size, compute_ccm };

/* The standard's text counts the nonce in bits, and its header in bytes. */
static void draw_chacha_poly(struct call *call)
{
	draw_aead(call, DRAW(12, 12, 8, 24), 16);
	size_t length = call->iv.size * (draw_once_in(4) ? 8 : 1);
	CALL_SET_PARAMETER(call, chacha_poly,
	                   { call->iv.data, length, blob_pointer(&call->extra), call->extra.size });
	call_note(call, " stated-nonce=%zu", length);
}

static enum verdict compute_chacha_poly(struct call *call, bool encrypts, const struct blob *in,
                                        struct blob *out)
{
	return call->iv.size == 12 ? judge_done(run_aead(call, "-Poly1305", encrypts, in, out))
	                           : VERDICT_OPEN;
}

const struct family chacha_poly_family = { 30, true, draw_chacha_poly, draw_any_size,
	                                   compute_chacha_poly };

/* ---- ChaCha20: `iv` is the counter and then the nonce, as OpenSSL takes them */

static void draw_chacha(struct call *call)
{
	size_t counter_size = DRAW(4, 8);
	draw_key(call);
	draw_bytes(&call->iv, 16);
	memset(call->iv.data, 0, counter_size);
	call->iv.data[0] = (uint8_t)DRAW(0, 1, 255);
	CALL_SET_PARAMETER(call, chacha,
	                   { call->iv.data, 8 * counter_size, call->iv.data + counter_size,
	                     8 * (16 - counter_size) });
	call_note(call, " counter-bits=%zu counter=%d", 8 * counter_size, call->iv.data[0]);
}

static enum verdict compute_chacha(struct call *call, bool encrypts, const struct blob *in,
                                   struct blob *out)
{
	return judge_done(cipher_run(call->key, "", call->iv.data, encrypts, in, out));
}

const struct family chacha_family = { 20, true, draw_chacha, draw_any_size, compute_chacha };

/* ---- AES key wrap */

static void draw_key_wrap(struct call *call)
{
	draw_key(call);
	if (!draw_once_in(6))
		return;
	call_draw_iv(call, call->subject->mode == WRAP_RFC5649 ? 4 : 8);
	call_note(call, " iv=%zu", call->iv.size);
}

static size_t draw_key_wrap_size(struct call *call)
{
	(void)call;
	return DRAW(32, 16, 24, 8, 20, 1, 0, 512, 515);
}

static enum verdict compute_key_wrap(struct call *call, bool encrypts, const struct blob *in,
                                     struct blob *out)
{
	const uint8_t *iv = blob_pointer(&call->iv);
	int mode = call->subject->mode;
	if (encrypts && (mode == WRAP_RFC3394 ? in->size % 8 || in->size < 16 : in->size < 1))
		return VERDICT_OPEN;
	if (!encrypts && (in->size < 16 || in->size % 8))
		return VERDICT_WRONG;
	if (!encrypts && in->size == 16 && mode != WRAP_RFC5649)
		/* a single block, which some tokens wrap and OpenSSL does not */
		return VERDICT_OPEN;
	if (mode == WRAP_PKCS7)
		/* the standard names no block size: tokens pad to 8 or to 16 bytes */
		return VERDICT_OPEN;
	return judge_done(cipher_run(call->key, mode == WRAP_RFC5649 ? "WRAP-PAD" : "WRAP", iv,
	                             encrypts, in, out));
}

const struct family key_wrap_family = { 40, false, draw_key_wrap, draw_key_wrap_size,
	                                compute_key_wrap };

/* ---- a vendor's mechanism without a parameter. Its key type is unknown, so each is tried in
 * turn. */

static void draw_vendor_call(struct call *call)
{
	static const CK_KEY_TYPE secret_types[] = { CKK_AES, CKK_DES3, CKK_CHACHA20 };
	static const enum pair_name pairs[] = { RSA_2048, P_256, ED25519, ED448 };
	draw_state.is_plain = false;
	size_t choice = draw_below(COUNT(secret_types) + COUNT(pairs) + 1);
	if (choice < COUNT(secret_types))
		call->key = draw_cipher_key(secret_types[choice]);
	else if (choice < COUNT(secret_types) + COUNT(pairs))
		call->key = key_get_pair(pairs[choice - COUNT(secret_types)]);
	else
		call->key = draw_generic_key();
	call->is_randomised = call->key->kind;
	call->made.type = CKK_GENERIC_SECRET;
	call->stated_size = 16;
	if (call->use == CKF_SIGN)
		draw_bytes(&call->input, draw_message_size());
}

static enum verdict compute_nothing(struct call *call, bool encrypts, const struct blob *in,
                                    struct blob *out)
{
	(void)call, (void)encrypts, (void)in, (void)out;
	return VERDICT_OPEN;
}

const struct family vendor_family = { 24, false, draw_vendor_call, draw_key_wrap_size,
	                              compute_nothing };
