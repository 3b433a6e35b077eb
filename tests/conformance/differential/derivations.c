/* The families that derive keys. */
#include "tests/conformance/differential/call.h"
#include <openssl/dh.h>

#define OUTPUT_SIZE_MAX 256

/* The template of the derived key. Returns the size that it asks for; 0: the mechanism's own. */
static size_t draw_template(struct call *call, size_t usual_size)
{
	bool inherits = call->subject->family == &joining_family &&
	                (call->key->is_closed || (call->second_key && call->second_key->is_closed));
	CK_KEY_TYPE type = DRAW(CKK_GENERIC_SECRET, CKK_GENERIC_SECRET, CKK_AES, CKK_AES, CKK_AES,
	                        CKK_DES3, CKK_DES2);
	call->made = (struct key){ .type = type, .is_closed = draw_once_in(8) || inherits };
	if (key_has_parity(type))
		return type == CKK_DES3 ? 24 : 16;
	return call->stated_size = type == CKK_AES ? DRAW(16, 32, 24, 0)
	                                           : DRAW(usual_size, 16, 1, 13, 20, usual_size + 1,
	                                                  100, 0);
}

/* `expected` holds all that the mechanism gives. The key is its start or its end. */
static void expect_key(struct call *call, size_t size, bool keeps_end)
{
	struct blob *key = &call->expected;
	call->verdict = size > key->size                                ? VERDICT_WRONG
	                : size || call->made.type == CKK_GENERIC_SECRET ? VERDICT_BYTES
	                                                                : VERDICT_OPEN;
	if (call->verdict != VERDICT_BYTES || !size)
		return;
	blob_set(key, key->data + (keeps_end ? key->size - size : 0), size);
	if (key_has_parity(call->made.type))
		key_set_parity(key);
}

/* A mechanism that gives any number of bytes has no size of its own. */
static void expect_stream(struct call *call, size_t size)
{
	expect_key(call, size, false);
	if (!size)
		call->verdict = VERDICT_OPEN;
}

/* ---- Diffie-Hellman */

bool agree_on_secret(EVP_PKEY *private_key, EVP_PKEY *public_key, struct blob *secret)
{
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(NULL, private_key, NULL);
	secret->size = BLOB_SIZE_MAX;
	bool is_done = EVP_PKEY_derive_init(context) == 1 &&
	               (!EVP_PKEY_is_a(private_key, "DH") ||
	                EVP_PKEY_CTX_set_dh_pad(context, 1) == 1) &&
	               EVP_PKEY_derive_set_peer_ex(context, public_key, 0) == 1 &&
	               EVP_PKEY_derive(context, secret->data, &secret->size) == 1;
	EVP_PKEY_CTX_free(context);
	return is_done;
}

void derive_x963(const struct hash *hash, const struct blob *secret, const struct blob *shared_data,
                 size_t size, struct blob *out)
{
	out->size = 0;
	for (uint8_t counter = 1; out->size < size; counter++) {
		struct blob input = *secret;
		blob_add(&input, (uint8_t[]){ 0, 0, 0, counter }, 4);
		blob_add(&input, shared_data->data, shared_data->size);
		out->size += reference_digest(hash->name, input.data, input.size,
		                              out->data + out->size);
	}
	out->size = size;
}

/* Puts the peer's public value into `iv`, and the secret into `expected`. Tokens differ on a secret
 * that begins with a zero. */
static void draw_peer(struct call *call)
{
	const struct pair_kind *kind = call->key->kind;
	bool is_fast = kind == &pair_kinds[P_256] || kind == &pair_kinds[P_521] ||
	               kind == &pair_kinds[DH_1024] || strcmp(kind->algorithm, "X25519") == 0;
	bool wants_zero = draw_once_in(is_fast ? 6 : 40); /* it takes 256 tries on average */
	do {
		EVP_PKEY *peer = pair_generate(kind);
		pair_get_public_value(peer, &call->iv);
		bool is_done = agree_on_secret(peer, call->key->pair, &call->expected);
		EVP_PKEY_free(peer);
		CU_ASSERT_FATAL(is_done);
	} while (wants_zero && call->expected.data[0]);
	call_note(call, "%s", call->expected.data[0] ? "" : " leading-zero");
}

