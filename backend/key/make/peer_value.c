#include "backend/key/make/peer_value.h"
#include "backend/key/physical.h"
#include "backend/key/wrap.h"
#include "common/cryptoki/key/curve.h"
#include "common/cryptoki/key/openssl_key.h"
#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <stdlib.h>

/* A group without a known order is searched for subgroups whose order is a prime below this. */
constexpr unsigned SMALL_PRIME_LIMIT = 1 << 20;

/* If such primes make up more bits of prime - 1, the group is too weak for any key. */
constexpr int SMOOTH_BITS_MAX = 256;

/* Returns true if the Diffie-Hellman public `value` lies between 2 and prime - 2 (SP 800-56A,
 * 5.6.2.3.1). With 0, 1 or prime - 1, the shared secret would be predictable. */
static bool is_public_value(const BIGNUM *value, const BIGNUM *prime)
{
	BIGNUM *last = BN_dup(prime);
	bool good = last && BN_sub_word(last, 2) && !BN_is_zero(value) && !BN_is_one(value) &&
	            BN_cmp(value, last) <= 0;

	BN_free(last);
	return good;
}

/* Returns the order of the key's group if OpenSSL knows that group, and otherwise NULL. */
static BIGNUM *find_named_order(const BIGNUM *prime, const BIGNUM *generator)
{
	OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();

	EVP_PKEY *group = NULL;
	if (generator && builder && OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_FFC_P, prime) &&
	    OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_FFC_G, generator))
		group = openssl_key_build("DH", EVP_PKEY_KEY_PARAMETERS, builder);

	BIGNUM *order = NULL;
	if (group)
		EVP_PKEY_get_bn_param(group, OSSL_PKEY_PARAM_FFC_Q, &order);

	EVP_PKEY_free(group);
	OSSL_PARAM_BLD_free(builder);
	ERR_clear_error();
	return order;
}

static bool has_order(const BIGNUM *value, const BIGNUM *order, const BIGNUM *prime)
{
	BN_CTX *context = BN_CTX_new();
	BIGNUM *power = BN_new();
	bool is_member = context && order && power &&
	                 BN_mod_exp(power, value, order, prime, context) && BN_is_one(power);

	BN_free(power);
	BN_CTX_free(context);
	return is_member;
}

/* The small prime factors of a number, each as often as it divides the number. */
struct small_factors {
	BN_ULONG list[SMOOTH_BITS_MAX];
	size_t count;
	BIGNUM *product;
};

static bool divide_out(BIGNUM *number, BN_ULONG prime, struct small_factors *factors)
{
	while (BN_mod_word(number, prime) == 0) {
		if (!BN_mul_word(factors->product, prime) ||
		    BN_num_bits(factors->product) > SMOOTH_BITS_MAX)
			return false;

		factors->list[factors->count++] = prime;
		BN_div_word(number, prime);
	}
	return true;
}

/* Moves the small factors of `number`, which is not 0, into `factors`. Returns false if they exceed
 * SMOOTH_BITS_MAX, or if memory runs out. */
static bool split_small_factors(BIGNUM *number, struct small_factors *factors)
{
	bool *is_composite = calloc(SMALL_PRIME_LIMIT, sizeof *is_composite);
	bool is_good = is_composite && BN_one(factors->product);

	for (uint64_t prime = 2; is_good && prime < SMALL_PRIME_LIMIT; prime++) {
		if (is_composite[prime])
			continue;

		for (uint64_t multiple = prime * prime; multiple < SMALL_PRIME_LIMIT;
		     multiple += prime)
			is_composite[multiple] = true;
		is_good = divide_out(number, (BN_ULONG)prime, factors);
	}

	free(is_composite);
	return is_good;
}

/* Reduces factors->product to the order of `element`, which divides it. */
static bool reduce_to_order(const BIGNUM *element, const BIGNUM *prime,
                            struct small_factors *factors)
{
	for (size_t i = 0; i < factors->count; i++) {
		BN_div_word(factors->product, factors->list[i]);
		if (!has_order(element, factors->product, prime) &&
		    !BN_mul_word(factors->product, factors->list[i]))
			return false;
	}
	return true;
}

/* The generator's order cannot be computed, but its small factors can. Returns false if the order
 * of `value` has a further small factor, which no power of the generator has. */
static bool has_no_foreign_factor(const BIGNUM *value, const BIGNUM *prime, const BIGNUM *generator)
{
	BN_CTX *context = BN_CTX_new();
	BIGNUM *rough = BN_dup(prime);
	BIGNUM *power = BN_new();
	struct small_factors factors = { .product = BN_new() };

	bool is_good = context && rough && power && generator && factors.product &&
	               BN_sub_word(rough, 1) && split_small_factors(rough, &factors);

	/* With the factor 2 alone, the prime is as good as a safe one. */
	if (is_good && factors.count > 1)
		is_good = BN_mod_exp(power, generator, rough, prime, context) &&
		          reduce_to_order(power, prime, &factors) &&
		          BN_mod_exp(power, value, rough, prime, context) &&
		          has_order(power, factors.product, prime);

	BN_free(factors.product);
	BN_free(power);
	BN_free(rough);
	BN_CTX_free(context);
	return is_good;
}

static BIGNUM *read_number(const Craton__Object *base, CK_ATTRIBUTE_TYPE type)
{
	struct attribute_list attributes = object_list(base);
	struct bytes encoded = attribute_list_bytes(&attributes, type);

	return BN_bin2bn(encoded.data, (int)encoded.size, NULL);
}

/* Returns false if `value` is known to lie outside the key's subgroup. A value of small order would
 * reveal the private key modulo that order (RFC 2785). An X9.42 key states its subgroup's order. A
 * CKK_DH key does not, so the order is known only in a group that OpenSSL knows by name, such as
 * those of RFC 5114. A group with a safe prime needs no check, because its only values of small
 * order are 1 and prime - 1, which is_public_value rejects. */
