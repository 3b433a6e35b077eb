/* The mechanisms and key sizes that this node offers, and the decoding of a request's mechanism. */
#include "node/crypt/crypt.h"
#include "common/base/array.h"
#include "node/agreement/agreement.h"
#include "node/holders.h"
#include "node/proof/proof.h"
#include <stdlib.h>

/* Returns true if the request derives or unwraps with a resident key, which stays in its owner's
 * token. The token may then support a mechanism that is missing from the node's list. That list
 * comes from tests, which skip the key types that the token cannot wrap for storage. */
static bool uses_resident_key(const struct context *context)
{
	const Craton__Request *request = context->request;
	const Craton__ObjectRef *ref = NULL;
	if (request->body_case == BODY(DERIVE_KEY))
		ref = request->derive_key->base_key;
	else if (request->body_case == BODY(UNWRAP_KEY))
		ref = request->unwrap_key->unwrapping_key;

	struct id id;
	Craton__Object *object;
	uint64_t version;
	if (!ref || !id_from_bytes(&id, ref->id.data, ref->id.len) ||
	    directory_object(context->node->directory, request->slot, &id, &object, &version) !=
	            ERR_OK)
		return false;

	bool is_resident = object_is_resident(object);
	craton__object__free_unpacked(object, NULL);
	return is_resident;
}

CK_RV mechanism_offered(struct context *context, const Craton__Mechanism *wire, CK_FLAGS use)
{
	if (!wire)
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED, "no mechanism");

	context->mechanism = mechanism_find(wire->type);
	const Craton__MechanismInfo *info = capabilities_find(&context->node->capabilities,
	                                                      wire->type);
	if ((info && (info->flags & use)) ||
	    agreement_translates(context->node->agreement, wire->type, use))
		return CKR_OK;

	if (context->mechanism.facts && uses_resident_key(context))
		return CKR_OK;
	if (proofs_offers(context->node, wire->type, use))
		return context_fail(context, CRATON__FAULT__FAULT_UNABLE,
		                    "this node's token lacks the mechanism; other members have it");
	return CKR_MECHANISM_INVALID;
}

CK_RV mechanism_take(struct context *context, const Craton__Mechanism *wire,
                     const CK_OBJECT_HANDLE *keys, CK_MECHANISM **out)
{
	bool has_parameter = wire->parameter_case != CRATON__MECHANISM__PARAMETER__NOT_SET;
	bool takes_bytes = has_parameter && !context->mechanism.form &&
	                   capabilities_take_bytes(&context->node->capabilities, wire->type);
	return mechanism_from_wire(context->mechanism, wire, takes_bytes, keys, out);
}

/* BITS_MIN and bits_max give the range of sizes, in bits, that applications ask for in practice.
 * For DSA, FIPS 186-4, 4.2 names 1024 to 3072. */
#define BITS_MIN 512

static uint64_t bits_max(CK_MECHANISM_TYPE type)
{
	switch (type) {
	case CKM_DSA_PARAMETER_GEN:
		return 3072;
	case CKM_DH_PKCS_PARAMETER_GEN:
	case CKM_X9_42_DH_PARAMETER_GEN:
		return 4096;
	case CKM_RSA_PKCS_KEY_PAIR_GEN:
	case CKM_RSA_X9_31_KEY_PAIR_GEN:
		return 8192;
	default:
		return 0;
	}
}

/* Returns the largest size in bits that the node's settings allow for a generation whose time grows
 * steeply with the size, or 0 for other mechanisms. X9.42 parameters are made like those of DSA,
 * and share their limit. PKCS #3 parameters need a safe prime, and have their own. */
static uint64_t find_bits_allowed(const struct node_config *config, CK_MECHANISM_TYPE type)
{
	switch (type) {
	case CKM_DSA_PARAMETER_GEN:
	case CKM_X9_42_DH_PARAMETER_GEN:
		return (uint64_t)config->dsa_bits;
	case CKM_DH_PKCS_PARAMETER_GEN:
		return (uint64_t)config->dh_bits;
	case CKM_RSA_PKCS_KEY_PAIR_GEN:
	case CKM_RSA_X9_31_KEY_PAIR_GEN:
		return (uint64_t)config->rsa_bits;
	default:
		return 0;
	}
}

static void limit_listed_size(const struct node_config *config, Craton__MechanismInfo *info)
{
	uint64_t allowed = find_bits_allowed(config, info->type);
	if (allowed && (!info->key_size_max || info->key_size_max > allowed))
		info->key_size_max = allowed;
}

/* Returns true if the size in the template's attribute `bits` is within the range that the token
 * lists for the mechanism. Also returns true if the template gives no size, or the token no range.
 */
static bool is_listed_size(const Craton__MechanismInfo *info, const struct attribute_list *wanted,
                           CK_ATTRIBUTE_TYPE bits)
{
	uint64_t size = attribute_list_ulong(wanted, bits, 0);
	return !attribute_list_get(wanted, bits) || !info || !info->key_size_max ||
	       (size >= info->key_size_min && size <= info->key_size_max);
}

/* Checks the size that the template asks for in its attribute `bits`. The size must not exceed the
 * limit in the node's settings. It must also be in the token's listed range, or else be a commonly
 * used size. Tokens often do more than they list: SoftHSM lists 1024 bits for DSA, and generates
 * 3072. */
