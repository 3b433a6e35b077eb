#include "ha/request.h"
#include "common/cryptoki/key/kmip_head.h"
#include "common/base/array.h"
#include "common/cryptoki/cryptoki.h"
#include <assert.h>
#include <stddef.h>

bool request_is_mutation(enum request_kind kind)
{
	return kind == REQUEST_SHORT_MUTATION || kind == REQUEST_LONG_MUTATION;
}

static bool is_kmip_read(const Craton__Request *request)
{
	return request->body_case == BODY(GET_ATTRIBUTES) && request->get_attributes->n_types &&
	       request->get_attributes->types[0] == CKA_CRATON_KMIP;
}

bool request_is_search(const Craton__Request *request)
{
	return request->body_case == BODY(FIND) || request->body_case == BODY(SLOT_LIST) ||
	       is_kmip_read(request);
}

bool request_seeks_primes(const Craton__Request *request)
{
	const Craton__Mechanism *mechanism = request_get_mechanism(request);
	if (!mechanism)
		return false;

	switch (mechanism->type) {
	case CKM_RSA_PKCS_KEY_PAIR_GEN:
	case CKM_RSA_X9_31_KEY_PAIR_GEN:
	case CKM_DSA_PARAMETER_GEN:
	case CKM_DH_PKCS_PARAMETER_GEN:
	case CKM_X9_42_DH_PARAMETER_GEN:
		return true;
	default:
		return false;
	}
}

/* Each signature with a stateful hash-based key uses up one of the key's leaves. Two signatures
 * with the same leaf compromise the key (NIST SP 800-208, 7). */
bool crypt_is_once(Craton__CryptKind kind, uint64_t mechanism)
{
	bool is_stateful = mechanism == CKM_HSS || mechanism == CKM_XMSS || mechanism == CKM_XMSSMT;
	return is_stateful && kind != CRATON__CRYPT_KIND__VERIFY;
}

enum request_kind request_kind(const Craton__Request *request)
{
	const Craton__Crypt *crypt = request->body_case == BODY(CRYPT) ? request->crypt : NULL;
	if (crypt && crypt->mechanism && crypt_is_once(crypt->kind, crypt->mechanism->type))
		return REQUEST_ONCE;

	assert(request_type(request)->is_from_library);
	return request_type(request)->kind;
}

static const struct fault_rule rules[] = {
	[CRATON__FAULT__FAULT_NONE] = { "none", FAULT_IS_REPLY, 0, false },
	[CRATON__FAULT__FAULT_BEHIND] = { "behind", FAULT_RETRY, 50, true },
	/* The member's token may have failed in the middle of the request. */
	[CRATON__FAULT__FAULT_NOT_SERVING] = { "not-serving", FAULT_RETRY, 200, false },
	/* The member can still do cryptography, so calls do not avoid it. */
	[CRATON__FAULT__FAULT_NO_MAJORITY] = { "no-majority", FAULT_RETRY, 0, false },
	[CRATON__FAULT__FAULT_UNKNOWN_OBJECT] = { "unknown-object", FAULT_SHOW, 0, true },
	[CRATON__FAULT__FAULT_MALFORMED] = { "malformed", FAULT_IS_REPLY, 0, false },
	[CRATON__FAULT__FAULT_REFUSED] = { "refused", FAULT_IS_REPLY, 0, false },
	[CRATON__FAULT__FAULT_BUSY] = { "busy", FAULT_RETRY, 50, true },
	/* The member has judged the ticket at an index that the request names. */
	[CRATON__FAULT__FAULT_TICKET] = { "ticket", FAULT_IS_REPLY, 0, false },
	[CRATON__FAULT__FAULT_UNABLE] = { "unable", FAULT_RETRY, 0, true },
};
static const struct fault_rule unknown = { "unknown", FAULT_RETRY, 200, false };

const struct fault_rule *fault_rule(Craton__Fault fault)
{
	return (size_t)fault < COUNT(rules) ? &rules[fault] : &unknown;
}
