/* Each setting of the stand-in does what settings.h says, and without any it is SoftHSM. */
#include "common/base/array.h"
#include "tests/check.h"
#include "tests/support/softhsm.h"
#include <dlfcn.h>
#include <openssl/evp.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
static CK_OBJECT_CLASS secret_class = CKO_SECRET_KEY, private_class = CKO_PRIVATE_KEY;
static CK_KEY_TYPE aes = CKK_AES, generic = CKK_GENERIC_SECRET, ec = CKK_EC;
static CK_ULONG full = 32, odd = 9;
static CK_BYTE wrapping_value[32] UNTERMINATED = "0123456789abcdef0123456789abcdef";
static CK_BYTE p256[] = { 6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7 },
	       p384[] = { 6, 5, 0x2b, 0x81, 4, 0, 0x22 };
#define YES(type) { type, &yes, sizeof yes }
#define NO(type) { type, &no, sizeof no }

static struct softhsm softhsm;
static CK_FUNCTION_LIST *p11;
static CK_SLOT_ID slot;
static CK_SESSION_HANDLE session;

static void check_rv(int line, const char *call, CK_RV rv, CK_RV wanted)
{
	if (rv != wanted)
		printf("\nline %d: %s is 0x%lx, not 0x%lx", line, call, rv, wanted);
	CU_ASSERT(rv == wanted);
}
#define IS(wanted, call) check_rv(__LINE__, #call, call, wanted)

/* ---- the token */

static void stop(void)
{
	p11->C_Finalize(NULL);
	softhsm_stop(&softhsm);
}

static void load(void)
{
	static const char *const labels[] = { "a" };
	softhsm_start(&softhsm, labels, 1);
	void *library = dlopen(getenv("STANDIN_TOKEN"), RTLD_NOW | RTLD_LOCAL);
	CK_C_GetFunctionList get =
		library ? (CK_C_GetFunctionList)dlsym(library, "C_GetFunctionList") : NULL;
	CU_ASSERT_FATAL(get && get(&p11) == CKR_OK);
}

static CK_RV initialize(const char *text)
{
	CK_C_INITIALIZE_ARGS arguments = { .flags = CKF_OS_LOCKING_OK,
		                           .pReserved = (void *)(uintptr_t)text };
	return p11->C_Initialize(&arguments);
}

static CK_RV open_session(CK_SESSION_HANDLE *out)
{
	return p11->C_OpenSession(slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, out);
}

static CK_RV login(CK_USER_TYPE user)
{
	static CK_BYTE so_pin[] = SOFTHSM_SO_PIN, pin[] = SOFTHSM_PIN;
	p11->C_Logout(session);
	return user == CKU_SO ? p11->C_Login(session, user, so_pin, sizeof so_pin - 1)
	                      : p11->C_Login(session, user, pin, sizeof pin - 1);
}

/* With a session in which the user is logged in. */
static void start(const char *settings)
{
	CK_SLOT_ID slots[8] = { 0 };
	CK_ULONG count = 8;
	CK_TOKEN_INFO info = { .flags = 0 };
	p11->C_Finalize(NULL);
	setenv("CRATON_STANDIN", settings, 1);
	CU_ASSERT_FATAL(initialize(NULL) == CKR_OK &&
	                p11->C_GetSlotList(CK_TRUE, slots, &count) == CKR_OK);
	for (CK_ULONG i = 0; i < count && !(info.flags & CKF_TOKEN_INITIALIZED); i++) {
		slot = slots[i];
		CU_ASSERT_FATAL(p11->C_GetTokenInfo(slot, &info) == CKR_OK);
	}
	CU_ASSERT_FATAL(open_session(&session) == CKR_OK && login(CKU_USER) == CKR_OK);
}

/* ---- keys */

static CK_RV create_wrapping_key(CK_OBJECT_HANDLE *out)
{
	CK_ATTRIBUTE template_[] = { { CKA_CLASS, &secret_class, sizeof secret_class },
		                     { CKA_KEY_TYPE, &aes, sizeof aes },
		                     NO(CKA_TOKEN),
		                     YES(CKA_SENSITIVE),
		                     YES(CKA_WRAP),
		                     YES(CKA_UNWRAP),
		                     NO(CKA_DECRYPT),
		                     NO(CKA_MODIFIABLE),
		                     { CKA_VALUE, wrapping_value, sizeof wrapping_value } };
	return p11->C_CreateObject(session, template_, COUNT(template_), out);
}

static CK_RV make_aes(CK_ATTRIBUTE more, CK_OBJECT_HANDLE *out)
{
	CK_MECHANISM mechanism = { CKM_AES_KEY_GEN, NULL, 0 };
	CK_ATTRIBUTE template_[] = {
		NO(CKA_TOKEN), YES(CKA_EXTRACTABLE), { CKA_VALUE_LEN, &full, sizeof full }, more
	};
	return p11->C_GenerateKey(session, &mechanism, template_, COUNT(template_), out);
}

