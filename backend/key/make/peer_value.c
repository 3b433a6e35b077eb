#include "backend/key/physical.h"
#include "backend/key/wrap.h"
#include "common/cryptoki/key/curve.h"
#include "common/cryptoki/key/openssl_key.h"
#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>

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
static BIGNUM *find_named_order(const BIGNUM *prime, const Craton__Object *base)
{
	struct attribute_list attributes = object_list(base);
	struct bytes encoded = attribute_list_bytes(&attributes, CKA_BASE);
	BIGNUM *generator = BN_bin2bn(encoded.data, (int)encoded.size, NULL);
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
	BN_free(generator);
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

/* Returns false if `value` is known to lie outside the key's subgroup. A value of small order would
 * reveal the private key modulo that order (RFC 2785). An X9.42 key states its subgroup's order. A
 * CKK_DH key does not, so the value is checked only in a group that OpenSSL knows by name, such as
 * those of RFC 5114. A group with a safe prime needs no check, because its only values of small
 * order are 1 and prime - 1, which is_public_value rejects. */
static bool is_in_subgroup(const BIGNUM *value, const BIGNUM *prime, const Craton__Object *base)
{
	const Craton__Attribute *subprime = object_get(base, CKA_SUBPRIME);
	BIGNUM *order;
	if (subprime)
		order = BN_bin2bn(subprime->value.data, (int)subprime->value.len, NULL);
	else
		order = find_named_order(prime, base);

	bool needs_check = subprime || (order && BN_num_bits(order) < BN_num_bits(prime) - 1);
	bool is_member = !needs_check || has_order(value, order, prime);
	BN_free(order);
	return is_member;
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
