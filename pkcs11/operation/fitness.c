#include "common/cryptoki/arithmetic/mgf.h"
#include "pkcs11/operation/operations.h"
#include "pkcs11/session/request.h"
#include "common/base/array.h"
#include "common/base/crypto/digest.h"
#include <string.h>

#define PKCS1_PADDING 11 /* bytes: RFC 8017, 9.2 */

void fitness_init(struct fitness *fitness)
{
	*fitness = (struct fitness){ .next = 0 };
	pthread_mutex_init(&fitness->lock, NULL);
}

void fitness_finish(struct fitness *fitness)
{
	pthread_mutex_destroy(&fitness->lock);
}

/* ---- checks by size, without a request */

/* RFC 8017, 9.1.1: "If emLen < hLen + sLen + 2, output 'encoding error'"; 7.1.1: the modulus must
 * hold the message, two hashes and two bytes. */
static CK_RV check_rsa(const struct operation *operation, size_t modulus)
{
	const Craton__Mechanism *mechanism = operation->mechanism;
	bool is_pss = mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_PSS;
	bool is_oaep = mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_OAEP;

	const struct hash_facts *hash = NULL;
	if (is_pss)
		hash = hash_facts((CK_MECHANISM_TYPE)mechanism->pss->hash);
	else if (is_oaep)
		hash = hash_facts((CK_MECHANISM_TYPE)mechanism->oaep->hash);
	else if (operation->facts && operation->facts->info)
		hash = hash_facts(operation->facts->hash);
	if (!hash)
		return CKR_OK;

	size_t least;
	if (is_pss)
		least = hash->size + 2;
	else if (is_oaep)
		least = 2 * hash->size + 2;
	else
		least = hash->info_size + hash->size + PKCS1_PADDING;

	if (modulus < least)
		return CKR_KEY_SIZE_RANGE;
	if (is_pss && mechanism->pss->salt_size > modulus - least)
		return CKR_MECHANISM_PARAM_INVALID;
	return CKR_OK;
}

/* "CK_MAC_GENERAL_PARAMS … the length of the MAC": at most the full length. */
static CK_RV check_sizes(const struct operation *operation)
{
	const struct mechanism_facts *facts = operation->facts;
	const Craton__Mechanism *mechanism = operation->mechanism;
	size_t modulus = operation->key->brief->modulus_size;
	bool is_general = facts && facts->result == RESULT_GENERAL &&
	                  mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_NUMBER;

	if (is_general && mechanism->number > facts->result_size)
		return CKR_MECHANISM_PARAM_INVALID;
	return modulus ? check_rsa(operation, modulus) : CKR_OK;
}

/* ---- checks by a member's token */

/* Returns the size of an RSA key in bits, that of a secret key in bytes, or 0 if it is unknown. If
 * a token uses another unit in its list, one check by a member corrects the result. */
static uint64_t key_size(const struct object *key)
{
	if (key->brief->modulus_size)
		return 8 * (uint64_t)key->brief->modulus_size;
	return key->brief->secret_size;
}

static bool is_size_in_doubt(const struct operation *operation, const struct offered *offered)
{
	uint64_t size = key_size(operation->key);
	return size && offered->info.ulMaxKeySize &&
	       (size < offered->info.ulMinKeySize || size > offered->info.ulMaxKeySize);
}

/* Parameters that every token obeys need no check: OAEP with SHA-1 and no label, PSS with MGF1 of
 * the signed hash, GCM with a whole tag and an IV of 12 bytes, and signatures without a context or
 * prehashing. */
static bool is_parameter_in_doubt(const Craton__Mechanism *mechanism)
{
	switch (mechanism->parameter_case) {
	case CRATON__MECHANISM__PARAMETER_OAEP:
		return mechanism->oaep->hash != CKM_SHA_1 ||
		       mechanism->oaep->mgf != CKG_MGF1_SHA1 || mechanism->oaep->label.len;
	case CRATON__MECHANISM__PARAMETER_PSS:
		return mechanism->pss->mgf != mgf_of_hash(mechanism->pss->hash);
	case CRATON__MECHANISM__PARAMETER_EDDSA:
		return mechanism->eddsa->prehashed || mechanism->eddsa->context.len;
	case CRATON__MECHANISM__PARAMETER_SIGN_CONTEXT:
		return mechanism->sign_context->context.len;
	case CRATON__MECHANISM__PARAMETER_GCM:
		return mechanism->gcm->tag_bits < 128 ||
		       (mechanism->gcm->iv.len && mechanism->gcm->iv.len != 12);
	default:
		return false;
	}
}

