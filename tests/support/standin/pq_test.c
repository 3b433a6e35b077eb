/* The stand-in's post-quantum keys and their settings. Where OpenSSL has the algorithms, it also
 * judges the PKCS#8 forms. */
#include "common/base/array.h"
#include "tests/check.h"
#include "tests/support/standin/pq_scheme.h"
#include "tests/support/softhsm.h"
#include <dlfcn.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

#define ATTRIBUTE(type, value) ((CK_ATTRIBUTE){ type, &(value), sizeof(value) })
#define EXPECT(wanted, call) expect_code(__LINE__, call, wanted)

static CK_BBOOL yes = CK_TRUE;
static CK_MECHANISM padded_wrap = { CKM_AES_KEY_WRAP_PAD, NULL, 0 }, kem = { CKM_ML_KEM, NULL, 0 };
static struct softhsm softhsm;
static CK_FUNCTION_LIST_3_2 *p11;
static CK_SESSION_HANDLE session;
static CK_OBJECT_HANDLE wrapping_key, public_key, private_key;
static CK_BYTE buffer[50000];
static CK_ULONG buffer_size;

static void expect_code(int line, CK_ULONG got, CK_ULONG wanted)
{
	if (got != wanted)
		printf("\nline %d: 0x%lx, not 0x%lx", line, got, wanted);
	CU_ASSERT(got == wanted);
}

static void load_token(void)
{
	static const char *const labels[] = { "a" };
	CK_INTERFACE *interface = NULL;
	softhsm_start(&softhsm, labels, 1);
	setenv("CRATON_STANDIN", "post-quantum", 1);
	const char *path = getenv("STANDIN_TOKEN");
	void *library = path ? dlopen(path, RTLD_NOW | RTLD_LOCAL) : NULL;
	CK_C_GetInterface get = library ? (CK_C_GetInterface)dlsym(library, "C_GetInterface")
	                                : NULL;
	if (!get || get(NULL, &(CK_VERSION){ 3, 2 }, &interface, 0) != CKR_OK)
		abort();
	p11 = interface->pFunctionList;
}

static void stop_token(void)
{
	p11->C_Finalize(NULL);
	softhsm_stop(&softhsm);
}

static void start_token(const char *settings)
{
	CK_BYTE pin[] = SOFTHSM_PIN;
	CK_SLOT_ID slots[2] = { 0 }; /* the second is SoftHSM's free slot */
	CK_ULONG count = COUNT(slots), size = 32;
	CK_ATTRIBUTE list[] = { ATTRIBUTE(CKA_VALUE_LEN, size), ATTRIBUTE(CKA_WRAP, yes),
		                ATTRIBUTE(CKA_UNWRAP, yes) };
	p11->C_Finalize(NULL);
	setenv("CRATON_STANDIN", settings, 1);
	EXPECT(CKR_OK, p11->C_Initialize(NULL));
	EXPECT(CKR_OK, p11->C_GetSlotList(CK_TRUE, slots, &count));
	EXPECT(CKR_OK, p11->C_OpenSession(slots[0], CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL,
	                                  &session));
	EXPECT(CKR_OK, p11->C_Login(session, CKU_USER, pin, sizeof pin - 1));
	EXPECT(CKR_OK, p11->C_GenerateKey(session, &(CK_MECHANISM){ CKM_AES_KEY_GEN, NULL, 0 },
	                                  list, COUNT(list), &wrapping_key));
}

static CK_RV generate_pair(CK_MECHANISM_TYPE type, CK_ULONG set)
{
	bool is_kem = type == CKM_ML_KEM_KEY_PAIR_GEN;
	CK_ATTRIBUTE public[] = { ATTRIBUTE(CKA_PARAMETER_SET, set),
		                  ATTRIBUTE(is_kem ? CKA_ENCAPSULATE : CKA_VERIFY, yes) };
	CK_ATTRIBUTE private[] = { ATTRIBUTE(CKA_EXTRACTABLE, yes), ATTRIBUTE(CKA_SENSITIVE, yes) };
	return p11->C_GenerateKeyPair(session, &(CK_MECHANISM){ type, NULL, 0 }, public,
	                              COUNT(public), private, COUNT(private), &public_key,
	                              &private_key);
}