static CK_RV make_secret(CK_ULONG size, CK_OBJECT_HANDLE *out)
{
	CK_MECHANISM mechanism = { CKM_GENERIC_SECRET_KEY_GEN, NULL, 0 };
	CK_ATTRIBUTE template_[] = { NO(CKA_TOKEN),
		                     YES(CKA_EXTRACTABLE),
		                     { CKA_VALUE_LEN, &size, sizeof size } };
	return p11->C_GenerateKey(session, &mechanism, template_, COUNT(template_), out);
}

static CK_RV make_pair(CK_BYTE *curve, CK_ULONG size, CK_ATTRIBUTE more, CK_OBJECT_HANDLE *out)
{
	CK_MECHANISM mechanism = { CKM_EC_KEY_PAIR_GEN, NULL, 0 };
	CK_OBJECT_HANDLE public;
	CK_ATTRIBUTE publics[] = { NO(CKA_TOKEN), { CKA_EC_PARAMS, curve, size } },
		     privates[] = { NO(CKA_TOKEN), YES(CKA_EXTRACTABLE), more };
	return p11->C_GenerateKeyPair(session, &mechanism, publics, COUNT(publics), privates,
	                              COUNT(privates), &public, out);
}

struct wrapped {
	CK_BYTE data[512];
	CK_ULONG size;
};

static CK_RV wrap(CK_MECHANISM_TYPE type, CK_OBJECT_HANDLE wrapping, CK_OBJECT_HANDLE key,
                  struct wrapped *out)
{
	CK_MECHANISM mechanism = { type, NULL, 0 };
	out->size = sizeof out->data;
	return p11->C_WrapKey(session, &mechanism, wrapping, key, out->data, &out->size);
}

static CK_RV unwrap(CK_MECHANISM_TYPE type, CK_OBJECT_HANDLE wrapping, struct wrapped *wrapped,
                    CK_OBJECT_CLASS *class, CK_KEY_TYPE *key_type, CK_ATTRIBUTE more,
                    CK_OBJECT_HANDLE *out)
{
	CK_MECHANISM mechanism = { type, NULL, 0 };
	CK_ATTRIBUTE template_[] = { { CKA_CLASS, class, sizeof *class },
		                     { CKA_KEY_TYPE, key_type, sizeof *key_type },
		                     NO(CKA_TOKEN),
		                     YES(CKA_SENSITIVE),
		                     YES(CKA_EXTRACTABLE),
		                     more };
	return p11->C_UnwrapKey(session, &mechanism, wrapping, wrapped->data, wrapped->size,
	                        template_, COUNT(template_), out);
}
#define NOTHING_MORE (CK_ATTRIBUTE) YES(CKA_PRIVATE)

static CK_RV read_bool(CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type, CK_BBOOL *out)
{
	CK_BBOOL value = CK_FALSE;
	CK_ATTRIBUTE attribute = { type, &value, sizeof value };
	CK_RV rv = p11->C_GetAttributeValue(session, object, &attribute, 1);
	*out = value;
	return rv;
}

static CK_ULONG length_of(CK_OBJECT_HANDLE object)
{
	CK_ULONG length = 0;
	CK_ATTRIBUTE attribute = { CKA_VALUE_LEN, &length, sizeof length };
	IS(CKR_OK, p11->C_GetAttributeValue(session, object, &attribute, 1));
	return length;
}

static bool has_mechanism(CK_FUNCTION_LIST *list, CK_MECHANISM_TYPE type)
{
	CK_MECHANISM_TYPE types[512];
	CK_ULONG count = COUNT(types);
	IS(CKR_OK, list->C_GetMechanismList(slot, types, &count));
	for (CK_ULONG i = 0; i < count; i++)
		if (types[i] == type)
			return true;
	return false;
}

/* What OpenSSL takes out of the wrapped bytes. */
static size_t open_wrapped(const EVP_CIPHER *cipher, const struct wrapped *wrapped,
                           CK_BYTE out[512])
{
	int size = 0;
	EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
	EVP_CIPHER_CTX_set_flags(context, EVP_CIPHER_CTX_FLAG_WRAP_ALLOW);
	bool is_open = EVP_DecryptInit_ex(context, cipher, NULL, wrapping_value, NULL) == 1 &&
	               EVP_DecryptUpdate(context, out, &size, wrapped->data, (int)wrapped->size) ==
	                       1;
	EVP_CIPHER_CTX_free(context);
	return is_open ? (size_t)size : 0;
}

/* ---- the stories */

static void without_settings_it_is_softhsm(void)
{
	CK_FUNCTION_LIST *real = NULL;
	CK_MECHANISM_TYPE here[512], there[512];
	CK_ULONG here_count = COUNT(here), there_count = COUNT(there);
	CK_OBJECT_HANDLE wrapping, key, copy;
	struct wrapped wrapped;
	CK_ATTRIBUTE decrypts = YES(CKA_DECRYPT);
	start("");
	CK_C_GetFunctionList get = (CK_C_GetFunctionList)dlsym(
		dlopen(softhsm_module(), RTLD_NOW | RTLD_LOCAL), "C_GetFunctionList");
	CU_ASSERT_FATAL(get && get(&real) == CKR_OK);
	IS(CKR_OK, p11->C_GetMechanismList(slot, here, &here_count));
	IS(CKR_OK, real->C_GetMechanismList(slot, there, &there_count));
	CU_ASSERT(here_count == there_count && memcmp(here, there, here_count * sizeof *here) == 0);
	IS(CKR_OK, create_wrapping_key(&wrapping));
	IS(CKR_OK, make_aes((CK_ATTRIBUTE)YES(CKA_WRAP_WITH_TRUSTED), &key));
	IS(CKR_KEY_NOT_WRAPPABLE, wrap(CKM_AES_KEY_WRAP_PAD, wrapping, key, &wrapped));
	IS(CKR_ATTRIBUTE_READ_ONLY, p11->C_CopyObject(session, wrapping, &decrypts, 1, &copy));
	IS(CKR_MECHANISM_INVALID, wrap(0x210B, wrapping, key, &wrapped));
}

