/* The comparisons and tests which prove that an object still holds the same key after its seal has
 * been converted to new domain keys (seal_conversion.h). */
#include "backend/domain/domain_private.h"
#include "backend/key/check_value.h"
#include "backend/key/convert/conversion_private.h"
#include "backend/key/resident/key_test.h"
#include "backend/token/adapt.h"
#include "backend/token/answer.h"
#include "common/cryptoki/key/key_state.h"
#include "common/messages/bytes.h"
#include <assert.h>
#include <openssl/evp.h>
#include <string.h>

CK_RV conversion_own_key(struct seal_conversion *conversion, CK_RV rv, const CK_OBJECT_HANDLE *key)
{
	assert(conversion->key_count < CONVERSION_KEYS_MAX);

	if (rv == CKR_OK)
		conversion->keys[conversion->key_count++] = *key;
	return rv;
}

CK_RV evidence_generate_key(struct seal_conversion *conversion, CK_KEY_TYPE type, CK_ULONG length,
                            CK_OBJECT_HANDLE *out)
{
	CK_MECHANISM mechanism = { CKM_GENERIC_SECRET_KEY_GEN, NULL, 0 };
	if (type == CKK_AES)
		mechanism.mechanism = CKM_AES_KEY_GEN;

	struct physical template_ = { .count = 0 };
	physical_secret(&template_, type, true);
	physical_number(&template_, CKA_VALUE_LEN, length);

	CK_RV rv = module_generate_key(conversion->module, conversion->session, &mechanism,
	                               template_.list, template_.count, out);
	rv = conversion_own_key(conversion, rv, out);
	return conversion_explain(conversion, rv, "this token cannot generate a test key");
}

/* ---- Comparing two keys */

CK_RV evidence_hash_wrapping(struct seal_conversion *conversion, struct domain *domain,
                             enum seal_kind kind, CK_OBJECT_HANDLE key, uint8_t out[SHA256_SIZE])
{
	struct buf wrapped;
	buf_init(&wrapped, SEALED_SIZE_MAX);

	const struct seal_way way = { kind, SEAL_KEY_WRAP };
	CK_RV rv = seal_wrap(domain, conversion->session, way, key, &wrapped);
	if (rv == CKR_OK)
		sha256(&(struct bytes){ wrapped.data, wrapped.size }, 1, out);

	buf_finish(&wrapped);
	return conversion_explain(conversion, rv, "this token cannot wrap such a key");
}

/* Returns the domain whose wrapping key is used to compare two keys, by wrapping both. That is
 * normally the old domain, so that the comparison does not depend on the new domain keys that it is
 * meant to test. The exception is a trusted new domain after an untrusted old one. The keys that
 * the new domain unwraps then have CKA_WRAP_WITH_TRUSTED, so the old domain cannot wrap them. */
static struct domain *choose_comparing_domain(const struct seal_conversion *conversion)
{
	if (conversion->new_domain && domain_is_trusted(conversion->new_domain) &&
	    !domain_is_trusted(conversion->old_domain))
		return conversion->new_domain;
	return conversion->old_domain;
}

CK_RV evidence_compare_keys(struct seal_conversion *conversion, CK_OBJECT_HANDLE first,
                            CK_OBJECT_HANDLE second)
{
	struct domain *domain = choose_comparing_domain(conversion);
	enum seal_kind kind = (enum seal_kind)conversion->object->sealed->kind;
	uint8_t hashes[2][SHA256_SIZE];

	CK_RV rv = evidence_hash_wrapping(conversion, domain, kind, first, hashes[0]);
	if (rv == CKR_OK)
		rv = evidence_hash_wrapping(conversion, domain, kind, second, hashes[1]);

	if (rv == CKR_OK && memcmp(hashes[0], hashes[1], SHA256_SIZE) != 0)
		return conversion_refuse(conversion, REASON_DIFFERS);
	return rv;
}

CK_RV evidence_compare_digests(struct seal_conversion *conversion, CK_OBJECT_HANDLE first,
                               CK_OBJECT_HANDLE second)
{
	uint8_t checks[2][CHECK_VALUE_SIZE];

	CK_RV rv = check_value_digest_key(conversion->module, conversion->session, first,
	                                  checks[0]);
	if (rv == CKR_OK)
		rv = check_value_digest_key(conversion->module, conversion->session, second,
		                            checks[1]);

	if (rv == CKR_OK && memcmp(checks[0], checks[1], CHECK_VALUE_SIZE) != 0)
		return conversion_refuse(conversion, REASON_DIFFERS);
	return answer_ignore_refusal(rv);
}

