#include "backend/survey/question/question_fixed.h"
#include "common/cryptoki/key/curve.h"
#include "common/cryptoki/key/openssl_key.h"
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/objects.h>
#include <openssl/param_build.h>
#include <string.h>

/* The greatest number of peer keys that are tried to find a shared secret that begins with a zero
 * byte. On average, one shared secret in 256 begins with one. */
#define PEERS_TRIED_MAX 8192

/* The size in bytes of a Diffie-Hellman private value. */
#define EXPONENT_SIZE 32

bool blob_add(struct blob *blob, const void *data, size_t size)
{
	if (size > sizeof blob->data - blob->size)
		return false;
	if (size)
		memcpy(blob->data + blob->size, data, size);
	blob->size += size;
	return true;
}

bool blob_equal(const struct blob *a, const struct blob *b)
{
	return a->size == b->size && memcmp(a->data, b->data, a->size) == 0;
}

void fixed_bytes(const char *label, uint8_t *out, size_t size)
{
	static const char seed[] = "Craton HA: the fixed values of the survey";
	if (size)
		hkdf_sha256(seed, sizeof seed - 1, seed, sizeof seed - 1, label, out, size);
}

void fixed_set_parity(struct blob *value)
{
	for (size_t i = 0; i < value->size; i++)
		value->data[i] ^= !__builtin_parity(value->data[i]);
}

/* ---- numbers */

struct builder {
	struct fixed_key *key;
	BN_CTX *numbers;
	OSSL_PARAM_BLD *parameters; /* the parameters from which key->pair is built */
};

static bool write_number(const BIGNUM *number, size_t size, struct blob *out)
{
	out->size = size;
	return size <= sizeof out->data && BN_bn2binpad(number, out->data, (int)size) >= 0;
}

static BIGNUM *read_number(struct builder *builder, const void *data, size_t size)
{
	BIGNUM *number = BN_CTX_get(builder->numbers);
	return number ? BN_bin2bn(data, (int)size, number) : NULL;
}

/* Returns a fixed number of exactly `size` bytes that depends on `label`. Its top bit is clear, so
 * it is below every modulus of that size whose top bit is set. */
static BIGNUM *make_number(struct builder *builder, const char *label, size_t size)
{
	uint8_t bytes[128];
	if (!size || size > sizeof bytes)
		return NULL;

	fixed_bytes(label, bytes, size);
	bytes[0] = (bytes[0] & 0x3f) | 0x40;
	return read_number(builder, bytes, size);
}

static bool add_number(struct builder *builder, struct attribute_list *list, CK_ATTRIBUTE_TYPE type,
                       const char *name, const BIGNUM *number)
{
	struct blob bytes;
	return write_number(number, (size_t)BN_num_bytes(number), &bytes) &&
	       attribute_list_set(list, type, bytes.data, bytes.size) == ERR_OK &&
	       OSSL_PARAM_BLD_push_BN(builder->parameters, name, number);
}

/* Stores `peer` in key->peers[1] if its shared secret begins with a zero byte, and otherwise in
 * key->peers[0], unless that place is taken. Returns true once both places are filled. */
static bool keep_peer(struct fixed_key *key, const struct fixed_peer *peer)
{
	struct fixed_peer *place = &key->peers[peer->secret.data[0] == 0];
	if (!place->secret.size)
		*place = *peer;
	return key->peers[0].secret.size && key->peers[1].secret.size;
}

/* ---- RSA */

/* The primes of the fixed RSA keys, made by `openssl prime -generate -hex` with -bits 1024 and
 * -bits 512. */
