#include "backend/key/format/expansion.h"
#include "common/base/secret.h"
#include <openssl/bn.h>

#define MODULUS_SIZE_MAX 2048 /* bytes; RSA-16384 */

/* The numbers of an RSA key; 0 stands for one that is not known yet. They all belong to `context`,
 * which wipes them when it is freed. */
struct rsa {
	BN_CTX *context;
	BIGNUM *n, *e, *d, *p, *q;
};

/* Reads the number `type` into `out`, which becomes 0 if the attribute is missing. Returns false if
 * the attribute is present but is zero or too long. */
static bool read_number(const struct attribute_list *list, CK_ATTRIBUTE_TYPE type, BIGNUM *out)
{
	const Craton__Attribute *attribute = attribute_list_get(list, type);
	if (!attribute) {
		BN_zero(out);
		return true;
	}

	return attribute->value.len <= MODULUS_SIZE_MAX &&
	       BN_bin2bn(attribute->value.data, (int)attribute->value.len, out) && !BN_is_zero(out);
}

enum factoring_result { FOUND, NEXT_BASE, NO_KEY };

/* Computes both primes from `root`, a square root of 1 modulo n other than 1 and n - 1. */
static enum factoring_result split(struct rsa *rsa, BIGNUM *root)
{
	bool done = BN_sub_word(root, 1) && BN_gcd(rsa->p, root, rsa->n, rsa->context) &&
	            BN_div(rsa->q, NULL, rsa->n, rsa->p, rsa->context);

	/* Make p the greater prime, as it is in nearly all keys. */
	if (done && BN_cmp(rsa->p, rsa->q) < 0)
		BN_swap(rsa->p, rsa->q);
	return done ? FOUND : NO_KEY;
}

/* Tries to factor n with one base g (SP 800-56B, appendix C.2). The caller writes d * e - 1 as t *
 * 2^doublings with an odd t, and passes x = g^t mod n. x is squared until its square is 1. If x is
 * then neither 1 nor n - 1, gcd(x - 1, n) is a prime factor; otherwise the result is NEXT_BASE. If
 * no square is 1, d and e do not belong to this modulus, and the result is NO_KEY. */
static enum factoring_result try_base(struct rsa *rsa, BIGNUM *x, BIGNUM *square,
                                      const BIGNUM *n_less_1, int doublings)
{
	for (int i = 0; i < doublings; i++) {
		if (BN_is_one(x) || BN_cmp(x, n_less_1) == 0)
			return NEXT_BASE;
		if (!BN_mod_sqr(square, x, rsa->n, rsa->context))
			return NO_KEY;
		if (BN_is_one(square))
			return split(rsa, x);
		if (!BN_copy(x, square))
			return NO_KEY;
	}
	return NO_KEY;
}

/* Computes the primes p and q from n, e and d. Returns false if these do not form a key, or if no
 * base succeeds. */
static bool factor(struct rsa *rsa)
{
	static const BN_ULONG bases[] = { 2,  3,  5,  7,  11, 13, 17, 19, 23, 29, 31, 37, 41,
		                          43, 47, 53, 59, 61, 67, 71, 73, 79, 83, 89, 97 };
	BIGNUM *k = BN_CTX_get(rsa->context), *n_less_1 = BN_CTX_get(rsa->context),
	       *x = BN_CTX_get(rsa->context);
	BIGNUM *base = BN_CTX_get(rsa->context), *square = BN_CTX_get(rsa->context);
	if (!square || !BN_mul(k, rsa->d, rsa->e, rsa->context) || !BN_sub_word(k, 1) ||
	    !BN_copy(n_less_1, rsa->n) || !BN_sub_word(n_less_1, 1) || BN_is_zero(k) ||
	    !BN_is_odd(rsa->n))
		return false;

	/* Divide k = d * e - 1 by 2 until it is odd. */
	int doublings = 0;
	while (!BN_is_bit_set(k, doublings))
		doublings++;
	if (!BN_rshift(k, k, doublings))
		return false;

	BN_set_flags(k, BN_FLG_CONSTTIME);
	for (size_t i = 0; i < sizeof bases / sizeof *bases; i++) {
		if (!BN_set_word(base, bases[i]) || !BN_mod_exp(x, base, k, rsa->n, rsa->context))
			return false;
		enum factoring_result outcome = try_base(rsa, x, square, n_less_1, doublings);
		if (outcome != NEXT_BASE)
			return outcome == FOUND;
	}
	return false;
}

/* The greatest public exponent that find_exponent tries. Real keys typically have 3 or 65537. */
#define EXPONENT_MAX 65537