static void wrap_in_octet_string(struct blob *point)
{
	struct blob der = { 0 };
	blob_add(&der, "\x04\x81", point->size < 128 ? 1 : 2);
	blob_add(&der, &(uint8_t){ (uint8_t)point->size }, 1);
	blob_add(&der, point->data, point->size);
	*point = der;
}

static void draw_ecdh(struct call *call)
{
	if (!call->key)
		call->key = draw_once_in(4)
		                    ? key_get_pair((enum pair_name)DRAW(
					      X25519, X448, X25519_MONTGOMERY, X448_MONTGOMERY))
		                    : draw_ec_key();
	draw_peer(call);
	const struct hash *hash = draw_once_in(3) ? hash_draw("SHA256") : NULL;
	bool is_der = draw_once_in(5), is_wrong = call->key->type == CKK_EC && draw_once_in(12);
	size_t size = draw_template(call, hash ? hash->size : call->expected.size);
	draw_bytes(&call->extra, hash ? DRAW(0, 1, 40) : 0);
	call->iv.data[call->iv.size - 1] ^= is_wrong;
	if (is_der)
		wrap_in_octet_string(&call->iv);
	CALL_SET_PARAMETER(call, ecdh,
	                   { hash ? hash->kdf : CKD_NULL, call->extra.size,
	                     blob_pointer(&call->extra), call->iv.size, call->iv.data });
	call_note(call, " kdf=%s shared=%zu%s%s", hash ? hash->name : "none", call->extra.size,
	          is_der ? " der-point" : "", is_wrong ? " wrong-point" : "");
	if (hash) {
		struct blob secret = call->expected;
		derive_x963(hash, &secret, &call->extra, OUTPUT_SIZE_MAX, &call->expected);
		expect_stream(call, size);
	} else {
		expect_key(call, size, true);
	}
	if (is_wrong)
		call->verdict = VERDICT_WRONG;
}

const struct family ecdh_family = { .rounds = 150, .draw = draw_ecdh };

static void draw_dh(struct call *call)
{
	if (!call->key)
		call->key = key_get_pair((enum pair_name)DRAW(DH_2048, DH_1024));
	draw_peer(call);
	call->mechanism.pParameter = call->iv.data;
	call->mechanism.ulParameterLen = call->iv.size;
	expect_key(call, draw_template(call, call->expected.size), true);
}

const struct family dh_family = { .rounds = 40, .draw = draw_dh };

/* ---- from secret keys */

static void draw_encrypt_data(struct call *call)
{
	bool is_ecb = call->subject->mode == MODE_ECB;
	call->key = draw_cipher_key(call->subject->key_type);
	draw_bytes(&call->iv, 16);
	draw_bytes(&call->input, DRAW(32, 16, 48, 24, 112, 20));
	if (is_ecb)
		CALL_SET_PARAMETER(call, string, { call->input.data, call->input.size });
	else if (cipher_block_size(call->key->type) == 8)
		CALL_SET_PARAMETER(call, des_data, { { 0 }, call->input.data, call->input.size });
	else
		CALL_SET_PARAMETER(call, aes_data, { { 0 }, call->input.data, call->input.size });
	if (!is_ecb) /* both structures begin with the IV */
		memcpy(&call->parameter, call->iv.data, cipher_block_size(call->key->type));
	bool is_done = cipher_run(call->key, is_ecb ? "ECB" : "CBC", call->iv.data, true,
	                          &call->input, &call->expected);
	expect_key(call, draw_template(call, call->input.size), false);
	if (!is_done)
		call->verdict = VERDICT_WRONG;
}

const struct family encrypt_data_family = { .rounds = 24, .draw = draw_encrypt_data };

static struct key *draw_base_key(void)
{
	return draw_once_in(3) ? draw_cipher_key(CKK_AES) : draw_generic_key();
}

/* The key's bits from this position on, and then from its start again. */
static void rotate_bits(const struct blob *key, size_t position, struct blob *out)
{
	*out = (struct blob){ .size = key->size };
	for (size_t bit = 0; bit < 8 * key->size; bit++) {
		size_t from = (position + bit) % (8 * key->size);
		out->data[bit / 8] |= (uint8_t)((key->data[from / 8] >> (7 - from % 8) & 1)
		                                << (7 - bit % 8));
	}
}