static const char *const primes_2048[] = {
	"F635E0D306853D5E0A1D317B13E72043713D074D4534AF210D7B2540D411564C1AE6F5E7500EB105A7089B70BC"
	"541B7F78AAFF6DB755F04C2AECF2F11BFBB6D0"
	"221906032FD40FEE29D42B4383DF17DB1639BDA0008FA5A56867D381FD6BA4DC16CB4213C48603158607F23C90"
	"0A854CCA792F39238B2B6CBD8A4526A681222D",
	"D817311ED088D248CEEB2CDF3647F11FB5CC8A04A39037E53D78E98DADE736F8631BD0462A997E75648691B4AF"
	"E11AE2EE69F039934C93AC179C6639EE94863D"
	"B30126899DA6C5079D097F2C261466D319F0E5E7A66F85E1ABA4907F24A2F7CA1731A1AB507925005CFA371035"
	"8B5F9632CE1EC9A60A4C1EEE28434945A09CDF",
};
static const char *const primes_1024[] = {
	"FAD68B34908F98DEDC0933A36F59D0712F1277779BBC275AE6FC550FF5BFAFB83A9E9AFB10471FBF940A1E51FB"
	"2D7EB57088BF733F4E8915AEEBFD7BA2EF6357",
	"D951716FFB4A1FB8CC5CE41FE9BD2DC2AAA37E35C1A3932ADC7D5EAE435DE4E95C3C428D318CC6FF45F796FF7C"
	"C26745B5BB909437692671074134165BEF0867",
};

enum {
	RSA_N,
	RSA_E,
	RSA_D,
	RSA_P,
	RSA_Q,
	RSA_DP,
	RSA_DQ,
	RSA_QINV,
	RSA_PART_COUNT,
	RSA_P1 = RSA_PART_COUNT,
	RSA_Q1,
	RSA_GCD,
	RSA_LAMBDA,
	RSA_COUNT
};

/* Computes the parts of an RSA private key from its two primes (RFC 8017, 3.2). */
static bool compute_rsa(BN_CTX *numbers, const char *const primes[2], BIGNUM *n[RSA_COUNT])
{
	for (size_t i = 0; i < RSA_COUNT; i++)
		if (!(n[i] = BN_CTX_get(numbers)))
			return false;
	return BN_hex2bn(&n[RSA_P], primes[0]) && BN_hex2bn(&n[RSA_Q], primes[1]) &&
	       BN_set_word(n[RSA_E], 65537) && BN_mul(n[RSA_N], n[RSA_P], n[RSA_Q], numbers) &&
	       BN_sub(n[RSA_P1], n[RSA_P], BN_value_one()) &&
	       BN_sub(n[RSA_Q1], n[RSA_Q], BN_value_one()) &&
	       BN_gcd(n[RSA_GCD], n[RSA_P1], n[RSA_Q1], numbers) &&
	       BN_mul(n[RSA_D], n[RSA_P1], n[RSA_Q1], numbers) &&
	       BN_div(n[RSA_LAMBDA], NULL, n[RSA_D], n[RSA_GCD], numbers) &&
	       BN_mod_inverse(n[RSA_D], n[RSA_E], n[RSA_LAMBDA], numbers) &&
	       BN_mod(n[RSA_DP], n[RSA_D], n[RSA_P1], numbers) &&
	       BN_mod(n[RSA_DQ], n[RSA_D], n[RSA_Q1], numbers) &&
	       BN_mod_inverse(n[RSA_QINV], n[RSA_Q], n[RSA_P], numbers);
}

static bool make_rsa(struct builder *builder, size_t bits)
{
	static const struct {
		CK_ATTRIBUTE_TYPE type;
		const char *name;
	} parts[RSA_PART_COUNT] = {
		{ CKA_MODULUS, OSSL_PKEY_PARAM_RSA_N },
		{ CKA_PUBLIC_EXPONENT, OSSL_PKEY_PARAM_RSA_E },
		{ CKA_PRIVATE_EXPONENT, OSSL_PKEY_PARAM_RSA_D },
		{ CKA_PRIME_1, OSSL_PKEY_PARAM_RSA_FACTOR1 },
		{ CKA_PRIME_2, OSSL_PKEY_PARAM_RSA_FACTOR2 },
		{ CKA_EXPONENT_1, OSSL_PKEY_PARAM_RSA_EXPONENT1 },
		{ CKA_EXPONENT_2, OSSL_PKEY_PARAM_RSA_EXPONENT2 },
		{ CKA_COEFFICIENT, OSSL_PKEY_PARAM_RSA_COEFFICIENT1 },
	};

	struct fixed_key *key = builder->key;
	BIGNUM *n[RSA_COUNT];
	if ((bits != 1024 && bits != 2048) ||
	    !compute_rsa(builder->numbers, bits == 1024 ? primes_1024 : primes_2048, n))
		return false;

	for (size_t i = 0; i < RSA_PART_COUNT; i++)
		if (!add_number(builder, i <= RSA_E ? &key->shared_parts : &key->secret_parts,
		                parts[i].type, parts[i].name, n[i]))
			return false;

	key->pair = openssl_key_build("RSA", EVP_PKEY_KEYPAIR, builder->parameters);
	return write_number(n[RSA_P], bits / 16, &key->value);
}