static CK_RV wrap_private_key(void)
{
	buffer_size = sizeof buffer;
	return p11->C_WrapKey(session, &padded_wrap, wrapping_key, private_key, buffer,
	                      &buffer_size);
}

static CK_RV unwrap_private_key(CK_KEY_TYPE type, CK_ATTRIBUTE more)
{
	CK_OBJECT_CLASS class = CKO_PRIVATE_KEY;
	CK_ATTRIBUTE list[] = { ATTRIBUTE(CKA_CLASS, class), ATTRIBUTE(CKA_KEY_TYPE, type),
		                ATTRIBUTE(CKA_SENSITIVE, yes), more };
	return p11->C_UnwrapKey(session, &padded_wrap, wrapping_key, buffer, buffer_size, list,
	                        COUNT(list), &private_key);
}

/* Signs with the context "a", and verifies with this one. */
static CK_RV sign_and_verify(CK_MECHANISM_TYPE type, CK_BYTE verified_context)
{
	CK_BYTE data[] = "data", context = 'a';
	CK_SIGN_ADDITIONAL_CONTEXT parameter = { CKH_HEDGE_REQUIRED, &context, 1 };
	CK_MECHANISM mechanism = { type, &parameter, sizeof parameter };
	buffer_size = sizeof buffer;
	EXPECT(CKR_OK, p11->C_SignInit(session, &mechanism, private_key));
	EXPECT(CKR_OK, p11->C_SignUpdate(session, data, sizeof data));
	EXPECT(CKR_OK, p11->C_SignFinal(session, buffer, &buffer_size));
	parameter.pContext = &verified_context;
	EXPECT(CKR_OK, p11->C_VerifyInit(session, &mechanism, public_key));
	return p11->C_Verify(session, data, sizeof data, buffer, buffer_size);
}

static void unwrapped_keys_sign_with_context(void)
{
	static const char *const forms[] = { "pq-nss", "post-quantum,wraps-form=expanded",
		                             "post-quantum,exact-length" };
	static const CK_ULONG wrapped_sizes[] = { 64, 4072, 4976 };
	for (size_t i = 0; i < COUNT(forms); i++) {
		start_token(forms[i]);
		EXPECT(CKR_OK, generate_pair(CKM_ML_DSA_KEY_PAIR_GEN, CKP_ML_DSA_44 + i));
		EXPECT(CKR_OK, wrap_private_key());
		EXPECT(wrapped_sizes[i], buffer_size);
		EXPECT(CKR_OK, unwrap_private_key(CKK_ML_DSA, ATTRIBUTE(CKA_SIGN, yes)));
		EXPECT(CKR_ATTRIBUTE_SENSITIVE,
		       p11->C_GetAttributeValue(session, private_key, &ATTRIBUTE(CKA_SEED, buffer),
		                                1));
		EXPECT(CKR_OK, sign_and_verify(CKM_ML_DSA, 'a'));
		EXPECT(CKR_SIGNATURE_INVALID, sign_and_verify(CKM_ML_DSA, 'b'));
	}
	EXPECT(CKR_OK, generate_pair(CKM_SLH_DSA_KEY_PAIR_GEN, CKP_SLH_DSA_SHA2_128F));
	EXPECT(CKR_OK, wrap_private_key());
	EXPECT(CKR_WRAPPED_KEY_INVALID, unwrap_private_key(CKK_ML_DSA, ATTRIBUTE(CKA_SIGN, yes)));
	EXPECT(CKR_OK, unwrap_private_key(CKK_SLH_DSA, ATTRIBUTE(CKA_SIGN, yes)));
	EXPECT(CKR_OK, sign_and_verify(CKM_SLH_DSA, 'a'));
}

