/* The calls of one round: a drawn call, its inverse with a member's result, the inverse with wrong
 * inputs, and the use of each key that was made. */
#include "tests/conformance/differential/call.h"
#include <openssl/x509.h>

/* ---- parts */

static void draw_parts(struct call *call, bool has_parts)
{
	size_t rest = call->input.size;
	call->part_count = has_parts ? 1 + draw_below(PARTS_MAX) : 0;
	for (size_t i = 0; i < call->part_count; i++) {
		size_t size = draw_below(rest + 1);
		size = i + 1 == call->part_count ? rest : draw_below(3) ? size : size - size % 16;
		call->part_sizes[i] = size;
		rest -= size;
	}
}

/* A mechanism without multi-part operations is sometimes given parts too. */
static void draw_first_parts(struct call *call)
{
	draw_parts(call, !(call->use & CKF_SIGN_RECOVER) &&
	                         draw_once_in(call->subject->family->has_parts ? 2 : 12));
}

static void draw_inverse_parts(struct call *call)
{
	draw_parts(call, call->use & (CKF_VERIFY | CKF_DECRYPT) &&
	                         call->subject->family->has_parts && draw_once_in(2));
}

/* ---- keys that were made */

static void use_key(struct key *key, struct key *second_key, CK_MECHANISM_TYPE type, CK_FLAGS use);

static void use_secret_key(struct key *key)
{
	static const struct {
		CK_KEY_TYPE key_type;
		CK_MECHANISM_TYPE type;
	} ciphers[] = {
		{ CKK_AES, CKM_AES_CBC },           { CKK_DES2, CKM_DES3_CBC },
		{ CKK_DES3, CKM_DES3_CBC },         { CKK_DES, CKM_DES_CBC },
		{ CKK_CAMELLIA, CKM_CAMELLIA_CBC }, { CKK_SEED, CKM_SEED_CBC },
		{ CKK_CHACHA20, CKM_CHACHA20 },     { CKK_AES_XTS, CKM_AES_XTS },
	};
	for (size_t i = 0; i < COUNT(ciphers); i++)
		if (ciphers[i].key_type == key->type)
			use_key(key, NULL, ciphers[i].type, CKF_ENCRYPT);
	if (key->type == CKK_GENERIC_SECRET)
		use_key(key, NULL, CKM_SHA256_HMAC, CKF_SIGN);
	/* An HMAC does not show trailing zeros. */
	use_key(NULL, key,
	        offer_has(CKM_AES_KEY_WRAP_KWP, CKF_WRAP) ? CKM_AES_KEY_WRAP_KWP
	                                                  : CKM_AES_KEY_WRAP_PAD,
	        CKF_WRAP);
}

static void use_private_key(struct key *key)
{
	if (key->kind->parameter_set)
		use_key(key, NULL, key->type == CKK_ML_KEM ? CKM_ML_KEM : CKM_ML_DSA,
		        key->type == CKK_ML_KEM ? CKF_DECAPSULATE : CKF_SIGN);
	else if (key->type == CKK_DH)
		use_key(key, NULL, CKM_DH_PKCS_DERIVE, CKF_DERIVE);
	else if (key->kind->algorithm[0] == 'X')
		use_key(key, NULL, CKM_ECDH1_DERIVE, CKF_DERIVE);
	else if (key->type == CKK_EC_EDWARDS)
		use_key(key, NULL, CKM_EDDSA, CKF_SIGN);
	else
		use_key(key, NULL,
		        key->type == CKK_RSA  ? CKM_SHA256_RSA_PKCS
		        : key->type == CKK_EC ? CKM_ECDSA_SHA256
		                              : CKM_DSA_SHA256,
		        CKF_SIGN);
}

