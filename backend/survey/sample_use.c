/* Runs one deterministic operation with a test key (a sample). Every token that has unwrapped the
 * key correctly gives the same result, so the members can compare their results. */
#include "backend/domain/domain_private.h"
#include "backend/key/use/operate_private.h"
#include "backend/key/physical.h"
#include "backend/survey/sample.h"
#include "backend/token/adapt.h"
#include "backend/token/answer.h"
#include "backend/token/module.h"
#include "common/cryptoki/key/parameter_set.h"
#include <string.h>

#define DATA_SIZE 32

static const uint8_t fixed_data[DATA_SIZE] = { 0x5a };

static CK_RV run_on_data(const struct sample_use *use, Craton__CryptKind kind,
                         CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key, struct buf *result)
{
	const struct bytes in = { fixed_data, sizeof fixed_data }, none = { NULL, 0 };
	return operate_on(token_functions(domain_token(use->domain)), use->session, kind, mechanism,
	                  key, &in, &none, result);
}

/* ---- ML-DSA and SLH-DSA */

static CK_RV digest_signature(const struct sample_use *use, CK_MECHANISM_TYPE type,
                              uint8_t digest[SHA256_SIZE])
{
	CK_BYTE text[] = "sample";
	CK_SIGN_ADDITIONAL_CONTEXT context = { CKH_DETERMINISTIC_REQUIRED, text, sizeof text - 1 };
	struct buf signature;
	buf_init(&signature, (size_t)2 * PARAMETER_SET_SIGNATURE_SIZE_MAX);
	CK_RV rv = run_on_data(use, CRATON__CRYPT_KIND__SIGN,
	                       &(CK_MECHANISM){ type, &context, sizeof context }, use->key,
	                       &signature);
	if (rv == CKR_OK)
		sha256(&(struct bytes){ signature.data, signature.size }, 1, digest);

	buf_finish(&signature);
	return rv;
}

/* Signs twice with a parameter that demands a deterministic signature, and appends the signature's
 * digest to `result`. Returns CKR_MECHANISM_INVALID if the token refuses the parameter, or if the
 * two signatures differ. That is no danger to applications: another test finds such tokens, and
 * calls with this parameter are never sent to them. */
static CK_RV sign_deterministically(const struct sample_use *use, CK_MECHANISM_TYPE type,
                                    struct buf *result)
{
	uint8_t first[SHA256_SIZE], second[SHA256_SIZE];
	CK_RV rv = digest_signature(use, type, first);
	if (rv == CKR_OK)
		rv = digest_signature(use, type, second);
	if (rv != CKR_OK)
		return answer_classify(rv) == ANSWER_CALL ? CKR_MECHANISM_INVALID : rv;
	if (memcmp(first, second, sizeof first) != 0)
		return CKR_MECHANISM_INVALID;

	buf_add(result, first, sizeof first);
	return result->failed ? CKR_HOST_MEMORY : CKR_OK;
}

/* ---- ML-KEM */

static CK_RV decapsulate_to_aes(const struct sample_use *use, const struct parameter_set *set,
                                CK_OBJECT_HANDLE *out)
{
	const struct module *module = token_module(domain_token(use->domain));
	CK_BYTE ciphertext[PARAMETER_SET_CIPHERTEXT_SIZE_MAX] = { 0x5a };
	CK_OBJECT_CLASS class = CKO_SECRET_KEY;
	CK_KEY_TYPE type = CKK_AES;
	CK_ULONG size = ML_KEM_SECRET_SIZE;
	CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
	CK_ATTRIBUTE list[] = {
		{ CKA_CLASS, &class, sizeof class },   { CKA_KEY_TYPE, &type, sizeof type },
		{ CKA_VALUE_LEN, &size, sizeof size }, { CKA_TOKEN, &no, sizeof no },
		{ CKA_PRIVATE, &yes, sizeof yes },     { CKA_SENSITIVE, &yes, sizeof yes },
		{ CKA_ENCRYPT, &yes, sizeof yes },
	};
	struct adapted template_;
	if (!module->p11_3_2)
		return CKR_MECHANISM_INVALID;

	adapt_template(&template_, &module->traits, CKO_SECRET_KEY, list,
	               sizeof list / sizeof *list);
	return module->p11_3_2->C_DecapsulateKey(
		use->session, &(CK_MECHANISM){ CKM_ML_KEM, NULL, 0 }, use->key, template_.list,
		template_.count, ciphertext, set->ciphertext_size, out);
}

/* Decapsulates a fixed ciphertext. ML-KEM turns any ciphertext into a secret that depends on the
 * private key (FIPS 203, 6.3). Some tokens do not reveal that secret, so the result is fixed data
 * that is encrypted with it. */
static CK_RV decapsulate_fixed(const struct sample_use *use, const struct parameter_set *set,
                               struct buf *result)
{
	CK_OBJECT_HANDLE secret = 0;
	CK_RV rv = decapsulate_to_aes(use, set, &secret);
	if (rv == CKR_OK) {
		rv = run_on_data(use, CRATON__CRYPT_KIND__ENCRYPT,
		                 &(CK_MECHANISM){ CKM_AES_ECB, NULL, 0 }, secret, result);
		token_functions(domain_token(use->domain))->C_DestroyObject(use->session, secret);
	}
	return rv != CKR_OK && answer_classify(rv) == ANSWER_CALL ? CKR_MECHANISM_INVALID : rv;
}

/* ---- any key */

CK_RV sample_use_key(const struct sample_use *use, struct buf *result)
{
	const struct survey_step step = sample_use_step(sample_kind(use->object));
	struct attribute_list list = object_list(use->object);
	const struct parameter_set *set = parameter_set_of(&list);
	if (!step.mechanism || !capabilities_find(use->capabilities, step.mechanism) ||
	    capabilities_exclude(use->capabilities, &step))
		return CKR_MECHANISM_INVALID;

	if (set)
		return set->ciphertext_size ? decapsulate_fixed(use, set, result)
		                            : sign_deterministically(use, step.mechanism, result);

	Craton__CryptKind kind = step.uses & CKF_SIGN ? CRATON__CRYPT_KIND__SIGN
	                                              : CRATON__CRYPT_KIND__ENCRYPT;
	return run_on_data(use, kind, &(CK_MECHANISM){ step.mechanism, NULL, 0 }, use->key, result);
}