static void rfc5649_goes_by_another_number(void)
{
	static const CK_MECHANISM_TYPE numbers[] = { 0x210B, 0x80000171, 0x210C };
	static const char *const settings[] = { "rfc5649=0x210B", "rfc5649=0x80000171",
		                                "rfc5649=0x210B+0x210C" };
	for (size_t i = 0; i < COUNT(numbers); i++) {
		CK_OBJECT_HANDLE wrapping, key, back;
		struct wrapped wrapped;
		CK_BYTE plain[512];
		start(settings[i]);
		CU_ASSERT(has_mechanism(p11, numbers[i]) &&
		          !has_mechanism(p11, CKM_AES_KEY_WRAP_PAD));
		IS(CKR_OK, create_wrapping_key(&wrapping));
		IS(CKR_OK, make_aes(NOTHING_MORE, &key));
		IS(CKR_MECHANISM_INVALID, wrap(CKM_AES_KEY_WRAP_PAD, wrapping, key, &wrapped));
		IS(CKR_OK, wrap(numbers[i], wrapping, key, &wrapped));
		CU_ASSERT(wrapped.size == 40 &&
		          open_wrapped(EVP_aes_256_wrap_pad(), &wrapped, plain) == 32);
		IS(CKR_OK, unwrap(numbers[i], wrapping, &wrapped, &secret_class, &aes, NOTHING_MORE,
		                  &back));
	}
}

static void pkcs7_padding_is_of_that_kind(void)
{
	static const char *const settings[] = { "rfc5649=0x210B,pkcs7=0x210A",
		                                "rfc5649=0x210B,pkcs7=0x210A,pkcs7-block=16" };
	static const size_t blocks[] = { 8, 16 };
	for (size_t i = 0; i < COUNT(blocks); i++) {
		CK_OBJECT_HANDLE wrapping, key, back;
		struct wrapped wrapped;
		CK_BYTE plain[512] = { 0 };
		start(settings[i]);
		IS(CKR_OK, create_wrapping_key(&wrapping));
		IS(CKR_OK, make_aes(NOTHING_MORE, &key));
		IS(CKR_OK, wrap(CKM_AES_KEY_WRAP_PAD, wrapping, key, &wrapped));
		CU_ASSERT(wrapped.size == 32 + blocks[i] + 8 &&
		          open_wrapped(EVP_aes_256_wrap(), &wrapped, plain) == 32 + blocks[i]);
		CU_ASSERT(plain[32] == blocks[i] && plain[31 + blocks[i]] == blocks[i]);
		IS(CKR_OK, unwrap(CKM_AES_KEY_WRAP_PAD, wrapping, &wrapped, &secret_class, &aes,
		                  NOTHING_MORE, &back));
		CU_ASSERT(length_of(back) == 32);
		CU_ASSERT(unwrap(0x210B, wrapping, &wrapped, &secret_class, &aes, NOTHING_MORE,
		                 &back) != CKR_OK);
	}
}

static void a_wrapped_secret_keeps_its_length(void)
{
	CK_OBJECT_HANDLE wrapping, key, back;
	struct wrapped wrapped;
	CK_BYTE plain[512];
	start("exact-length");
	IS(CKR_OK, create_wrapping_key(&wrapping));
	IS(CKR_OK, make_secret(odd, &key));
	IS(CKR_OK, wrap(CKM_AES_KEY_WRAP_PAD, wrapping, key, &wrapped));
	CU_ASSERT(open_wrapped(EVP_aes_256_wrap_pad(), &wrapped, plain) == odd);
	IS(CKR_OK, unwrap(CKM_AES_KEY_WRAP_PAD, wrapping, &wrapped, &secret_class, &generic,
	                  NOTHING_MORE, &back));
	CU_ASSERT(length_of(back) == odd);
}