CK_RV mechanism_check_size(struct context *context, CK_MECHANISM_TYPE type,
                           const struct attribute_list *wanted, CK_ATTRIBUTE_TYPE bits)
{
	const Craton__MechanismInfo *info = capabilities_find(&context->node->capabilities, type);
	uint64_t size = attribute_list_ulong(wanted, bits, 0);
	uint64_t allowed = find_bits_allowed(context->node->config, type);
	if (allowed &&
	    (size > allowed || attribute_list_ulong(wanted, CKA_SUB_PRIME_BITS, 0) > size) &&
	    attribute_list_get(wanted, bits))
		return CKR_ATTRIBUTE_VALUE_INVALID;

	bool may_work = is_listed_size(info, wanted, bits) ||
	                (size >= BITS_MIN && size <= bits_max(type));
	return may_work ? CKR_OK : CKR_ATTRIBUTE_VALUE_INVALID;
}

/* Returns false for an RSA public exponent that is even or longer than the modulus. Key generation
 * needs primes p for which p - 1 is coprime to the exponent. An even exponent has no such prime, so
 * a token might search for ever. */
static bool is_usable_exponent(const ProtobufCBinaryData *exponent, uint64_t modulus_bits)
{
	size_t zeros = 0;
	while (zeros < exponent->len && !exponent->data[zeros])
		zeros++;

	return exponent->len - zeros <= (modulus_bits + 7) / 8 &&
	       (!exponent->len || (exponent->data[exponent->len - 1] & 1u));
}

CK_RV mechanism_check_pair(const struct attribute_list *public_wanted,
                           const struct attribute_list *private_wanted)
{
	const Craton__Attribute *exponent = attribute_list_get(public_wanted, CKA_PUBLIC_EXPONENT);
	const Craton__Attribute *prime = attribute_list_get(public_wanted, CKA_PRIME);
	if (exponent &&
	    !is_usable_exponent(&exponent->value,
	                        attribute_list_ulong(public_wanted, CKA_MODULUS_BITS, 0)))
		return CKR_ATTRIBUTE_VALUE_INVALID;

	if (prime && attribute_list_ulong(private_wanted, CKA_VALUE_BITS, 0) > 8 * prime->value.len)
		return CKR_ATTRIBUTE_VALUE_INVALID;
	return CKR_OK;
}

CK_RV mechanism_rv_of_size(struct context *context, CK_MECHANISM_TYPE type,
                           const struct attribute_list *wanted, CK_ATTRIBUTE_TYPE bits, CK_RV rv)
{
	const Craton__MechanismInfo *info = capabilities_find(&context->node->capabilities, type);
	bool is_listed = is_listed_size(info, wanted, bits);
	if (!is_listed && (rv == CKR_GENERAL_ERROR || rv == CKR_FUNCTION_FAILED))
		return CKR_ATTRIBUTE_VALUE_INVALID;
	return rv;
}

static int compare_types(const void *first, const void *second)
{
	return array_compare_keys(&(*(Craton__MechanismInfo *const *)first)->type,
	                          &(*(Craton__MechanismInfo *const *)second)->type);
}

static bool merge_mechanism(Craton__MechanismListReply *body, const Craton__MechanismInfo *added)
{
	Craton__MechanismInfo *info = NULL;
	for (size_t i = 0; !info && i < body->n_list; i++)
		if (body->list[i]->type == added->type)
			info = body->list[i];

	if (!info) {
		info = MESSAGE_APPEND(body, list);
		if (!info)
			return false;

		info->type = added->type;
		info->key_size_min = added->key_size_min;
		info->key_size_max = added->key_size_max;
		qsort(body->list, body->n_list, sizeof(Craton__MechanismInfo *), compare_types);
	}

	info->flags |= added->flags;
	return true;
}

/* Adds the mechanisms that the members' tokens have for resident keys. */
static CK_RV add_resident_mechanisms(struct node *node, Craton__MechanismListReply *body)
{
	const struct holder_view *view = holders_borrow(node->holders);
	bool is_complete = true;

	for (size_t i = 0; i < view->count; i++) {
		const Craton__Holdings *holdings = view->members[i].holdings;
		for (size_t n = 0; is_complete && n < holdings->n_mechanisms; n++)
			is_complete = merge_mechanism(body, holdings->mechanisms[n]);
	}

	holders_return(node->holders, view);
	return is_complete ? CKR_OK : CKR_HOST_MEMORY;
}

CK_RV answer_mechanism_list(struct context *context)
{
	size_t count;
	Craton__MechanismListReply *body = REPLY_BODY(context->reply, MECHANISM_LIST,
	                                              mechanism_list);
	if (!body)
		return CKR_HOST_MEMORY;

	Craton__MechanismInfo *offered = proofs_list_offered(context->node, &count);
	offered = agreement_list_served(context->node->agreement, offered, &count);

	CK_RV rv = offered ? CKR_OK : CKR_HOST_MEMORY;
	for (size_t i = 0; rv == CKR_OK && i < count; i++) {
		Craton__MechanismInfo *info = MESSAGE_APPEND(body, list);
		limit_listed_size(context->node->config, &offered[i]);
		if (info)
			*info = offered[i];
		else
			rv = CKR_HOST_MEMORY;
	}

	free(offered);
	return rv == CKR_OK ? add_resident_mechanisms(context->node, body) : rv;
}
