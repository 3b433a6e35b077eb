/* The families that generate and import keys. */
#include "tests/conformance/differential/call.h"

static size_t find_fixed_size(CK_KEY_TYPE type)
{
	if (type == CKK_CHACHA20 || type == CKK_POLY1305)
		return 32;
	return type == CKK_DES                        ? 8
	       : type == CKK_DES2 || type == CKK_SEED ? 16
	       : type == CKK_DES3                     ? 24
	                                              : 0;
}

static size_t draw_secret_size(CK_KEY_TYPE type)
{
	switch (type) {
	case CKK_AES:
	case CKK_CAMELLIA:
	case CKK_ARIA:
		return DRAW(32, 16, 24, 20);
	case CKK_AES_XTS:
		return DRAW(64, 32, 48);
	default:
		return find_fixed_size(type) ? find_fixed_size(type)
		                             : DRAW(32, 1, 13, 16, 64, 65, 129, 300, 600);
	}
}

static bool accepts_secret(struct call *call, const struct blob *value)
{
	struct blob with_parity = *value;
	if (key_has_parity(call->made.type))
		key_set_parity(&with_parity);
	return value->size == call->expected.size && blob_equals(value, &with_parity);
}

static void draw_secret_generation(struct call *call)
{
	CK_KEY_TYPE type = call->subject->key_type;
	call->made = (struct key){ .type = type, .is_closed = draw_once_in(3) };
	call->expected.size = draw_secret_size(type);
	call->stated_size = find_fixed_size(type) ? 0 : call->expected.size;
	call->verdict = VERDICT_ACCEPTED;
	call->accepts = accepts_secret;
	call->is_randomised = true;
}

const struct family secret_generation_family = { .rounds = 8, .draw = draw_secret_generation };

static enum pair_name draw_pair_name(CK_KEY_TYPE type)
{
	switch (type) {
	case CKK_RSA:
		return (enum pair_name)DRAW(RSA_2048, RSA_1024, RSA_1024);
	case CKK_EC:
		return (enum pair_name)DRAW(P_256, P_384, P_521, SECP256K1, P_224, BRAINPOOL_256);
	case CKK_EC_EDWARDS:
		return (enum pair_name)DRAW(ED25519, ED448, X25519, X448);
	case CKK_EC_MONTGOMERY:
		return (enum pair_name)DRAW(X25519_MONTGOMERY, X448_MONTGOMERY);
	case CKK_ML_DSA:
		return (enum pair_name)DRAW(ML_DSA_65, ML_DSA_44, ML_DSA_87);
	case CKK_ML_KEM:
		return (enum pair_name)DRAW(ML_KEM_768, ML_KEM_512, ML_KEM_1024);
	case CKK_DSA:
		return (enum pair_name)DRAW(DSA_1024, DSA_2048);
	default:
		return (enum pair_name)DRAW(DH_2048, DH_1024);
	}
}

/* The fixed key of the kind supplies the group, or the value to import. */
static void draw_pair(struct call *call, CK_KEY_TYPE type)
{
	const struct key *model = key_get_pair(draw_pair_name(type));
	call->made = (struct key){ .type = type,
		                   .is_closed = model->is_closed,
		                   .kind = model->kind,
		                   .pair = model->pair };
}

static void draw_pair_generation(struct call *call)
{
	draw_pair(call, call->subject->key_type);
	if (call->made.type != CKK_RSA || !draw_once_in(2))
		return;
	bool is_small = draw_once_in(2);
	blob_set(&call->extra, is_small ? "\3" : "\1\0\1", is_small ? 1 : 3);
	call_note(call, " exponent=%s", is_small ? "3" : "65537");
}

const struct family pair_generation_family = { .rounds = 6, .draw = draw_pair_generation };

static bool accepts_prime(struct call *call, const struct blob *value)
{
	BIGNUM *prime = BN_bin2bn(value->data, (int)value->size, NULL);
	bool is_right = (size_t)BN_num_bits(prime) == 8 * call->stated_size &&
	                BN_check_prime(prime, NULL, NULL) == 1;
	BN_free(prime);
	return is_right;
}

/* Larger groups take too long. */
static void draw_domain_generation(struct call *call)
{
	call->stated_size = call->subject->key_type == CKK_DH ? 64 : 128;
	call->verdict = VERDICT_ACCEPTED;
	call->accepts = accepts_prime;
	call->is_randomised = true;
}

const struct family domain_generation_family = { .rounds = 1, .draw = draw_domain_generation };

static void draw_import(struct call *call)
{
	if (draw_once_in(3)) {
		draw_pair(call, DRAW(CKK_EC, CKK_RSA, CKK_EC_EDWARDS, CKK_EC_MONTGOMERY, CKK_DSA,
		                     CKK_DH));
		return;
	}
	CK_KEY_TYPE type = DRAW(CKK_GENERIC_SECRET, CKK_AES, CKK_AES, CKK_DES3, CKK_DES2,
	                        CKK_CAMELLIA, CKK_CHACHA20, CKK_SHA256_HMAC);
	call->made = (struct key){ .type = type, .is_closed = draw_once_in(2) };
	draw_bytes(&call->made.value, draw_secret_size(type));
	if (key_has_parity(type))
		key_set_parity(&call->made.value);
	call_note(call, " size=%zu", call->made.value.size);
	call->expected = call->made.value;
	call->verdict = VERDICT_BYTES;
}

const struct family import_family = { .rounds = 50, .draw = draw_import };
const struct subject import_subject = {
	CK_UNAVAILABLE_INFORMATION, "C_CreateObject", &import_family, NULL, 0, 0
};