static void a_wrapping_key_is_known_to_the_next_process(void)
{
	CK_MECHANISM mechanism = { CKM_AES_KEY_GEN, NULL, 0 };
	CK_ATTRIBUTE template_[] = { YES(CKA_TOKEN),
		                     YES(CKA_WRAP),
		                     { CKA_LABEL, (void *)(uintptr_t)"kept", 4 },
		                     { CKA_VALUE_LEN, &full, sizeof full } };
	CK_OBJECT_HANDLE wrapping = 0, key;
	CK_ULONG count = 0;
	struct wrapped wrapped;
	start("rfc5649=0x210B,pkcs7=0x210A");
	fflush(stdout);
	pid_t pid = fork();
	if (pid == 0) {
		start("rfc5649=0x210B,pkcs7=0x210A");
		_exit(p11->C_GenerateKey(session, &mechanism, template_, COUNT(template_),
		                         &wrapping) != CKR_OK);
	}
	int status = -1;
	CU_ASSERT_FATAL(pid > 0 && waitpid(pid, &status, 0) == pid && status == 0);
	IS(CKR_OK, p11->C_FindObjectsInit(session, &template_[2], 1));
	IS(CKR_OK, p11->C_FindObjects(session, &wrapping, 1, &count));
	IS(CKR_OK, p11->C_FindObjectsFinal(session));
	CU_ASSERT(count == 1);
	IS(CKR_OK, make_aes(NOTHING_MORE, &key));
	IS(CKR_OK, wrap(CKM_AES_KEY_WRAP_PAD, wrapping, key, &wrapped));
	CU_ASSERT(wrapped.size == 48);
}

static void keys_of_some_curves_do_not_wrap_or_unwrap(void)
{
	CK_OBJECT_HANDLE wrapping, key, back;
	struct wrapped wrapped;
	CK_ATTRIBUTE more = { 0xD5A0DB00, p256, sizeof p256 };
	start("deaf-curve=p256");
	IS(CKR_OK, create_wrapping_key(&wrapping));
	IS(CKR_OK, make_pair(p256, sizeof p256, NOTHING_MORE, &key));
	IS(CKR_OK, wrap(CKM_AES_KEY_WRAP_PAD, wrapping, key, &wrapped));
	IS(CKR_WRAPPED_KEY_INVALID, unwrap(CKM_AES_KEY_WRAP_PAD, wrapping, &wrapped, &private_class,
	                                   &ec, NOTHING_MORE, &back));
	IS(CKR_OK, make_pair(p384, sizeof p384, NOTHING_MORE, &key));
	IS(CKR_OK, wrap(CKM_AES_KEY_WRAP_PAD, wrapping, key, &wrapped));
	IS(CKR_OK, unwrap(CKM_AES_KEY_WRAP_PAD, wrapping, &wrapped, &private_class, &ec,
	                  NOTHING_MORE, &back));
	start("ec-unwrap-wants=0xD5A0DB00");
	IS(CKR_OK, create_wrapping_key(&wrapping));
	IS(CKR_TEMPLATE_INCOMPLETE, unwrap(CKM_AES_KEY_WRAP_PAD, wrapping, &wrapped, &private_class,
	                                   &ec, NOTHING_MORE, &back));
	IS(CKR_OK,
	   unwrap(CKM_AES_KEY_WRAP_PAD, wrapping, &wrapped, &private_class, &ec, more, &back));
	start("no-wrap=ec");
	IS(CKR_OK, create_wrapping_key(&wrapping));
	IS(CKR_OK, make_pair(p384, sizeof p384, NOTHING_MORE, &key));
	IS(CKR_KEY_NOT_WRAPPABLE, wrap(CKM_AES_KEY_WRAP_PAD, wrapping, key, &wrapped));
}

static void unwrapping_is_particular(void)
{
	CK_OBJECT_HANDLE wrapping, key, back;
	struct wrapped wrapped;
	CK_MECHANISM_INFO info;
	CK_ATTRIBUTE length = { CKA_VALUE_LEN, &full, sizeof full };
	start("unwrap-refuses=value-len+extractable,no-oaep-wrap");
	IS(CKR_OK, create_wrapping_key(&wrapping));
	IS(CKR_OK, make_aes(NOTHING_MORE, &key));
	IS(CKR_OK, wrap(CKM_AES_KEY_WRAP_PAD, wrapping, key, &wrapped));
	IS(CKR_ATTRIBUTE_READ_ONLY,
	   unwrap(CKM_AES_KEY_WRAP_PAD, wrapping, &wrapped, &secret_class, &aes, length, &back));
	IS(CKR_OK, p11->C_GetMechanismInfo(slot, CKM_RSA_PKCS_OAEP, &info));
	CU_ASSERT(!(info.flags & (CKF_WRAP | CKF_UNWRAP)) && info.flags & CKF_ENCRYPT);
	IS(CKR_MECHANISM_INVALID, wrap(CKM_RSA_PKCS_OAEP, wrapping, key, &wrapped));
}