/* ---- DSA and Diffie-Hellman */

static BIGNUM *copy_group_number(struct builder *builder, const struct attribute_list *group,
                                 CK_ATTRIBUTE_TYPE type, const char *name)
{
	const Craton__Attribute *attribute = attribute_list_get(group, type);
	BIGNUM *number = attribute
	                         ? read_number(builder, attribute->value.data, attribute->value.len)
	                         : NULL;
	return number && add_number(builder, &builder->key->shared_parts, type, name, number)
	               ? number
	               : NULL;
}

/* Finds two Diffie-Hellman peer keys for the public value `own`. The shared secret with one peer
 * begins with a zero byte, and that with the other does not. It tries consecutive private values,
 * so that each further candidate costs only two multiplications. */
static bool find_group_peers(struct builder *builder, const BIGNUM *prime, const BIGNUM *base,
                             const BIGNUM *own)
{
	BN_CTX *numbers = builder->numbers;
	BIGNUM *exponent = make_number(builder, "peer", EXPONENT_SIZE),
	       *value = BN_CTX_get(numbers), *secret = BN_CTX_get(numbers);
	size_t size = (size_t)BN_num_bytes(prime);
	struct fixed_peer peer;
	bool is_good = exponent && secret && BN_mod_exp(value, base, exponent, prime, numbers) &&
	               BN_mod_exp(secret, own, exponent, prime, numbers);

	for (int i = 0; is_good && i < PEERS_TRIED_MAX; i++) {
		is_good = write_number(value, size, &peer.value) &&
		          write_number(secret, size, &peer.secret);
		if (is_good && peer.value.data[0] && keep_peer(builder->key, &peer))
			return true;

		is_good = is_good && BN_mod_mul(value, value, base, prime, numbers) &&
		          BN_mod_mul(secret, secret, own, prime, numbers);
	}
	return false;
}

static bool make_in_group(struct builder *builder, const struct key_type *type,
                          const struct attribute_list *group)
{
	struct fixed_key *key = builder->key;
	BIGNUM *prime = copy_group_number(builder, group, CKA_PRIME, OSSL_PKEY_PARAM_FFC_P);
	BIGNUM *base = copy_group_number(builder, group, CKA_BASE, OSSL_PKEY_PARAM_FFC_G);
	BIGNUM *order = copy_group_number(builder, group, CKA_SUBPRIME, OSSL_PKEY_PARAM_FFC_Q);
	BIGNUM *private = make_number(builder, "private value",
	                              order ? (size_t)BN_num_bytes(order) : EXPONENT_SIZE),
	       *public = BN_CTX_get(builder->numbers);

	if (!prime || !base || !private || !public ||
	    !BN_mod_exp(public, base, private, prime, builder->numbers) ||
	    !add_number(builder, &key->secret_parts, CKA_VALUE, OSSL_PKEY_PARAM_PRIV_KEY,
	                private) ||
	    !add_number(builder, &key->public_parts, CKA_VALUE, OSSL_PKEY_PARAM_PUB_KEY, public))
		return false;

	key->pair = openssl_key_build(type->algorithm, EVP_PKEY_KEYPAIR, builder->parameters);
	return !(type->uses & CKF_DERIVE) || find_group_peers(builder, prime, base, public);
}

/* ---- curves */