static void use_made_key(const struct call *call, const char *label)
{
	bool is_generated = call->use == CKF_GENERATE_KEY_PAIR && !call->made.kind->parameter_set;
	struct key key = call->made;
	snprintf(key.label, sizeof key.label, "%s", label);
	key.exists = true;
	key.value = call->expected;
	key.is_unknown = !key.kind && call->verdict != VERDICT_BYTES;
	if (is_generated)
		key.pair = pair_read_public(&key, member_count);
	if (!key.kind)
		use_secret_key(&key);
	else if (key.pair || key.kind->parameter_set)
		use_private_key(&key);
	else
		call_report(call, "OpenSSL refuses the public key", NULL);
	if (is_generated)
		EVP_PKEY_free(key.pair);
}

/* Each member's key must work through every member. */
static bool judge_making(struct call *call)
{
	struct result results[ROUTES_MAX];
	struct draw_state outer;
	if (!call_judge(call, results))
		return false;
	outer = draw_state;
	for (size_t i = 0; i < member_count; i++) {
		draw_state.is_plain = true;
		if (results[i].label[0])
			use_made_key(call, results[i].label);
		draw_state = outer;
	}
	return true;
}

/* ---- wrong inputs */

static void damage_bytes(struct call *call, struct blob *blob)
{
	size_t kind = blob->size ? draw_below(8) : 0;
	if (kind == 0 && blob->size == BLOB_SIZE_MAX)
		kind = 1;
	if (kind == 0) {
		blob_add(blob, "", 1);
		call_note(call, " damage=longer");
	} else if (kind == 1) {
		blob->size--;
		call_note(call, " damage=shorter");
	} else if (kind == 2) {
		blob->size = draw_below(2) ? 0 : draw_below(blob->size);
		call_note(call, " damage=cut-to-%zu", blob->size);
	} else if (kind == 3) {
		int filler = draw_below(2) ? 0xff : 0;
		memset(blob->data, filler, blob->size);
		call_note(call, " damage=all-%02x", filler);
	} else if (kind == 4) {
		blob->data[blob->size - 1] ^= 1;
		call_note(call, " damage=last-byte");
	} else {
		draw_flipped_bit(blob);
		call_note(call, " damage=bit");
	}
}

/* ---- signatures and MACs */

static bool is_valid_signature(struct call *call, enum verdict verdict, const struct blob *right)
{
	return verdict == VERDICT_ACCEPTED ? call->accepts(call, &call->signature)
	                                   : blob_equals(&call->signature, right);
}

static void verify_wrongly(struct call *call, enum verdict verdict, const struct blob *right)
{
	struct result results[ROUTES_MAX];
	bool damages_data = call->input.size && draw_below(3) == 0;
	if (damages_data) {
		/* near the start, because DSA and ECDSA ignore the end of a long input */
		call->input.data[call->input.size > 1] ^= 1;
		call_note(call, " damage=data");
	} else {
		damage_bytes(call, &call->signature);
	}
	/* By chance, a short MAC may fit other data. */
	if (damages_data ? right->size < 4 : is_valid_signature(call, verdict, right))
		return;
	/* A vendor's mechanism may be a PRF that verifies any length, and may have its own
	 * codes. */
	bool is_standard = call->subject->family != &vendor_family;
	call->verdict = is_standard || damages_data ? VERDICT_WRONG : VERDICT_OPEN;
	call->must_work = false;
	call->must_name_input = is_standard;
	call_judge(call, results);
}

static CK_FLAGS run_signing(struct call *call, CK_FLAGS offered)
{
	struct result results[ROUTES_MAX];
	call->subject->family->draw(call);
	draw_first_parts(call);
	const struct result *result = call_judge(call, results);
	if (!result || !(offered & CKF_VERIFY) || call->use == CKF_DIGEST)
		return result ? call->use : 0;
	struct blob right = call->signature = result->output;
	enum verdict verdict = call->verdict;
	call->use = CKF_VERIFY;
	call->verdict = VERDICT_BYTES;
	call->expected.size = 0;
	call->must_work = true;
	draw_inverse_parts(call);
	if (!call_judge(call, results))
		return CKF_SIGN;
	verify_wrongly(call, verdict, &right);
	return CKF_SIGN | CKF_VERIFY;
}