static void unwrapped_keys_are_readable_until_they_are_made_sensitive(void)
{
	CK_OBJECT_HANDLE wrapping, key, back;
	struct wrapped wrapped;
	CK_BBOOL is_sensitive = CK_TRUE;
	CK_BYTE value[64];
	CK_ATTRIBUTE read = { CKA_VALUE, value, sizeof value }, sensitive = YES(CKA_SENSITIVE);
	start("readable-keys");
	IS(CKR_OK, create_wrapping_key(&wrapping));
	IS(CKR_OK, make_secret(32, &key));
	IS(CKR_OK, wrap(CKM_AES_KEY_WRAP_PAD, wrapping, key, &wrapped));
	IS(CKR_OK, unwrap(CKM_AES_KEY_WRAP_PAD, wrapping, &wrapped, &secret_class, &generic,
	                  NOTHING_MORE, &back));
	IS(CKR_OK, read_bool(back, CKA_SENSITIVE, &is_sensitive));
	IS(CKR_OK, p11->C_GetAttributeValue(session, back, &read, 1));
	CU_ASSERT(!is_sensitive && read.ulValueLen == 32);
	IS(CKR_OK, p11->C_SetAttributeValue(session, back, &sensitive, 1));
	IS(CKR_OK, read_bool(back, CKA_SENSITIVE, &is_sensitive));
	IS(CKR_ATTRIBUTE_SENSITIVE, p11->C_GetAttributeValue(session, back, &read, 1));
	CU_ASSERT(is_sensitive);
	read.ulValueLen = sizeof value;
	IS(CKR_OK, make_pair(p256, sizeof p256, NOTHING_MORE, &key));
	IS(CKR_OK, wrap(CKM_AES_KEY_WRAP_PAD, wrapping, key, &wrapped));
	IS(CKR_OK, unwrap(CKM_AES_KEY_WRAP_PAD, wrapping, &wrapped, &private_class, &ec,
	                  NOTHING_MORE, &back));
	IS(CKR_OK, p11->C_GetAttributeValue(session, back, &read, 1));
	CU_ASSERT(read.ulValueLen > 0 && read.ulValueLen <= 32);
}

static void copying_and_changing_are_missing_or_lax(void)
{
	CK_OBJECT_HANDLE wrapping, copy;
	CK_BBOOL decrypts = CK_FALSE;
	CK_ATTRIBUTE change = YES(CKA_DECRYPT),
		     fixed[] = { YES(CKA_EXTRACTABLE), NO(CKA_COPYABLE) };
	start("no-copy,no-set");
	IS(CKR_OK, create_wrapping_key(&wrapping));
	IS(CKR_FUNCTION_NOT_SUPPORTED, p11->C_CopyObject(session, wrapping, &change, 1, &copy));
	IS(CKR_FUNCTION_NOT_SUPPORTED, p11->C_SetAttributeValue(session, wrapping, &change, 1));
	start("lax-copy");
	IS(CKR_OK, create_wrapping_key(&wrapping));
	IS(CKR_OK, p11->C_CopyObject(session, wrapping, &change, 1, &copy));
	IS(CKR_OK, read_bool(copy, CKA_DECRYPT, &decrypts));
	CU_ASSERT(decrypts);
	IS(CKR_OK, p11->C_CopyObject(session, wrapping, fixed, COUNT(fixed), &copy));
	IS(CKR_ACTION_PROHIBITED, p11->C_CopyObject(session, copy, &change, 1, &wrapping));
	IS(CKR_OK, make_aes(fixed[1], &wrapping));
	IS(CKR_ACTION_PROHIBITED, p11->C_CopyObject(session, wrapping, &change, 1, &copy));
}

static void attributes_are_refused_ignored_or_not_told(void)
{
	CK_OBJECT_HANDLE wrapping, key;
	struct wrapped wrapped;
	CK_BBOOL value = CK_FALSE;
	CK_ATTRIBUTE trusted = YES(CKA_TRUSTED), only_trusted = YES(CKA_WRAP_WITH_TRUSTED),
		     template_ = { CKA_WRAP_TEMPLATE, &trusted, sizeof trusted };
	start("refuses=trusted+wrap-template,hides=trusted");
	IS(CKR_ATTRIBUTE_TYPE_INVALID, make_aes(trusted, &key));
	IS(CKR_ATTRIBUTE_TYPE_INVALID, make_aes(template_, &key));
	IS(CKR_OK, make_aes(only_trusted, &key));
	IS(CKR_ATTRIBUTE_TYPE_INVALID, read_bool(key, CKA_TRUSTED, &value));
	start("refuses=wrap-template,refuses-with=0x13");
	IS(CKR_ATTRIBUTE_VALUE_INVALID, make_aes(template_, &key));
	start("ignores=trusted+wrap-with-trusted+wrap-template");
	IS(CKR_OK, create_wrapping_key(&wrapping));
	IS(CKR_OK, make_aes(template_, &key));
	IS(CKR_OK, make_aes(trusted, &key));
	IS(CKR_OK, make_aes(only_trusted, &key));
	IS(CKR_OK, wrap(CKM_AES_KEY_WRAP_PAD, wrapping, key, &wrapped));
	IS(CKR_OK, read_bool(key, CKA_WRAP_WITH_TRUSTED, &value));
	CU_ASSERT(value);
	start("hides=wrap-with-trusted");
	IS(CKR_OK, create_wrapping_key(&wrapping));
	IS(CKR_OK, make_aes(only_trusted, &key));
	IS(CKR_KEY_NOT_WRAPPABLE, wrap(CKM_AES_KEY_WRAP_PAD, wrapping, key, &wrapped));
	IS(CKR_ATTRIBUTE_TYPE_INVALID, read_bool(key, CKA_WRAP_WITH_TRUSTED, &value));
}