static void join_with_data(struct call *call, const struct blob *base, struct blob *out)
{
	struct blob *data = &call->input;
	draw_bytes(data, DRAW(32, 1, 16, 100));
	CALL_SET_PARAMETER(call, string, { data->data, data->size });
	*out = call->subject->mode == JOIN_DATA_BEFORE ? *data : *base;
	if (call->subject->mode != JOIN_XOR) {
		const struct blob *second = call->subject->mode == JOIN_DATA_BEFORE ? base : data;
		blob_add(out, second->data, second->size);
		return;
	}
	out->size = data->size < base->size ? data->size : base->size;
	for (size_t i = 0; i < out->size; i++)
		out->data[i] ^= data->data[i];
}

static void draw_joining(struct call *call)
{
	const struct blob *base = &(call->key = draw_base_key())->value;
	if (call->subject->mode == JOIN_KEY) {
		call->second_key = draw_base_key();
		CALL_SET_PARAMETER(call, number, 0);
		call->second_handle = &call->parameter.number;
		call->expected = *base;
		blob_add(&call->expected, call->second_key->value.data,
		         call->second_key->value.size);
	} else if (call->subject->mode == JOIN_EXTRACT) {
		CALL_SET_PARAMETER(call, number,
		                   DRAW(0, 3, 8 * (base->size - 1), 8 * base->size - 1));
		call_note(call, " bit=%lu", call->parameter.number);
		rotate_bits(base, call->parameter.number, &call->expected);
	} else {
		join_with_data(call, base, &call->expected);
	}
	size_t size = draw_template(call, call->expected.size);
	expect_key(call, size, false);
	if (!size && call->subject->mode == JOIN_EXTRACT)
		call->verdict = VERDICT_OPEN;
}

const struct family joining_family = { .rounds = 16, .draw = draw_joining };

static void draw_hash_derivation(struct call *call)
{
	call->key = draw_base_key();
	call->expected.size = reference_digest(call->subject->algorithm, call->key->value.data,
	                                       call->key->value.size, call->expected.data);
	expect_key(call, draw_template(call, call->expected.size), false);
}

const struct family hash_derivation_family = { .rounds = 10, .draw = draw_hash_derivation };

static void add_hmac(const struct hash *hash, const struct blob *key, const struct blob *input,
                     struct blob *out)
{
	uint8_t mac[EVP_MAX_MD_SIZE];
	blob_add(out, mac,
	         reference_hmac(hash->name, key->data, key->size, input->data, input->size, mac));
}

/* RFC 5869, 2.3. */
static void expand_hkdf(const struct hash *hash, const struct blob *key, const struct blob *info,
                        struct blob *out)
{
	out->size = 0;
	for (uint8_t counter = 1; out->size < OUTPUT_SIZE_MAX; counter++) {
		struct blob input;
		blob_set(&input, out->data + (out->size ? out->size - hash->size : 0),
		         out->size ? hash->size : 0);
		blob_add(&input, info->data, info->size);
		blob_add(&input, &counter, 1);
		add_hmac(hash, key, &input, out);
	}
}

static void draw_hkdf(struct call *call)
{
	const struct hash *hash = hash_draw("SHA256");
	size_t steps = DRAW(3, 1, 2),
	       salt_type = steps & 1
	                           ? DRAW(CKF_HKDF_SALT_NULL, CKF_HKDF_SALT_DATA, CKF_HKDF_SALT_KEY)
	                           : CKF_HKDF_SALT_NULL;
	call->key = draw_base_key();
	draw_bytes(&call->iv, salt_type == CKF_HKDF_SALT_DATA ? DRAW(16, 1, 200) : 0);
	draw_bytes(&call->extra, steps & 2 ? DRAW(0, 10, 200) : 0);
	CALL_SET_PARAMETER(call, hkdf,
	                   { steps & 1, steps >> 1 & 1, hash->type, salt_type,
	                     blob_pointer(&call->iv), call->iv.size, 0, blob_pointer(&call->extra),
	                     call->extra.size });
	call_note(call, " hash=%s extract=%zu expand=%zu salt-type=%zu salt=%zu info=%zu",
	          hash->name, steps & 1, steps >> 1, salt_type, call->iv.size, call->extra.size);
	if (salt_type == CKF_HKDF_SALT_KEY) {
		call->second_key = draw_generic_key();
		call->second_handle = &call->parameter.hkdf.hSaltKey;
	}
	struct blob key = call->key->value;
	if (steps & 1) {
		key.size = 0;
		add_hmac(hash, call->second_key ? &call->second_key->value : &call->iv,
		         &call->key->value, &key);
	}
	call->expected = key;
	if (steps & 2)
		expand_hkdf(hash, &key, &call->extra, &call->expected);
	size_t size = draw_template(call, hash->size);
	expect_stream(call, size);
	if (steps == 1 && size != hash->size)
		call->verdict = VERDICT_OPEN;
}