static bool is_in_subgroup(const BIGNUM *value, const BIGNUM *prime, const Craton__Object *base)
{
	bool has_subprime = object_get(base, CKA_SUBPRIME) != nullptr;
	BIGNUM *generator = read_number(base, CKA_BASE);
	BIGNUM *order = has_subprime ? read_number(base, CKA_SUBPRIME)
	                             : find_named_order(prime, generator);

	bool is_member = true;
	if (!has_subprime && !order)
		is_member = has_no_foreign_factor(value, prime, generator);
	else if (has_subprime || BN_num_bits(order) < BN_num_bits(prime) - 1)
		is_member = has_order(value, order, prime);

	BN_free(order);
	BN_free(generator);
	return is_member;
}

/* Fermat's test. It is enough here, because the key's owner chooses the group, and a full test of a
 * large number would take seconds. */
static bool is_probable_prime(const BIGNUM *number)
{
	BIGNUM *two = BN_new();
	BIGNUM *exponent = BN_dup(number);
	bool is_prime = two && exponent && BN_is_odd(number) && BN_set_word(two, 2) &&
	                BN_sub_word(exponent, 1) && has_order(two, exponent, number);

	BN_free(exponent);
	BN_free(two);
	return is_prime;
}

static bool is_safe_prime(const BIGNUM *prime)
{
	BIGNUM *half = BN_new();
	bool is_safe = half && BN_rshift1(half, prime) && is_probable_prime(half) &&
	               is_probable_prime(prime);

	BN_free(half);
	return is_safe;
}

bool peer_value_may_reveal(const Craton__Object *key)
{
	struct attribute_list attributes = object_list(key);
	if (attribute_list_ulong(&attributes, CKA_CLASS, CKO_DATA) != CKO_PRIVATE_KEY ||
	    attribute_list_ulong(&attributes, CKA_KEY_TYPE, CKK_RSA) != CKK_DH)
		return false;

	BIGNUM *prime = read_number(key, CKA_PRIME);
	BIGNUM *generator = read_number(key, CKA_BASE);
	BIGNUM *order = prime ? find_named_order(prime, generator) : nullptr;
	bool is_sound = order || (prime && is_safe_prime(prime));

	BN_free(order);
	BN_free(generator);
	BN_free(prime);
	return !is_sound;
}

static CK_RV add_number(struct bytes value, const Craton__Object *base, struct buf *out)
{
	const Craton__Attribute *prime = object_get(base, CKA_PRIME);
	BIGNUM *y = BN_bin2bn(value.data, (int)value.size, NULL),
	       *p = prime ? BN_bin2bn(prime->value.data, (int)prime->value.len, NULL) : NULL;
	bool good = y && !BN_is_zero(y) &&
	            (!prime || (p && is_public_value(y, p) && is_in_subgroup(y, p, base)));

	uint8_t *number = good ? buf_extend(out, (size_t)BN_num_bytes(y)) : NULL;
	if (number)
		BN_bn2bin(y, number);

	BN_free(y);
	BN_free(p);
	return good ? CKR_OK : CKR_MECHANISM_PARAM_INVALID;
}

static CK_RV add_point(struct bytes value, const Craton__Object *base, struct buf *out)
{
	const Craton__Attribute *params = object_get(base, CKA_EC_PARAMS);
	if (!params) {
		buf_add(out, value.data, value.size);
		return CKR_OK;
	}

	CK_RV rv = curve_point(attribute_bytes(params), value, out);
	return rv == CKR_ATTRIBUTE_VALUE_INVALID ? CKR_MECHANISM_PARAM_INVALID : rv;
}

/* Converts the public value in a CK_ECDH1_DERIVE_PARAMS. It serves CKM_X9_42_DH_DERIVE too, whose
 * parameter has the same five fields under other names. */
static CK_RV set_structure(struct peer_value *peer, const Craton__Object *base)
{
	peer->parameter = *(const CK_ECDH1_DERIVE_PARAMS *)peer->mechanism.pParameter;
	struct bytes value = { peer->parameter.pPublicData, peer->parameter.ulPublicDataLen };
	bool is_number = peer->mechanism.mechanism == CKM_X9_42_DH_DERIVE;
	CK_RV rv = is_number ? add_number(value, base, &peer->value)
	                     : add_point(value, base, &peer->value);

	peer->parameter.pPublicData = peer->value.data;
	peer->parameter.ulPublicDataLen = peer->value.size;
	peer->mechanism.pParameter = &peer->parameter;
	return rv;
}

CK_RV peer_value_init(struct peer_value *peer, const CK_MECHANISM *mechanism,
                      const Craton__Object *base)
{
	CK_RV rv = CKR_OK;
	*peer = (struct peer_value){ .mechanism = *mechanism };
	buf_init(&peer->value, ATTRIBUTE_SIZE_MAX);

	switch (mechanism->mechanism) {
	case CKM_ECDH1_DERIVE:
	case CKM_ECDH1_COFACTOR_DERIVE:
	case CKM_X9_42_DH_DERIVE:
		rv = set_structure(peer, base);
		break;
	case CKM_DH_PKCS_DERIVE:
		rv = add_number((struct bytes){ mechanism->pParameter, mechanism->ulParameterLen },
		                base, &peer->value);
		peer->mechanism.pParameter = peer->value.data;
		peer->mechanism.ulParameterLen = peer->value.size;
		break;
	default:
		break;
	}

	return rv == CKR_OK && peer->value.failed ? CKR_HOST_MEMORY : rv;
}

void peer_value_finish(struct peer_value *peer)
{
	buf_finish(&peer->value);
}