static void foreign_uses_and_clear_secrets_are_refused(void)
{
	CK_OBJECT_HANDLE key;
	start("strict-uses,no-clear-secrets");
	IS(CKR_ATTRIBUTE_TYPE_INVALID,
	   make_pair(p256, sizeof p256, (CK_ATTRIBUTE)NO(CKA_DECRYPT), &key));
	IS(CKR_OK, make_pair(p256, sizeof p256, (CK_ATTRIBUTE)YES(CKA_DERIVE), &key));
	IS(CKR_OK, make_aes((CK_ATTRIBUTE)YES(CKA_ENCRYPT), &key));
	IS(CKR_FUNCTION_NOT_SUPPORTED, create_wrapping_key(&key));
}

static void flags_have_one_value_only(void)
{
	CK_OBJECT_HANDLE key = 0;
	CK_BBOOL value = CK_FALSE;
	CK_MECHANISM mechanism = { CKM_EC_KEY_PAIR_GEN, NULL, 0 };
	CK_ATTRIBUTE open[] = { { CKA_EC_PARAMS, p256, sizeof p256 }, NO(CKA_PRIVATE) },
		     closed[] = { open[0], YES(CKA_PRIVATE) };
	start("only-true=sensitive");
	IS(CKR_ATTRIBUTE_VALUE_INVALID, make_aes((CK_ATTRIBUTE)NO(CKA_SENSITIVE), &key));
	IS(CKR_OK, make_aes(NOTHING_MORE, &key));
	IS(CKR_OK, read_bool(key, CKA_SENSITIVE, &value));
	CHECK_EQUAL(value, CK_TRUE);
	start("only-true=private");
	IS(CKR_ATTRIBUTE_VALUE_INVALID,
	   p11->C_GenerateKeyPair(session, &mechanism, open, 2, &closed[1], 1, &key, &key));
	IS(CKR_OK,
	   p11->C_GenerateKeyPair(session, &mechanism, closed, 2, &closed[1], 1, &key, &key));
	start("public-only-false=private,secret-only-true=private");
	IS(CKR_TEMPLATE_INCONSISTENT,
	   p11->C_GenerateKeyPair(session, &mechanism, closed, 2, &closed[1], 1, &key, &key));
	IS(CKR_ATTRIBUTE_VALUE_INVALID,
	   p11->C_GenerateKeyPair(session, &mechanism, open, 2, &open[1], 1, &key, &key));
	IS(CKR_OK, p11->C_GenerateKeyPair(session, &mechanism, open, 2, &closed[1], 1, &key, &key));
}

static void unwrapping_needs_the_length(void)
{
	CK_OBJECT_HANDLE wrapping = 0, key = 0;
	struct wrapped wrapped;
	CK_ATTRIBUTE right = { CKA_VALUE_LEN, &full, sizeof full },
		     wrong = { CKA_VALUE_LEN, &odd, sizeof odd };
	start("unwrap-wants-length");
	IS(CKR_OK, create_wrapping_key(&wrapping));
	IS(CKR_OK, make_aes(NOTHING_MORE, &key));
	IS(CKR_OK, wrap(CKM_AES_KEY_WRAP_PAD, wrapping, key, &wrapped));
	IS(CKR_TEMPLATE_INCOMPLETE, unwrap(CKM_AES_KEY_WRAP_PAD, wrapping, &wrapped, &secret_class,
	                                   &aes, NOTHING_MORE, &key));
	IS(CKR_TEMPLATE_INCONSISTENT,
	   unwrap(CKM_AES_KEY_WRAP_PAD, wrapping, &wrapped, &secret_class, &aes, wrong, &key));
	IS(CKR_OK,
	   unwrap(CKM_AES_KEY_WRAP_PAD, wrapping, &wrapped, &secret_class, &aes, right, &key));
}

static void user_logs_in_without_the_pin_flag(void)
{
	CK_TOKEN_INFO info;
	start("no-pin-flag");
	IS(CKR_OK, p11->C_GetTokenInfo(slot, &info));
	CHECK_EQUAL(info.flags & CKF_USER_PIN_INITIALIZED, 0);
}

static void sizes_are_limited_and_ids_unique(void)
{
	CK_OBJECT_HANDLE key = 0;
	CK_MECHANISM mechanism = { CKM_RSA_PKCS_KEY_PAIR_GEN, NULL, 0 };
	CK_ATTRIBUTE id = { CKA_ID, p256, sizeof p256 },
		     bits = { CKA_MODULUS_BITS, &(CK_ULONG){ 1024 }, sizeof(CK_ULONG) };
	start("unique-ids,secret-max=800,rsa-bits=2048+4096");
	IS(CKR_OK, make_aes(id, &key));
	IS(CKR_ATTRIBUTE_VALUE_INVALID, make_aes(id, &key));
	IS(CKR_OK, make_secret(800, &key));
	IS(CKR_ATTRIBUTE_VALUE_INVALID, make_secret(801, &key));
	IS(CKR_ATTRIBUTE_VALUE_INVALID,
	   p11->C_GenerateKeyPair(session, &mechanism, &bits, 1, NULL, 0, &key, &key));
}