const struct family hkdf_family = { .rounds = 50, .draw = draw_hkdf };

/* ---- NIST SP 800-108 with an HMAC: the iteration variable, fixed data, and sometimes the
 * length */

static void add_integer(struct blob *out, size_t value, size_t bits, bool is_little_endian)
{
	for (size_t i = 0; i < bits / 8; i++)
		blob_add(out,
		         &(uint8_t){ (uint8_t)(value >>
		                               8 * (is_little_endian ? i : bits / 8 - 1 - i)) },
		         1);
}

static void compute_sp800_108(struct call *call, size_t size)
{
	struct blob fixed = call->extra, variable, input, *out = &call->expected;
	add_integer(&fixed, 8 * size, call->length.ulWidthInBits, call->length.bLittleEndian);
	variable = call->subject->mode == KDF_PIPELINE ? fixed : call->iv;
	out->size = 0;
	for (size_t counter = 1; out->size < size; counter++) {
		input.size = 0;
		if (call->subject->mode == KDF_COUNTER)
			add_integer(&input, counter, call->counter.ulWidthInBits,
			            call->counter.bLittleEndian);
		else if (call->subject->mode == KDF_PIPELINE)
			add_hmac(call->hash, &call->key->value, &variable, &input);
		else
			input = variable;
		variable = input;
		blob_add(&input, fixed.data, fixed.size);
		add_hmac(call->hash, &call->key->value, &input, out);
		if (call->subject->mode == KDF_FEEDBACK)
			blob_set(&variable, out->data + out->size - call->hash->size,
			         call->hash->size);
	}
}

static void draw_sp800_108(struct call *call)
{
	bool counts = call->subject->mode == KDF_COUNTER;
	call->key = draw_generic_key();
	call->hash = hash_draw("SHA256");
	call->counter.bLittleEndian = call->length.bLittleEndian = draw_once_in(4);
	call->counter.ulWidthInBits = DRAW(32, 8, 16);
	call->length.dkmLengthMethod = CK_SP800_108_DKM_LENGTH_SUM_OF_KEYS;
	call->length.ulWidthInBits = DRAW(0, 32, 16);
	draw_bytes(&call->extra, DRAW(20, 1, 200));
	draw_bytes(&call->iv, call->subject->mode == KDF_FEEDBACK ? DRAW(call->hash->size, 0) : 0);
	call->fields[0] = (CK_PRF_DATA_PARAM){ CK_SP800_108_ITERATION_VARIABLE,
		                               counts ? &call->counter : NULL,
		                               counts ? sizeof call->counter : 0 };
	call->fields[1] = (CK_PRF_DATA_PARAM){ CK_SP800_108_BYTE_ARRAY, call->extra.data,
		                               call->extra.size };
	call->fields[2] = (CK_PRF_DATA_PARAM){ CK_SP800_108_DKM_LENGTH, &call->length,
		                               sizeof call->length };
	CK_ULONG field_count = call->length.ulWidthInBits ? 3 : 2;
	if (call->subject->mode == KDF_FEEDBACK)
		CALL_SET_PARAMETER(call, feedback,
		                   { call->hash->hmac, field_count, call->fields, call->iv.size,
		                     blob_pointer(&call->iv), 0, NULL });
	else
		CALL_SET_PARAMETER(call, kdf,
		                   { call->hash->hmac, field_count, call->fields, 0, NULL });
	call_note(call, " hash=%s little-endian=%d counter-bits=%lu length-bits=%lu iv=%zu",
	          call->hash->name, call->counter.bLittleEndian, call->counter.ulWidthInBits,
	          call->length.ulWidthInBits, call->iv.size);
	size_t size = draw_template(call, call->hash->size);
	compute_sp800_108(call, size);
	expect_stream(call, size);
}

const struct family sp800_108_family = { .rounds = 24, .draw = draw_sp800_108 };