static void opencryptoki_needs_length_and_refuses_parameter_set(void)
{
	CK_BYTE secrets[2][32] = { { 0 }, { 1 } };
	CK_ULONG set = CKP_ML_KEM_768, size = 32;
	CK_OBJECT_HANDLE keys[2] = { 0 };
	CK_ATTRIBUTE list[] = { ATTRIBUTE(CKA_EXTRACTABLE, yes), ATTRIBUTE(CKA_VALUE_LEN, size) };
	start_token("pq-opencryptoki");
	EXPECT(CKR_OK, generate_pair(CKM_ML_KEM_KEY_PAIR_GEN, set));
	EXPECT(CKR_OK, wrap_private_key());
	EXPECT(CKR_ATTRIBUTE_READ_ONLY,
	       unwrap_private_key(CKK_ML_KEM, ATTRIBUTE(CKA_PARAMETER_SET, set)));
	EXPECT(CKR_OK, unwrap_private_key(CKK_ML_KEM, ATTRIBUTE(CKA_DECAPSULATE, yes)));
	EXPECT(CKR_TEMPLATE_INCOMPLETE, p11->C_EncapsulateKey(session, &kem, public_key, list, 1,
	                                                      buffer, &buffer_size, &keys[0]));
	EXPECT(CKR_OK, p11->C_EncapsulateKey(session, &kem, public_key, list, 2, buffer,
	                                     &buffer_size, &keys[0]));
	EXPECT(CKR_OK, p11->C_DecapsulateKey(session, &kem, private_key, list, 2, buffer,
	                                     buffer_size, &keys[1]));
	for (size_t i = 0; i < COUNT(keys); i++)
		EXPECT(CKR_OK, p11->C_GetAttributeValue(session, keys[i],
		                                        &ATTRIBUTE(CKA_VALUE, secrets[i]), 1));
	EXPECT(0, memcmp(secrets[0], secrets[1], size) != 0);
}

static void faulty_habits_take_effect(void)
{
	start_token("pq-kryoptic,lacks-sets=3,ignores-context");
	EXPECT(CKR_PARAMETER_SET_NOT_SUPPORTED,
	       generate_pair(CKM_ML_DSA_KEY_PAIR_GEN, CKP_ML_DSA_87));
	EXPECT(CKR_OK, generate_pair(CKM_ML_DSA_KEY_PAIR_GEN, CKP_ML_DSA_65));
	EXPECT(CKR_KEY_NOT_WRAPPABLE, wrap_private_key());
	EXPECT(CKR_OK, sign_and_verify(CKM_ML_DSA, 'b'));
	start_token("");
	EXPECT(CKR_MECHANISM_INVALID, generate_pair(CKM_ML_DSA_KEY_PAIR_GEN, CKP_ML_DSA_65));
}

static void check_forms(const struct pq_set *set)
{
	static struct pq_key key, decoded;
	EVP_KEYMGMT *algorithm = EVP_KEYMGMT_fetch(NULL, set->name, NULL);
	key = (struct pq_key){ .set = set, .has_seed = true, .seed = "seed" };
	EXPECT(true, pq_complete_key(&key));
	for (enum pq_form form = PQ_FORM_SEED; form <= PQ_FORM_BOTH; form++) {
		const uint8_t *at = buffer;
		size_t size = pq_encode_key(&key, form, buffer);
		EXPECT(true, pq_decode_key(set->type, buffer, size, &decoded) &&
		                     memcmp(key.public, decoded.public, set->public_size) == 0);
		EVP_PKEY *parsed = algorithm ? d2i_AutoPrivateKey(NULL, &at, (long)size) : NULL;
		EXPECT(true, !algorithm || (parsed && EVP_PKEY_is_a(parsed, set->name) &&
		                            (size_t)EVP_PKEY_get_size(parsed) == set->output_size));
		EVP_PKEY_free(parsed);
	}
	EVP_KEYMGMT_free(algorithm);
}

static void each_form_of_each_set_decodes(void)
{
	for (CK_KEY_TYPE type = CKK_ML_KEM; type <= CKK_SLH_DSA; type++)
		for (CK_ULONG number = 1; number <= (type == CKK_SLH_DSA ? 12 : 3); number++)
			check_forms(pq_find_set(type, number));
}

TESTS_WITH("stand-in, post-quantum", load_token, stop_token, SAY(unwrapped_keys_sign_with_context),
           SAY(opencryptoki_needs_length_and_refuses_parameter_set), SAY(faulty_habits_take_effect),
           SAY(each_form_of_each_set_decodes))