static bool set_curve_parts(struct fixed_key *key, struct bytes curve, const struct blob *point)
{
	struct buf der;
	buf_init(&der, BLOB_SIZE_MAX);
	bool is_good = curve_point_der(curve, (struct bytes){ point->data, point->size }, &der) ==
	                       CKR_OK &&
	               attribute_list_set(&key->public_parts, CKA_EC_POINT, der.data, der.size) ==
	                       ERR_OK &&
	               attribute_list_set(&key->shared_parts, CKA_EC_PARAMS, curve.data,
	                                  curve.size) == ERR_OK &&
	               attribute_list_set(&key->secret_parts, CKA_VALUE, key->value.data,
	                                  key->value.size) == ERR_OK;
	buf_finish(&der);
	return is_good;
}

static bool write_point(struct builder *builder, const EC_GROUP *group, const EC_POINT *point,
                        struct blob *out)
{
	out->size = EC_POINT_point2oct(group, point, POINT_CONVERSION_UNCOMPRESSED, out->data,
	                               sizeof out->data, builder->numbers);
	return out->size > 1;
}

/* Finds two ECDH peer keys for the public point `own`. The shared secret (the x coordinate) with
 * one peer begins with a zero byte, and that with the other does not. A candidate's public point is
 * computed and encoded only if the candidate is kept, because that costs a modular inversion. */
static bool find_curve_peers(struct builder *builder, const EC_GROUP *group, const EC_POINT *own,
                             size_t size)
{
	BN_CTX *numbers = builder->numbers;
	BIGNUM *scalar = make_number(builder, "peer", size - 2), *x = BN_CTX_get(numbers);
	EC_POINT *value = EC_POINT_new(group), *secret = EC_POINT_new(group);
	struct fixed_peer peer;
	bool is_done = false, is_good = scalar && x && value && secret &&
	                                EC_POINT_mul(group, secret, NULL, own, scalar, numbers);

	for (int i = 0; is_good && !is_done && i < PEERS_TRIED_MAX; i++) {
		is_good = EC_POINT_get_affine_coordinates(group, secret, x, NULL, numbers) &&
		          write_number(x, size, &peer.secret);
		if (is_good && !builder->key->peers[peer.secret.data[0] == 0].secret.size)
			is_done = EC_POINT_mul(group, value, scalar, NULL, NULL, numbers) &&
			          write_point(builder, group, value, &peer.value) &&
			          keep_peer(builder->key, &peer);
		is_good = is_good && BN_add_word(scalar, 1) &&
		          EC_POINT_add(group, secret, secret, own, numbers);
	}

	EC_POINT_free(value);
	EC_POINT_free(secret);
	return is_done;
}

static bool make_on_group(struct builder *builder, const EC_GROUP *group, struct bytes curve)
{
	struct fixed_key *key = builder->key;
	size_t size = (size_t)BN_num_bytes(EC_GROUP_get0_order(group));
	BIGNUM *private = make_number(builder, "private value", size);
	EC_POINT *public = EC_POINT_new(group);
	struct blob point;

	bool is_good = private && public &&
	               BN_mod(private, private, EC_GROUP_get0_order(group), builder->numbers) &&
	               EC_POINT_mul(group, public, private, NULL, NULL, builder->numbers) &&
	               write_point(builder, group, public, &point) &&
	               write_number(private, size, &key->value) &&
	               set_curve_parts(key, curve, &point) &&
	               find_curve_peers(builder, group, public, size);
	EC_POINT_free(public);

	if (is_good &&
	    OSSL_PARAM_BLD_push_utf8_string(builder->parameters, OSSL_PKEY_PARAM_GROUP_NAME,
	                                    OBJ_nid2sn(EC_GROUP_get_curve_name(group)), 0) &&
	    OSSL_PARAM_BLD_push_BN(builder->parameters, OSSL_PKEY_PARAM_PRIV_KEY, private) &&
	    OSSL_PARAM_BLD_push_octet_string(builder->parameters, OSSL_PKEY_PARAM_PUB_KEY,
	                                     point.data, point.size))
		key->pair = openssl_key_build("EC", EVP_PKEY_KEYPAIR, builder->parameters);
	return is_good;
}

static bool make_weierstrass(struct builder *builder, struct bytes curve)
{
	EC_GROUP *group = EC_GROUP_new_by_curve_name_ex(digest_context(), NULL,
	                                                openssl_key_find_curve(curve));
	bool is_good = group && make_on_group(builder, group, curve);
	EC_GROUP_free(group);
	return is_good;
}