static CK_FLAGS run_recovery(struct call *call, CK_FLAGS offered)
{
	struct result results[ROUTES_MAX];
	call->subject->family->draw(call);
	const struct result *result = call_judge(call, results);
	if (!result || !(offered & CKF_VERIFY_RECOVER))
		return result ? call->use : 0;
	bool is_raw = call->subject->type == CKM_RSA_X_509;
	call_note(call, " signed=%zu", call->input.size);
	call->expected.size = is_raw ? result->output.size - call->input.size : 0;
	memset(call->expected.data, 0, call->expected.size);
	blob_add(&call->expected, call->input.data, call->input.size);
	call->input = result->output;
	call->use = CKF_VERIFY_RECOVER;
	call->verdict = VERDICT_BYTES;
	call->must_work = true;
	if (!call_judge(call, results))
		return CKF_SIGN_RECOVER;
	damage_bytes(call, &call->input);
	call->verdict = is_raw ? VERDICT_OPEN : VERDICT_WRONG;
	call->must_work = false;
	call->must_name_input = true;
	call_judge(call, results);
	return CKF_SIGN_RECOVER | CKF_VERIFY_RECOVER;
}

/* ---- encryption */

/* Raw RSA puts zeros before the plaintext. */
static bool decrypts_to_input(struct call *call, const struct blob *result)
{
	struct blob plain;
	if (call->subject->family->compute(call, false, result, &plain) != VERDICT_BYTES ||
	    plain.size < call->input.size)
		return false;
	size_t zeros = plain.size - call->input.size;
	return (!zeros || call->subject->type == CKM_RSA_X_509) &&
	       memcmp(plain.data + zeros, call->input.data, call->input.size) == 0;
}

static void expect_ciphertext(struct call *call)
{
	call->verdict = call->key->is_unknown ? VERDICT_OPEN
	                                      : call->subject->family->compute(
							call, true, &call->input, &call->expected);
	call->accepts = decrypts_to_input;
	if (call->is_randomised && call->verdict == VERDICT_BYTES)
		call->verdict = VERDICT_ACCEPTED;
}

static void draw_encryption(struct call *call)
{
	const struct family *family = call->subject->family;
	family->draw(call);
	draw_bytes(&call->input, family->draw_size(call));
	if (call->subject->type == CKM_RSA_X_509 && !draw_once_in(8))
		call->input.data[0] &= 0x7f; /* below the modulus */
	expect_ciphertext(call);
}

static CK_FLAGS run_encryption(struct call *call, CK_FLAGS offered)
{
	struct result results[ROUTES_MAX];
	draw_encryption(call);
	draw_first_parts(call);
	const struct result *result = call_judge(call, results);
	if (!result || !(offered & CKF_DECRYPT))
		return result ? call->use : 0;
	struct blob plain = call->input;
	call->input = result->output;
	call->use = CKF_DECRYPT;
	call->is_randomised = false;
	call->must_work = true;
	call->verdict = call->subject->family->compute(call, false, &call->input, &call->expected);
	if (call->verdict != VERDICT_BYTES)
		call->expected = plain;
	call->verdict = VERDICT_BYTES;
	draw_inverse_parts(call);
	if (!call_judge(call, results))
		return CKF_ENCRYPT;
	damage_bytes(call, &call->input);
	call->verdict = call->subject->family->compute(call, false, &call->input, &call->expected);
	call->must_work = false;
	call->must_name_input = true;
	draw_inverse_parts(call);
	call_judge(call, results);
	return CKF_ENCRYPT | CKF_DECRYPT;
}

/* ---- wrapping */

/* Without padding of its own, a mechanism wraps a key with zeros up to a multiple of this (PKCS#11
 * 3.1, 6.10.4, 6.16.3). */
static size_t find_padding_unit(const struct call *call)
{
	const struct subject *subject = call->subject;
	if (subject->family == &block_family &&
	    (subject->mode == MODE_ECB || subject->mode == MODE_CBC))
		return cipher_block_size(subject->key_type);
	return subject->family == &key_wrap_family && subject->mode == WRAP_RFC3394 ? 8 : 1;
}