/* A hash of everything that the token's decision depends on. The values of IV and additional data
 * are left out, because they differ each time. Never 0. */
static uint64_t hash_combination(const struct operation *operation,
                                 const Craton__Mechanism *mechanism)
{
	uint64_t fields[8] = { operation->kind, mechanism->type, key_size(operation->key),
		               (uint64_t)mechanism->parameter_case };
	uint8_t digest[SHA256_SIZE];
	uint64_t hash;

	if (mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_OAEP)
		memcpy(&fields[4],
		       (uint64_t[]){ mechanism->oaep->hash, mechanism->oaep->mgf,
		                     mechanism->oaep->label.len != 0 },
		       3 * sizeof fields[0]);
	else if (mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_PSS)
		memcpy(&fields[4],
		       (uint64_t[]){ mechanism->pss->hash, mechanism->pss->mgf,
		                     mechanism->pss->salt_size },
		       3 * sizeof fields[0]);
	else if (mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_GCM)
		memcpy(&fields[4], (uint64_t[]){ mechanism->gcm->tag_bits, mechanism->gcm->iv.len },
		       2 * sizeof fields[0]);
	else if (mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_EDDSA)
		/* The signature's size tells the curve. */
		memcpy(&fields[4],
		       (uint64_t[]){ mechanism->eddsa->prehashed != 0,
		                     mechanism->eddsa->context.len != 0,
		                     operation->fixed_size.size },
		       3 * sizeof fields[0]);

	/* A resident key may be in a second token, which accepts other parameters. */
	fields[7] = operation->key->hint != NULL;

	sha256(&(struct bytes){ fields, sizeof fields }, 1, digest);
	memcpy(&hash, digest, sizeof hash);
	return hash ? hash : 1;
}

static bool is_known(struct fitness *fitness, uint64_t hash)
{
	bool is_found = false;
	pthread_mutex_lock(&fitness->lock);
	for (size_t i = 0; i < FITNESS_KNOWN_MAX && !is_found; i++)
		is_found = fitness->known[i] == hash;
	pthread_mutex_unlock(&fitness->lock);
	return is_found;
}

static void add_known(struct fitness *fitness, uint64_t hash)
{
	pthread_mutex_lock(&fitness->lock);
	fitness->known[fitness->next] = hash;
	fitness->next = (fitness->next + 1) % FITNESS_KNOWN_MAX;
	pthread_mutex_unlock(&fitness->lock);
}

/* Whether the token has refused the key or the parameter. Other errors say nothing about them: a
 * machine has failed, or the node is too old to know the request. */
static bool is_refusal(CK_RV rv)
{
	switch (rv) {
	case CKR_KEY_SIZE_RANGE:
	case CKR_MECHANISM_PARAM_INVALID:
	case CKR_MECHANISM_INVALID:
	case CKR_KEY_TYPE_INCONSISTENT:
	case CKR_KEY_FUNCTION_NOT_PERMITTED:
	case CKR_KEY_HANDLE_INVALID:
		return true;
	default:
		return false;
	}
}

/* If the library hashes the data, the member signs with the raw mechanism, so check that mechanism.
 * For a key with CKA_ALLOWED_MECHANISMS, the node may need the data to permit the raw mechanism.
 * So for such a key only a refusal of the parameter counts. */
CK_RV fitness_check(struct session *session, struct operation *operation)
{
	struct offered offered;
	Craton__Mechanism mechanism = *operation->mechanism;
	CK_RV rv = check_sizes(operation);
	bool is_restricted = operation->key->brief->allowed != NULL;
	if (rv != CKR_OK || (is_restricted && !is_parameter_in_doubt(&mechanism)))
		return rv;

	if (operation->hashes_here)
		mechanism.type = operation->facts->raw;
	rv = offer_find(session->library, (CK_MECHANISM_TYPE)mechanism.type, 0, &offered);
	if (rv != CKR_OK)
		return CKR_OK;
	if (!is_size_in_doubt(operation, &offered) && !is_parameter_in_doubt(&mechanism))
		return CKR_OK;

	uint64_t hash = hash_combination(operation, &mechanism);
	if (is_known(&session->library->shared_operations->fitness, hash))
		return CKR_OK;

	struct crypt_request trial = { .mechanism = &mechanism, .stage = CRATON__CRYPT_STAGE__TRY };
	rv = operation_request(session, operation, &trial, NULL);
	if (rv == CKR_OK)
		add_known(&session->library->shared_operations->fitness, hash);
	if (is_restricted && rv != CKR_MECHANISM_PARAM_INVALID)
		return CKR_OK;
	return is_refusal(rv) ? rv : CKR_OK;
}