/* Finds the public exponent when only n and d are known. The right e gives (2^d)^e = 2 modulo n. It
 * tries 65537 first, and then the odd numbers from 3 upwards, each of which costs only one
 * multiplication. Returns false if none fits. */
static bool find_exponent(struct rsa *rsa)
{
	BIGNUM *root = BN_CTX_get(rsa->context), *square = BN_CTX_get(rsa->context),
	       *power = BN_CTX_get(rsa->context);
	if (!power || !BN_is_odd(rsa->n) || !BN_set_word(power, 2))
		return false;

	BN_set_flags(rsa->d, BN_FLG_CONSTTIME);
	if (!BN_mod_exp(root, power, rsa->d, rsa->n, rsa->context) ||
	    !BN_mod_sqr(square, root, rsa->n, rsa->context) || !BN_set_word(rsa->e, EXPONENT_MAX) ||
	    !BN_mod_exp(power, root, rsa->e, rsa->n, rsa->context))
		return false;
	if (BN_is_word(power, 2)) /* nearly all keys have e = 65537 */
		return true;

	if (!BN_copy(power, root))
		return false;
	for (BN_ULONG e = 3; e < EXPONENT_MAX; e += 2) {
		if (!BN_mod_mul(power, power, square, rsa->n, rsa->context))
			return false;
		if (BN_is_word(power, 2))
			return BN_set_word(rsa->e, e) == 1;
	}
	return false;
}

/* Computes the public exponent from d and the primes. It is the inverse of d modulo
 * lcm(p - 1, q - 1) (RFC 8017, 3.1 and 3.2). */
static bool exponent_of_primes(struct rsa *rsa)
{
	BIGNUM *p_less_1 = BN_CTX_get(rsa->context), *q_less_1 = BN_CTX_get(rsa->context),
	       *common = BN_CTX_get(rsa->context);
	BIGNUM *all = BN_CTX_get(rsa->context);
	return all && BN_copy(p_less_1, rsa->p) && BN_sub_word(p_less_1, 1) &&
	       BN_copy(q_less_1, rsa->q) && BN_sub_word(q_less_1, 1) && !BN_is_zero(p_less_1) &&
	       !BN_is_zero(q_less_1) && BN_gcd(common, p_less_1, q_less_1, rsa->context) &&
	       BN_mul(all, p_less_1, q_less_1, rsa->context) &&
	       BN_div(all, NULL, all, common, rsa->context) &&
	       BN_mod_inverse(rsa->e, rsa->d, all, rsa->context);
}

/* Computes the second prime by dividing n by the one that is given. Returns false if that one is no
 * proper divisor of n, or if both are given and their product is not n. */
static bool take_primes(struct rsa *rsa)
{
	BIGNUM *rest = BN_CTX_get(rsa->context), *quotient = BN_CTX_get(rsa->context);
	BIGNUM *known = BN_is_zero(rsa->p) ? rsa->q : rsa->p,
	       *other = known == rsa->p ? rsa->q : rsa->p;
	return quotient && BN_div(quotient, rest, rsa->n, known, rsa->context) &&
	       BN_is_zero(rest) && !BN_is_one(known) && !BN_is_one(quotient) &&
	       (BN_is_zero(other) || BN_cmp(other, quotient) == 0) && BN_copy(other, quotient);
}

/* Stores `number` as the attribute `type`, in place of any value that the application has given. */
static CK_RV set_number(struct attribute_list *list, CK_ATTRIBUTE_TYPE type, const BIGNUM *number)
{
	struct secret *bytes = secret_create(NULL, (size_t)BN_num_bytes(number));
	if (!bytes)
		return CKR_HOST_MEMORY;

	BN_bn2bin(number, bytes->data);
	CK_RV rv = attribute_list_rv(attribute_list_set(list, type, bytes->data, bytes->size));
	secret_destroy(bytes);
	return rv;
}

/* Stores the CRT exponent d mod (prime - 1) as the attribute `type`. Its product with e must be 1
 * modulo (prime - 1), or else the exponents do not belong to this modulus (RFC 8017, 3.2). */