static void refusals_have_the_given_codes(void)
{
	CK_OBJECT_HANDLE key = 0;
	CK_SESSION_HANDLE other = 0;
	start("no-clear-secrets=0xd1,sensitive-with=0x12,no-read-only,has-only=0x1080");
	IS(CKR_TEMPLATE_INCONSISTENT, create_wrapping_key(&key));
	IS(CKR_OK, make_aes((CK_ATTRIBUTE)YES(CKA_SENSITIVE), &key));
	IS(CKR_ATTRIBUTE_TYPE_INVALID,
	   p11->C_GetAttributeValue(session, key, &(CK_ATTRIBUTE){ CKA_VALUE, NULL, 0 }, 1));
	IS(CKR_FUNCTION_FAILED, p11->C_OpenSession(slot, CKF_SERIAL_SESSION, NULL, NULL, &other));
	IS(CKR_MECHANISM_INVALID, make_secret(32, &key));
}

static void gcm_has_its_own_iv_and_one_short_part(void)
{
	static CK_BYTE data[16385], out[sizeof data + 16];
	CK_BYTE iv[12] = { 0 };
	CK_GCM_PARAMS parameter = { .pIv = iv, .ulIvLen = sizeof iv, .ulTagBits = 128 };
	CK_MECHANISM gcm = { CKM_AES_GCM, &parameter, sizeof parameter };
	CK_OBJECT_HANDLE key = 0;
	CK_ULONG size = sizeof out;
	start("own-iv,single-part=0x1087,short-data=0x1087");
	IS(CKR_OK, make_aes(NOTHING_MORE, &key));
	IS(CKR_OK, p11->C_EncryptInit(session, &gcm, key));
	IS(CKR_MECHANISM_INVALID, p11->C_EncryptUpdate(session, data, 16, out, &size));
	/* the IV is no longer zero */
	IS(CKR_MECHANISM_PARAM_INVALID, p11->C_EncryptInit(session, &gcm, key));
	memset(iv, 0, sizeof iv);
	IS(CKR_OK, p11->C_EncryptInit(session, &gcm, key));
	IS(CKR_DATA_LEN_RANGE, p11->C_Encrypt(session, data, sizeof data, out, &size));
	memset(iv, 0, sizeof iv);
	IS(CKR_OK, p11->C_EncryptInit(session, &gcm, key));
	IS(CKR_OK, p11->C_Encrypt(session, data, sizeof data - 1, out, &size));
}

static void data_objects_are_refused(void)
{
	CK_OBJECT_HANDLE object;
	CK_OBJECT_CLASS data_class = CKO_DATA;
	CK_ATTRIBUTE data[] = { { CKA_CLASS, &data_class, sizeof data_class }, YES(CKA_PRIVATE) };
	start("");
	IS(CKR_OK, p11->C_CreateObject(session, data, COUNT(data), &object));
	start("no-data");
	IS(CKR_ATTRIBUTE_VALUE_INVALID, p11->C_CreateObject(session, data, COUNT(data), &object));
}

static void a_security_officer_is_missing_or_makes_no_keys(void)
{
	CK_OBJECT_HANDLE key;
	start("no-so-login");
	IS(CKR_USER_TYPE_INVALID, login(CKU_SO));
	IS(CKR_OK, login(CKU_USER));
	start("no-so-keys");
	IS(CKR_OK, login(CKU_SO));
	IS(CKR_USER_NOT_LOGGED_IN, make_aes((CK_ATTRIBUTE)NO(CKA_PRIVATE), &key));
	IS(CKR_OK, login(CKU_USER));
	IS(CKR_OK, make_aes(NOTHING_MORE, &key));
}

static void sessions_are_few(void)
{
	CK_SESSION_HANDLE more, one_more;
	CK_TOKEN_INFO info;
	start("sessions=2");
	IS(CKR_OK, open_session(&more));
	IS(CKR_SESSION_COUNT, open_session(&one_more));
	IS(CKR_OK, p11->C_CloseSession(more));
	IS(CKR_OK, open_session(&more));
	IS(CKR_OK, p11->C_GetTokenInfo(slot, &info));
	CU_ASSERT(info.ulMaxSessionCount == 2);
	IS(CKR_OK, p11->C_CloseAllSessions(slot));
	IS(CKR_OK, open_session(&more));
	IS(CKR_OK, open_session(&more));
}

static void session_objects_are_seen_by_their_session_only(void)
{
	CK_MECHANISM ecb = { CKM_AES_ECB, NULL, 0 }, pad = { CKM_AES_KEY_WRAP_PAD, NULL, 0 };
	CK_SESSION_HANDLE other;
	CK_OBJECT_HANDLE key, found;
	CK_ULONG count = 9;
	CK_BBOOL value;
	CK_ATTRIBUTE attribute = { CKA_SENSITIVE, &value, sizeof value },
		     class = { CKA_CLASS, &secret_class, sizeof secret_class };
	struct wrapped wrapped = { .size = sizeof wrapped.data };
	start("own-objects");
	IS(CKR_OK, make_aes(NOTHING_MORE, &key));
	IS(CKR_OK, open_session(&other));
	IS(CKR_OBJECT_HANDLE_INVALID, p11->C_GetAttributeValue(other, key, &attribute, 1));
	IS(CKR_OBJECT_HANDLE_INVALID, p11->C_DestroyObject(other, key));
	IS(CKR_KEY_HANDLE_INVALID, p11->C_EncryptInit(other, &ecb, key));
	IS(CKR_WRAPPING_KEY_HANDLE_INVALID,
	   p11->C_WrapKey(other, &pad, key, key, wrapped.data, &wrapped.size));
	IS(CKR_OK, p11->C_FindObjectsInit(other, (CK_ATTRIBUTE[]){ class, NO(CKA_TOKEN) }, 2));
	IS(CKR_OK, p11->C_FindObjects(other, &found, 1, &count));
	IS(CKR_OK, p11->C_FindObjectsFinal(other));
	CU_ASSERT(count == 0);
	IS(CKR_OK, p11->C_GetAttributeValue(session, key, &attribute, 1));
}