CK_RV evidence_compare_value(struct seal_conversion *conversion, struct bytes value)
{
	struct secret *again = NULL;
	CK_RV rv = unseal_data(conversion->new_domain, conversion->session,
	                       conversion->converted.sealed, &again);
	if (rv != CKR_OK)
		return conversion_explain(conversion, rv, REASON_NEW_SEAL);

	bool is_same = secret_equal(again->data, again->size, value.data, value.size);
	secret_destroy(again);
	return is_same ? CKR_OK : conversion_refuse(conversion, REASON_DIFFERS);
}

/* ---- Comparing a key with its public attributes */

CK_RV evidence_test_check_value(struct seal_conversion *conversion, CK_OBJECT_HANDLE key,
                                bool *is_confirmed)
{
	struct bytes stored = attribute_bytes(object_get(conversion->object, CKA_CHECK_VALUE));
	*is_confirmed = false;
	if (stored.size != CHECK_VALUE_SIZE)
		return CKR_OK;

	uint8_t computed[CHECK_VALUE_SIZE];
	CK_RV rv = check_value_digest_key(conversion->module, conversion->session, key, computed);
	if (rv != CKR_OK)
		return answer_ignore_refusal(rv);

	*is_confirmed = memcmp(computed, stored.data, CHECK_VALUE_SIZE) == 0;
	if (*is_confirmed)
		return CKR_OK;
	return conversion_refuse(conversion, "the proof has failed: this token unwraps it to a key "
	                                     "with another check value");
}

/* Returns a copy of `object` whose only use is signing, with any mechanism. Returns NULL if memory
 * runs out. */
static Craton__Object *copy_for_signing(const Craton__Object *object)
{
	Craton__Object *copy = object_copy(object);
	if (!copy)
		return NULL;

	object_remove(copy, CKA_ALLOWED_MECHANISMS);
	for (size_t i = 0; i < KEY_USE_FLAG_COUNT; i++)
		object_remove(copy, key_use_flags[i].type);
	if (object_set_flag(copy, CKA_SIGN, true) == CKR_OK)
		return copy;

	craton__object__free_unpacked(copy, NULL);
	return NULL;
}

/* Unseals the private key `signer` and signs a test value. Returns CKR_SIGNATURE_INVALID if the
 * signature does not fit the public key `expected`. */
static CK_RV test_signature(struct seal_conversion *conversion, const Craton__Object *signer,
                            EVP_PKEY *expected)
{
	struct found_key found = { .p11 = conversion->module->p11,
		                   .session = conversion->session,
		                   .attributes = object_list(signer) };

	CK_OBJECT_HANDLE key = 0;
	CK_RV rv = unseal_checked(conversion->old_domain, conversion->session, signer, &key);
	if (conversion_own_key(conversion, rv, &key) != CKR_OK)
		return rv;

	EVP_PKEY *proved = NULL;
	found.object.handle = key;
	rv = key_test_private(&found, expected, &proved);
	if (rv == CKR_OK && EVP_PKEY_eq(expected, proved) != 1)
		rv = CKR_SIGNATURE_INVALID;

	EVP_PKEY_free(proved);
	return rv;
}

CK_RV evidence_test_public_key(struct seal_conversion *conversion)
{
	/* Skip keys that cannot sign. OpenSSL decides that, because X25519 and X448 keys may have
	 * the type CKK_EC_EDWARDS although they cannot sign. */
	struct attribute_list attributes = object_list(conversion->object);
	EVP_PKEY *expected = owner_object_make_public_key(&attributes);
	if (!expected || !EVP_PKEY_can_sign(expected)) {
		EVP_PKEY_free(expected);
		return CKR_OK;
	}

	Craton__Object *signer = copy_for_signing(conversion->object);
	CK_RV rv = signer ? test_signature(conversion, signer, expected) : CKR_HOST_MEMORY;
	craton__object__free_unpacked(signer, NULL);
	EVP_PKEY_free(expected);

	if (rv == CKR_SIGNATURE_INVALID)
		return conversion_refuse(conversion, "the proof has failed: this token unwraps it "
		                                     "to a key that does not fit its public key");
	if (answer_classify(rv) == ANSWER_CALL)
		return CKR_OK;
	return conversion_explain(conversion, rv,
	                          "the proof has failed: this token cannot sign with it");
}