static EVP_PKEY *make_raw_pair(const char *algorithm, const char *label, size_t size,
                               struct blob *private, struct blob *public)
{
	private->size = size;
	public->size = sizeof public->data;
	fixed_bytes(label, private->data, size);

	EVP_PKEY *pair = EVP_PKEY_new_raw_private_key_ex(digest_context(), algorithm, NULL,
	                                                 private->data, size);
	if (pair && EVP_PKEY_get_raw_public_key(pair, public->data, &public->size) == 1)
		return pair;
	EVP_PKEY_free(pair);
	return NULL;
}

/* Builds a fixed key on Ed25519, Ed448, X25519 or X448. Only the last two support key agreement, so
 * the peer's shared secret stays empty for the others. */
static bool make_raw_curve(struct fixed_key *key, const char *algorithm,
                           const struct key_example *example)
{
	struct fixed_peer *peer = &key->peers[0];
	struct blob point, peer_private;
	if (!(key->pair = make_raw_pair(algorithm, "private value", example->size / 8, &key->value,
	                                &point)))
		return false;

	EVP_PKEY *other = make_raw_pair(algorithm, "peer", example->size / 8, &peer_private,
	                                &peer->value);
	EVP_PKEY_CTX *context =
		other ? EVP_PKEY_CTX_new_from_pkey(digest_context(), key->pair, NULL) : NULL;
	size_t size = sizeof peer->secret.data;
	if (context && EVP_PKEY_derive_init(context) == 1 &&
	    EVP_PKEY_derive_set_peer(context, other) == 1 &&
	    EVP_PKEY_derive(context, peer->secret.data, &size) == 1)
		peer->secret.size = size;

	bool is_good = other && set_curve_parts(key, example->curve, &point);
	EVP_PKEY_CTX_free(context);
	EVP_PKEY_free(other);
	return is_good;
}

/* ---- any key */

static bool make_secret(struct fixed_key *key, size_t size, const char *label)
{
	if (!size || size > sizeof key->value.data)
		return false;

	key->value.size = size;
	fixed_bytes(label, key->value.data, size);
	if (question_has_parity(key->type))
		fixed_set_parity(&key->value);
	return attribute_list_set(&key->secret_parts, CKA_VALUE, key->value.data, size) == ERR_OK;
}

static bool make_pair(struct builder *builder, const struct key_type *type,
                      const struct key_example *example, size_t size,
                      const struct attribute_list *group)
{
	const char *algorithm = example->curve.size ? curve_algorithm(example->curve) : NULL;
	if (example->curve.size)
		return algorithm ? make_raw_curve(builder->key, algorithm, example)
		                 : make_weierstrass(builder, example->curve);
	if (type->layout == KEY_LAYOUT_RSA)
		return make_rsa(builder, size);
	return group && make_in_group(builder, type, group);
}

bool fixed_key_init(struct fixed_key *key, const struct key_type *type,
                    const struct key_example *example, size_t size, const char *label,
                    const struct attribute_list *group)
{
	*key = (struct fixed_key){ .type = type->type };
	if (!key_type_is_pair(type))
		return make_secret(key, size, label);
	if (example->parameter_set)
		return fixed_key_init_set(key,
		                          parameter_set_find(type->type, example->parameter_set));

	struct builder builder = { key, BN_CTX_new_ex(digest_context()), OSSL_PARAM_BLD_new() };
	bool is_good = builder.numbers && builder.parameters;
	if (is_good) {
		BN_CTX_start(builder.numbers);
		is_good = make_pair(&builder, type, example, size, group);
		BN_CTX_end(builder.numbers);
	}

	OSSL_PARAM_BLD_free(builder.parameters);
	BN_CTX_free(builder.numbers);
	ERR_clear_error();
	return is_good;
}

void fixed_key_finish(struct fixed_key *key)
{
	attribute_list_finish(&key->secret_parts);
	attribute_list_finish(&key->shared_parts);
	attribute_list_finish(&key->public_parts);
	EVP_PKEY_free(key->pair);
	key->pair = NULL;
}