static void a_key_pair_takes_its_time(void)
{
	struct timespec begin, end;
	CK_OBJECT_HANDLE key;
	start("slow-pairs=30");
	clock_gettime(CLOCK_MONOTONIC, &begin);
	IS(CKR_OK, make_pair(p256, sizeof p256, NOTHING_MORE, &key));
	clock_gettime(CLOCK_MONOTONIC, &end);
	CU_ASSERT((end.tv_sec - begin.tv_sec) * 1000 + (end.tv_nsec - begin.tv_nsec) / 1000000 >=
	          30);
}

static void the_module_wants_its_arguments(void)
{
	char text[] = "configdir='x'", other[] = "y";
	start("");
	IS(CKR_OK, p11->C_Finalize(NULL));
	setenv("CRATON_STANDIN", "init-arguments", 1);
	IS(CKR_ARGUMENTS_BAD, initialize(NULL));
	IS(CKR_ARGUMENTS_BAD, p11->C_Initialize(NULL));
	setenv("CRATON_STANDIN_ARGUMENTS", text, 1);
	IS(CKR_ARGUMENTS_BAD, initialize(other));
	IS(CKR_OK, initialize(text));
	unsetenv("CRATON_STANDIN_ARGUMENTS");
}

static void a_mechanism_ends_the_process_or_is_missing(void)
{
	CK_MECHANISM mechanism = { 0x103, NULL, 0 };
	int status = 0;
	start("crashes=0x103,lacks=0x250+0x251");
	CU_ASSERT(has_mechanism(p11, 0x103) && !has_mechanism(p11, CKM_SHA256_HMAC));
	mechanism.mechanism = CKM_SHA256_HMAC;
	IS(CKR_MECHANISM_INVALID, p11->C_SignInit(session, &mechanism, 1));
	fflush(stdout);
	pid_t pid = fork();
	if (pid == 0) {
		signal(SIGSEGV, SIG_DFL); /* no sanitizer's */
		mechanism.mechanism = 0x103;
		_exit(p11->C_SignInit(session, &mechanism, 1) == CKR_OK);
	}
	CU_ASSERT_FATAL(pid > 0);
	AWAIT("the child to end", waitpid(pid, &status, WNOHANG) == pid);
	CU_ASSERT(WIFSIGNALED(status) && WTERMSIG(status) == SIGSEGV);
}

static void profiles_are_known_and_mistakes_are_told(void)
{
	static const char *const good[] = { "luna",
		                            "luna-export",
		                            "cloudhsm",
		                            "nshield",
		                            "kryoptic",
		                            "nss,init-arguments=no",
		                            "opencryptoki",
		                            "wolfpkcs11",
		                            "securosys",
		                            "strictest",
		                            "opencryptoki,sessions=1" };
	static const char *const bad[] = { "lunar", "sessions=many", "refuses=", "no-copy=maybe" };
	for (size_t i = 0; i < COUNT(good); i++)
		start(good[i]);
	IS(CKR_OK, p11->C_Finalize(NULL));
	for (size_t i = 0; i < COUNT(bad); i++) {
		setenv("CRATON_STANDIN", bad[i], 1);
		IS(CKR_GENERAL_ERROR, initialize(NULL));
	}
}

TESTS_WITH("stand-in", load, stop, SAY(without_settings_it_is_softhsm),
           SAY(rfc5649_goes_by_another_number), SAY(pkcs7_padding_is_of_that_kind),
           SAY(a_wrapped_secret_keeps_its_length), SAY(a_wrapping_key_is_known_to_the_next_process),
           SAY(keys_of_some_curves_do_not_wrap_or_unwrap), SAY(unwrapping_is_particular),
           SAY(unwrapped_keys_are_readable_until_they_are_made_sensitive),
           SAY(copying_and_changing_are_missing_or_lax),
           SAY(attributes_are_refused_ignored_or_not_told),
           SAY(foreign_uses_and_clear_secrets_are_refused), SAY(data_objects_are_refused),
           SAY(a_security_officer_is_missing_or_makes_no_keys), SAY(sessions_are_few),
           SAY(session_objects_are_seen_by_their_session_only), SAY(a_key_pair_takes_its_time),
           SAY(the_module_wants_its_arguments), SAY(a_mechanism_ends_the_process_or_is_missing),
           SAY(flags_have_one_value_only), SAY(unwrapping_needs_the_length),
           SAY(user_logs_in_without_the_pin_flag), SAY(sizes_are_limited_and_ids_unique),
           SAY(refusals_have_the_given_codes), SAY(gcm_has_its_own_iv_and_one_short_part),
           SAY(profiles_are_known_and_mistakes_are_told))