/* PKCS #8 has optional fields, so tokens may encode a key differently. Zeros may follow it. */
static bool holds_private_key(struct call *call, const struct blob *result)
{
	struct blob plain;
	const uint8_t *at = plain.data;
	if (call->subject->family->compute(call, false, result, &plain) != VERDICT_BYTES)
		return false;
	while (call->subject->type == CKM_RSA_X_509 && plain.size > 1 && !*at)
		at++, plain.size--;
	PKCS8_PRIV_KEY_INFO *info = d2i_PKCS8_PRIV_KEY_INFO(NULL, &at, (long)plain.size);
	EVP_PKEY *pair = info ? EVP_PKCS82PKEY(info) : NULL;
	struct blob ours = { 0 }, theirs = { 0 };
	bool is_same = pair && EVP_PKEY_eq(pair, call->second_key->pair) == 1;
	/* its encoding has no subgroup order, which EVP_PKEY_eq compares */
	if (pair && call->second_key->type == CKK_DH) {
		pair_get_public_value(pair, &theirs);
		pair_get_public_value(call->second_key->pair, &ours);
		is_same = blob_equals(&ours, &theirs);
	}
	EVP_PKEY_free(pair);
	PKCS8_PRIV_KEY_INFO_free(info);
	return is_same;
}

static struct key *draw_wrapped_key(void)
{
	if (draw_once_in(5))
		return key_get_pair((enum pair_name)DRAW(P_256, RSA_2048, P_384, P_521, ED25519,
		                                         X25519, DSA_1024, DH_2048));
	if (draw_once_in(2))
		return draw_generic_key();
	return draw_cipher_key(DRAW(CKK_AES, CKK_AES, CKK_DES3, CKK_DES2));
}

static void draw_wrapping(struct call *call)
{
	const struct key *wrapped = call->second_key ? call->second_key
	                                             : (call->second_key = draw_wrapped_key());
	call->input = wrapped->value;
	call->subject->family->draw(call);

	/* A resident key is never wrapped. */
	if (wrapped->sealed)
		call->second_key = wrapped->sealed;

	while (call->input.size % find_padding_unit(call))
		blob_add(&call->input, "", 1);
	if (wrapped->kind) {
		bool is_known = call->subject->family->compute(call, false,
		                                               &(struct blob){ .size = 24 },
		                                               &call->expected) != VERDICT_OPEN;
		call->verdict = is_known || call->key->type == CKK_RSA ? VERDICT_ACCEPTED
		                                                       : VERDICT_OPEN;
		call->accepts = holds_private_key;
		call->is_randomised = true;
	} else if (!wrapped->is_unknown) {
		expect_ciphertext(call);
	}
}

/* The template states the length if the wrapped key does not show it, and otherwise sometimes. */
static void draw_unwrapping(struct call *call, const struct key *wrapped)
{
	bool hides_size = find_padding_unit(call) > 1 || call->subject->type == CKM_RSA_X_509 ||
	                  call->subject->family == &vendor_family;
	bool has_size = !wrapped->kind && !key_has_parity(wrapped->type);
	call->use = CKF_UNWRAP;
	call->second_key = NULL;
	call->made = (struct key){ .type = wrapped->type,
		                   .is_closed = draw_once_in(5),
		                   .kind = wrapped->kind,
		                   .pair = wrapped->pair };
	call->stated_size = has_size && (hides_size ? !draw_once_in(5) : draw_once_in(3))
	                            ? wrapped->value.size
	                            : 0;
	bool is_ambiguous = hides_size && has_size && !call->stated_size &&
	                    (wrapped->value.size % find_padding_unit(call) ||
	                     find_padding_unit(call) == 1);
	call->expected = wrapped->value;
	call->verdict = is_ambiguous ? VERDICT_OPEN : VERDICT_BYTES;
	call->must_work = !is_ambiguous &&
	                  (!hides_size || call->stated_size || find_padding_unit(call) == 8);
	call->is_randomised = false;
}