static CK_RV set_exponent(struct rsa *rsa, struct attribute_list *list, CK_ATTRIBUTE_TYPE type,
                          const BIGNUM *prime)
{
	BIGNUM *less_1 = BN_CTX_get(rsa->context), *exponent = BN_CTX_get(rsa->context),
	       *product = BN_CTX_get(rsa->context);
	if (!product || !BN_copy(less_1, prime) || !BN_sub_word(less_1, 1) ||
	    !BN_mod(exponent, rsa->d, less_1, rsa->context) ||
	    !BN_mod_mul(product, exponent, rsa->e, less_1, rsa->context))
		return CKR_HOST_MEMORY;
	return BN_is_one(product) ? set_number(list, type, exponent) : CKR_ATTRIBUTE_VALUE_INVALID;
}

static CK_RV set_parts(struct rsa *rsa, struct attribute_list *list)
{
	BIGNUM *coefficient = BN_CTX_get(rsa->context);
	if (!coefficient)
		return CKR_HOST_MEMORY;
	if (!BN_mod_inverse(coefficient, rsa->q, rsa->p, rsa->context))
		return CKR_ATTRIBUTE_VALUE_INVALID;

	CK_RV rv = set_number(list, CKA_PRIME_1, rsa->p);
	if (rv == CKR_OK)
		rv = set_number(list, CKA_PRIME_2, rsa->q);
	if (rv == CKR_OK)
		rv = set_exponent(rsa, list, CKA_EXPONENT_1, rsa->p);
	if (rv == CKR_OK)
		rv = set_exponent(rsa, list, CKA_EXPONENT_2, rsa->q);
	return rv == CKR_OK ? set_number(list, CKA_COEFFICIENT, coefficient) : rv;
}

static bool read_parts(struct rsa *rsa, const struct attribute_list *shown,
                       const struct attribute_list *secret)
{
	return read_number(shown, CKA_MODULUS, rsa->n) &&
	       read_number(shown, CKA_PUBLIC_EXPONENT, rsa->e) &&
	       read_number(secret, CKA_PRIVATE_EXPONENT, rsa->d) &&
	       read_number(secret, CKA_PRIME_1, rsa->p) &&
	       read_number(secret, CKA_PRIME_2, rsa->q) && !BN_is_zero(rsa->n) &&
	       !BN_is_zero(rsa->d) && BN_cmp(rsa->e, rsa->n) < 0 && BN_cmp(rsa->d, rsa->n) < 0;
}

/* Computes the primes and the public exponent, as far as they are missing. Returns
 * CKR_TEMPLATE_INCOMPLETE if the public exponent cannot be computed, and
 * CKR_ATTRIBUTE_VALUE_INVALID if the numbers do not fit together. */
static CK_RV find_missing(struct rsa *rsa)
{
	bool has_primes = !BN_is_zero(rsa->p) || !BN_is_zero(rsa->q),
	     has_exponent = !BN_is_zero(rsa->e);
	if (has_primes && !take_primes(rsa))
		return CKR_ATTRIBUTE_VALUE_INVALID;
	if (!has_exponent && !(has_primes ? exponent_of_primes(rsa) : find_exponent(rsa)))
		return CKR_TEMPLATE_INCOMPLETE;
	return has_primes || factor(rsa) ? CKR_OK : CKR_ATTRIBUTE_VALUE_INVALID;
}

static CK_RV complete(struct rsa *rsa, struct attribute_list *shown, struct attribute_list *secret)
{
	rsa->n = BN_CTX_get(rsa->context);
	rsa->e = BN_CTX_get(rsa->context);
	rsa->d = BN_CTX_get(rsa->context);
	rsa->p = BN_CTX_get(rsa->context);
	rsa->q = BN_CTX_get(rsa->context);
	if (!rsa->q)
		return CKR_HOST_MEMORY;

	CK_RV rv = read_parts(rsa, shown, secret) ? find_missing(rsa) : CKR_ATTRIBUTE_VALUE_INVALID;
	if (rv == CKR_OK)
		rv = set_parts(rsa, secret);
	return rv == CKR_OK ? set_number(shown, CKA_PUBLIC_EXPONENT, rsa->e) : rv;
}

CK_RV rsa_parts_complete(Craton__Object *object, const struct attribute_list *secret,
                         struct attribute_list *out)
{
	struct attribute_list shown = object_list(object);
	*out = (struct attribute_list){ 0 };
	if (attribute_list_copy(out, secret->items, secret->count) != ERR_OK)
		return CKR_HOST_MEMORY;

	struct rsa rsa = { .context = BN_CTX_secure_new() };
	if (!rsa.context)
		return CKR_HOST_MEMORY;

	BN_CTX_start(rsa.context);
	CK_RV rv = complete(&rsa, &shown, out);
	BN_CTX_end(rsa.context);
	BN_CTX_free(rsa.context);

	object_take_list(object, &shown);
	return rv;
}