static void unwrap_wrongly(struct call *call)
{
	struct result results[ROUTES_MAX];
	damage_bytes(call, &call->input);
	bool is_wrong = call->subject->family->compute(call, false, &call->input,
	                                               &call->expected) == VERDICT_WRONG;
	if (!is_wrong && (call->made.kind || key_has_parity(call->made.type)))
		return; /* it decrypts to another key, which may or may not be valid */
	call->verdict = is_wrong ? VERDICT_WRONG : VERDICT_OPEN;
	call->must_work = false;
	call->must_name_input = true;
	call_judge(call, results);
}

static CK_FLAGS run_wrapping(struct call *call, CK_FLAGS offered)
{
	struct result results[ROUTES_MAX];
	draw_wrapping(call);
	const struct result *result = call_judge(call, results);
	if (!result || !(offered & CKF_UNWRAP))
		return result ? call->use : 0;
	call->input = result->output;
	draw_unwrapping(call, call->second_key);
	if (!judge_making(call))
		return CKF_WRAP;
	unwrap_wrongly(call);
	return CKF_WRAP | CKF_UNWRAP;
}

/* ---- encapsulation */

/* A damaged ciphertext of the right length gives another secret, the same on every member. */
static CK_FLAGS run_encapsulation(struct call *call, CK_FLAGS offered)
{
	struct result results[ROUTES_MAX];
	call->subject->family->draw(call);
	const struct result *result = call_judge(call, results);
	if (!result || !(offered & CKF_DECAPSULATE))
		return result ? call->use : 0;
	CU_ASSERT_FATAL(result->output.size > KEM_SECRET_SIZE);
	size_t size = result->output.size - KEM_SECRET_SIZE;
	blob_set(&call->expected, result->output.data, KEM_SECRET_SIZE);
	blob_set(&call->input, result->output.data + KEM_SECRET_SIZE, size);
	call->use = CKF_DECAPSULATE;
	call->verdict = VERDICT_BYTES;
	call->is_randomised = false;
	call->must_work = true;
	if (!call_judge(call, results))
		return CKF_ENCAPSULATE;
	damage_bytes(call, &call->input);
	call->must_work = call->input.size == size;
	call->verdict = call->must_work ? VERDICT_OPEN : VERDICT_WRONG;
	call_judge(call, results);
	return CKF_ENCAPSULATE | CKF_DECAPSULATE;
}

/* ---- rounds */

static void use_key(struct key *key, struct key *second_key, CK_MECHANISM_TYPE type, CK_FLAGS use)
{
	struct result results[ROUTES_MAX];
	struct call call;
	if (!offer_has(type, use))
		return;
	call_begin(&call, subject_find(type), use);
	call.key = key;
	call.second_key = second_key;
	if (use == CKF_ENCRYPT)
		draw_encryption(&call);
	else if (use == CKF_WRAP)
		draw_wrapping(&call);
	else
		call.subject->family->draw(&call);
	if (key && key->is_unknown)
		call.verdict = VERDICT_OPEN;
	/* Tokens may refuse an HMAC key or a wrapped key for its size. */
	call.must_work = key && key->type != CKK_GENERIC_SECRET && (!key->is_unknown || key->kind);
	call_judge(&call, results);
}

CK_FLAGS flow_run(const struct subject *subject, CK_FLAGS use, CK_FLAGS offered)
{
	struct call call;
	call_begin(&call, subject, use);
	switch (use) {
	case CKF_DIGEST:
	case CKF_SIGN:
		return run_signing(&call, offered);
	case CKF_SIGN_RECOVER:
		return run_recovery(&call, offered);
	case CKF_ENCRYPT:
		return run_encryption(&call, offered);
	case CKF_WRAP:
		return run_wrapping(&call, offered);
	case CKF_ENCAPSULATE:
		return run_encapsulation(&call, offered);
	default:
		subject->family->draw(&call);
		return judge_making(&call) ? use : 0;
	}
}
