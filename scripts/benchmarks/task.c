#include "scripts/benchmarks/task.h"
#include "scripts/benchmarks/keys.h"
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TAG_SIZE 16
#define KEY_SIZE 32
#define ML_DSA_MESSAGES 32
#define SIGNATURE_SIZE_MAX 3309 /* ML-DSA-65 */

static CK_OBJECT_HANDLE make_secret(struct task_context *context, CK_MECHANISM_TYPE type,
                                    CK_ATTRIBUTE_TYPE usage, CK_BBOOL persistent, const char *label)
{
	CK_MECHANISM mechanism = { type, NULL, 0 };
	CK_BBOOL yes = CK_TRUE;
	CK_ULONG size = KEY_SIZE;
	CK_OBJECT_HANDLE key;
	CK_ATTRIBUTE template_[] = { { CKA_VALUE_LEN, &size, sizeof size },
		                     { usage, &yes, 1 },
		                     { CKA_TOKEN, &persistent, 1 },
		                     { CKA_SENSITIVE, &yes, 1 },
		                     { CKA_LABEL, (void *)(uintptr_t)label, strlen(label) } };
	module_must(context->module->p11->C_GenerateKey(context->session, &mechanism, template_, 5,
	                                                &key),
	            "C_GenerateKey");
	return key;
}

static void destroy_key(struct task_context *context)
{
	module_must(context->module->p11->C_DestroyObject(context->session, context->key),
	            "C_DestroyObject");
}

static void find_persistent(struct task_context *context, CK_OBJECT_CLASS class, const char *label)
{
	context->key = context->options->persistent
	                       ? module_find(context->module, context->session, class, label)
	                       : CK_INVALID_HANDLE;
}

static void prepare_ecdsa(struct task_context *context)
{
	find_persistent(context, CKO_PRIVATE_KEY, "bench-sign");
	if (context->key == CK_INVALID_HANDLE)
		context->key = module_make_ec(context->module, context->session,
		                              context->options->persistent, "bench-sign")
		                       .private_key;
}

static void prepare_rsa(struct task_context *context)
{
	context->key = module_find(context->module, context->session, CKO_PRIVATE_KEY, "bench-rsa");
	if (context->key == CK_INVALID_HANDLE)
		context->key = keys_make_pair(context->module, "bench-rsa");
}

static void prepare_hmac(struct task_context *context)
{
	find_persistent(context, CKO_SECRET_KEY, "bench-hmac");
	if (context->key == CK_INVALID_HANDLE)
		context->key = make_secret(context, CKM_GENERIC_SECRET_KEY_GEN, CKA_SIGN,
		                           context->options->persistent, "bench-hmac");
}

static void prepare_aes(struct task_context *context)
{
	find_persistent(context, CKO_SECRET_KEY, "bench-aes");
	if (context->key == CK_INVALID_HANDLE)
		context->key = make_secret(context, CKM_AES_KEY_GEN, CKA_ENCRYPT,
		                           context->options->persistent, "bench-aes");
}

static void prepare_seal(struct task_context *context)
{
	context->wrapping_key = make_secret(context, CKM_AES_KEY_GEN, CKA_WRAP, CK_FALSE,
	                                    "bench-wrap");
	prepare_hmac(context);
}

/* A data key as an application stores it: wrapped under a master key. */
static void prepare_unwrap(struct task_context *context)
{
	CK_FUNCTION_LIST *p11 = context->module->p11;
	CK_MECHANISM generate = { CKM_AES_KEY_GEN, NULL, 0 }, wrap = { CKM_AES_KEY_WRAP, NULL, 0 };
	CK_BBOOL yes = CK_TRUE, persistent = context->options->persistent;
	CK_ULONG size = KEY_SIZE;
	char label[] = "bench-master";
	CK_ATTRIBUTE master[] = { { CKA_VALUE_LEN, &size, sizeof size },
		                  { CKA_WRAP, &yes, 1 },
		                  { CKA_UNWRAP, &yes, 1 },
		                  { CKA_TOKEN, &persistent, 1 },
		                  { CKA_SENSITIVE, &yes, 1 },
		                  { CKA_LABEL, label, strlen(label) } };
	CK_ATTRIBUTE data_key[] = { { CKA_VALUE_LEN, &size, sizeof size },
		                    { CKA_EXTRACTABLE, &yes, 1 } };
	find_persistent(context, CKO_SECRET_KEY, label);
	context->wrapping_key = context->key;
	if (context->wrapping_key == CK_INVALID_HANDLE)
		module_must(p11->C_GenerateKey(context->session, &generate, master, 6,
		                               &context->wrapping_key),
		            "C_GenerateKey");
	module_must(p11->C_GenerateKey(context->session, &generate, data_key, 2, &context->key),
	            "C_GenerateKey");
	context->wrapped_size = sizeof context->wrapped;
	module_must(p11->C_WrapKey(context->session, &wrap, context->wrapping_key, context->key,
	                           context->wrapped, &context->wrapped_size),
	            "C_WrapKey");
	destroy_key(context);
}

static void prepare_wrap(struct task_context *context)
{
	CK_BBOOL yes = CK_TRUE;
	CK_ULONG size = KEY_SIZE;
	CK_ATTRIBUTE data_key[] = { { CKA_VALUE_LEN, &size, sizeof size },
		                    { CKA_EXTRACTABLE, &yes, 1 } };
	prepare_unwrap(context);
	module_must(context->module->p11->C_GenerateKey(context->session,
	                                                &(CK_MECHANISM){ CKM_AES_KEY_GEN, NULL, 0 },
	                                                data_key, 2, &context->key),
	            "C_GenerateKey");
}

static void prepare_decryption(struct task_context *context)
{
	find_persistent(context, CKO_SECRET_KEY, "bench-decrypt");
	if (context->key == CK_INVALID_HANDLE)
		context->key = make_secret(context, CKM_AES_KEY_GEN, CKA_DECRYPT,
		                           context->options->persistent, "bench-decrypt");
}

/* A signature takes a number of attempts that depends on the key and the message. A fixed key,
 * deterministic signatures and a short cycle of messages give every module the same work. */
static void prepare_ml_dsa(struct task_context *context)
{
	CK_OBJECT_CLASS class = CKO_PRIVATE_KEY;
	CK_KEY_TYPE type = CKK_ML_DSA;
	CK_ULONG set = CKP_ML_DSA_65;
	CK_BBOOL yes = CK_TRUE, persistent = context->options->persistent;
	CK_BYTE seed[32] = { 0 };
	CK_ATTRIBUTE template_[] = { { CKA_CLASS, &class, sizeof class },
		                     { CKA_KEY_TYPE, &type, sizeof type },
		                     { CKA_PARAMETER_SET, &set, sizeof set },
		                     { CKA_SEED, seed, sizeof seed },
		                     { CKA_TOKEN, &persistent, 1 },
		                     { CKA_SIGN, &yes, 1 },
		                     { CKA_SENSITIVE, &yes, 1 } };
	module_must(
		context->module->p11->C_CreateObject(context->session, template_, 7, &context->key),
		"C_CreateObject");
}

/* The private key becomes the context's key. Returns the public key. */
static CK_OBJECT_HANDLE make_ml_kem_pair(struct task_context *context)
{
	CK_MECHANISM mechanism = { CKM_ML_KEM_KEY_PAIR_GEN, NULL, 0 };
	CK_ULONG set = CKP_ML_KEM_768;
	CK_BBOOL yes = CK_TRUE, persistent = context->options->persistent;
	CK_ATTRIBUTE public_template[] = { { CKA_PARAMETER_SET, &set, sizeof set },
		                           { CKA_ENCAPSULATE, &yes, 1 } };
	CK_ATTRIBUTE private_template[] = { { CKA_TOKEN, &persistent, 1 },
		                            { CKA_DECAPSULATE, &yes, 1 },
		                            { CKA_SENSITIVE, &yes, 1 } };
	CK_OBJECT_HANDLE public_key;
	module_must(context->module->p11->C_GenerateKeyPair(context->session, &mechanism,
	                                                    public_template, 2, private_template, 3,
	                                                    &public_key, &context->key),
	            "C_GenerateKeyPair");
	return public_key;
}

#define SHARED_KEY_TEMPLATE \
	{ { CKA_CLASS, &(CK_OBJECT_CLASS){ CKO_SECRET_KEY }, sizeof(CK_ULONG) }, \
	  { CKA_KEY_TYPE, &(CK_KEY_TYPE){ CKK_AES }, sizeof(CK_ULONG) }, \
	  { CKA_VALUE_LEN, &(CK_ULONG){ KEY_SIZE }, sizeof(CK_ULONG) }, \
	  { CKA_SENSITIVE, &(CK_BBOOL){ CK_TRUE }, 1 } }

static void prepare_ml_kem(struct task_context *context)
{
	CK_MECHANISM mechanism = { CKM_ML_KEM, NULL, 0 };
	CK_ATTRIBUTE template_[] = SHARED_KEY_TEMPLATE;
	CK_OBJECT_HANDLE public_key = make_ml_kem_pair(context), shared_key;
	const CK_FUNCTION_LIST_3_2 *p11 = context->module->p11_3_2;
	context->wrapped_size = sizeof context->wrapped;
	module_must(p11 ? p11->C_EncapsulateKey(context->session, &mechanism, public_key, template_,
	                                        4, context->wrapped, &context->wrapped_size,
	                                        &shared_key)
	                : CKR_FUNCTION_NOT_SUPPORTED,
	            "C_EncapsulateKey");
}

static void prepare_nothing(struct task_context *context)
{
	(void)context;
}

static void run_random(struct task_context *context)
{
	module_must(context->module->p11->C_GenerateRandom(context->session, context->output,
	                                                   context->options->size),
	            "C_GenerateRandom");
}

static void run_sign(struct task_context *context, CK_MECHANISM *mechanism)
{
	CK_FUNCTION_LIST *p11 = context->module->p11;
	CK_BYTE signature[SIGNATURE_SIZE_MAX];
	CK_ULONG size = sizeof signature;
	module_must(p11->C_SignInit(context->session, mechanism, context->key), "C_SignInit");
	module_must(p11->C_Sign(context->session, context->data, context->options->size, signature,
	                        &size),
	            "C_Sign");
}

static void run_ecdsa(struct task_context *context)
{
	run_sign(context, &(CK_MECHANISM){ CKM_ECDSA, NULL, 0 });
}

static void run_rsa(struct task_context *context)
{
	run_sign(context, &(CK_MECHANISM){ CKM_SHA256_RSA_PKCS, NULL, 0 });
}

static void run_ml_dsa(struct task_context *context)
{
	CK_SIGN_ADDITIONAL_CONTEXT parameters = { .hedgeVariant = CKH_DETERMINISTIC_REQUIRED };
	context->data[0] = (CK_BYTE)(++context->seed % ML_DSA_MESSAGES);
	run_sign(context, &(CK_MECHANISM){ CKM_ML_DSA, &parameters, sizeof parameters });
}

static void run_ml_kem(struct task_context *context)
{
	CK_FUNCTION_LIST_3_2 *p11 = context->module->p11_3_2;
	CK_MECHANISM mechanism = { CKM_ML_KEM, NULL, 0 };
	CK_ATTRIBUTE template_[] = SHARED_KEY_TEMPLATE;
	CK_OBJECT_HANDLE shared_key;
	module_must(p11->C_DecapsulateKey(context->session, &mechanism, context->key, template_, 4,
	                                  context->wrapped, context->wrapped_size, &shared_key),
	            "C_DecapsulateKey");
	module_must(p11->C_DestroyObject(context->session, shared_key), "C_DestroyObject");
}

static void run_hmac(struct task_context *context)
{
	run_sign(context, &(CK_MECHANISM){ CKM_SHA256_HMAC, NULL, 0 });
}

static void run_hmac_parts(struct task_context *context)
{
	CK_FUNCTION_LIST *p11 = context->module->p11;
	CK_MECHANISM mechanism = { CKM_SHA256_HMAC, NULL, 0 };
	CK_BYTE mac[32];
	CK_ULONG size = sizeof mac;
	module_must(p11->C_SignInit(context->session, &mechanism, context->key), "C_SignInit");
	for (int i = 0; i < 3; i++)
		module_must(
			p11->C_SignUpdate(context->session, context->data, context->options->size),
			"C_SignUpdate");
	module_must(p11->C_SignFinal(context->session, mac, &size), "C_SignFinal");
}

static void encrypt(struct task_context *context, CK_MECHANISM *mechanism)
{
	CK_FUNCTION_LIST *p11 = context->module->p11;
	CK_ULONG size = context->options->size + TAG_SIZE;
	module_must(p11->C_EncryptInit(context->session, mechanism, context->key), "C_EncryptInit");
	module_must(p11->C_Encrypt(context->session, context->data, context->options->size,
	                           context->output, &size),
	            "C_Encrypt");
}

static void run_gcm(struct task_context *context)
{
	CK_BYTE iv[12] = { 0 };
	unsigned number = ++context->seed;
	memcpy(iv, &number, sizeof number);
	CK_GCM_PARAMS parameters = { .pIv = iv,
		                     .ulIvLen = sizeof iv,
		                     .ulIvBits = sizeof iv * 8,
		                     .ulTagBits = TAG_SIZE * 8 };
	encrypt(context, &(CK_MECHANISM){ CKM_AES_GCM, &parameters, sizeof parameters });
}

static void run_cbc(struct task_context *context)
{
	CK_BYTE iv[16] = { 0 };
	encrypt(context, &(CK_MECHANISM){ CKM_AES_CBC, iv, sizeof iv });
}

/* Without padding, any blocks are a ciphertext. */
static void run_decryption(struct task_context *context)
{
	CK_FUNCTION_LIST *p11 = context->module->p11;
	CK_BYTE iv[16] = { 0 };
	CK_ULONG size = context->options->size;
	module_must(p11->C_DecryptInit(context->session,
	                               &(CK_MECHANISM){ CKM_AES_CBC, iv, sizeof iv }, context->key),
	            "C_DecryptInit");
	module_must(p11->C_Decrypt(context->session, context->data, size, context->output, &size),
	            "C_Decrypt");
}

static void run_wrap(struct task_context *context)
{
	CK_ULONG size = sizeof context->wrapped;
	module_must(context->module->p11->C_WrapKey(
			    context->session, &(CK_MECHANISM){ CKM_AES_KEY_WRAP, NULL, 0 },
			    context->wrapping_key, context->key, context->wrapped, &size),
	            "C_WrapKey");
}

static void run_session_key(struct task_context *context)
{
	context->key = make_secret(context, CKM_AES_KEY_GEN, CKA_ENCRYPT, CK_FALSE,
	                           "bench-session");
	run_gcm(context);
	destroy_key(context);
}

static void run_unwrapped_key(struct task_context *context)
{
	CK_MECHANISM mechanism = { CKM_AES_KEY_WRAP, NULL, 0 };
	CK_OBJECT_CLASS class = CKO_SECRET_KEY;
	CK_KEY_TYPE type = CKK_AES;
	CK_BBOOL yes = CK_TRUE;
	CK_ATTRIBUTE template_[] = { { CKA_CLASS, &class, sizeof class },
		                     { CKA_KEY_TYPE, &type, sizeof type },
		                     { CKA_ENCRYPT, &yes, 1 },
		                     { CKA_SENSITIVE, &yes, 1 } };
	module_must(context->module->p11->C_UnwrapKey(
			    context->session, &mechanism, context->wrapping_key, context->wrapped,
			    context->wrapped_size, template_, 4, &context->key),
	            "C_UnwrapKey");
	run_gcm(context);
	destroy_key(context);
}

static void run_unused_key(struct task_context *context)
{
	context->key = make_secret(context, CKM_AES_KEY_GEN, CKA_ENCRYPT,
	                           context->options->persistent, "bench-unused");
	destroy_key(context);
}

static void run_create(struct task_context *context)
{
	module_make_ec(context->module, context->session, context->options->persistent,
	               "bench-create");
}

static void run_create_aes(struct task_context *context)
{
	make_secret(context, CKM_AES_KEY_GEN, CKA_ENCRYPT, context->options->persistent,
	            "bench-create");
}

/* All that a node has its token do for a persistent EC pair: made, wrapped, authenticated, and out
 * of the token again. */
static void run_seal(struct task_context *context)
{
	CK_FUNCTION_LIST *p11 = context->module->p11;
	CK_MECHANISM wrap = { CKM_AES_KEY_WRAP_PAD, NULL, 0 };
	CK_BYTE wrapped[512];
	CK_ULONG size = sizeof wrapped;
	struct module_pair pair = module_make_ec(context->module, context->session, CK_FALSE,
	                                         "bench-seal");
	module_must(p11->C_WrapKey(context->session, &wrap, context->wrapping_key, pair.private_key,
	                           wrapped, &size),
	            "C_WrapKey");
	run_hmac(context);
	module_must(p11->C_DestroyObject(context->session, pair.private_key), "C_DestroyObject");
	module_must(p11->C_DestroyObject(context->session, pair.public_key), "C_DestroyObject");
}

static void data_label(char label[32], long number)
{
	snprintf(label, 32, "bench-data-%06ld", number);
}

static void run_find(struct task_context *context)
{
	char label[32];
	data_label(label, rand_r(&context->seed) % context->options->objects);
	if (module_find(context->module, context->session, CKO_DATA, label) == CK_INVALID_HANDLE)
		module_must(CKR_OBJECT_HANDLE_INVALID, label);
}

static const struct task tasks[] = {
	{ "random", 32, prepare_nothing, run_random },
	{ "hmac", 64, prepare_hmac, run_hmac },
	{ "gcm", 1024, prepare_aes, run_gcm },
	{ "rsa", 32, prepare_rsa, run_rsa },
	{ "ecdsa", 32, prepare_ecdsa, run_ecdsa },
	{ "ml-dsa", 32, prepare_ml_dsa, run_ml_dsa },
	{ "ml-kem", 0, prepare_ml_kem, run_ml_kem },
	{ "session-key", 1024, prepare_nothing, run_session_key },
	{ "unwrapped-key", 1024, prepare_unwrap, run_unwrapped_key },
	{ "unused-key", 0, prepare_nothing, run_unused_key },
	{ "create", 0, prepare_nothing, run_create },
	{ "create-aes", 0, prepare_nothing, run_create_aes },
	{ "seal", 64, prepare_seal, run_seal },
	{ "cbc", 1024, prepare_aes, run_cbc },
	{ "decrypt", 1024, prepare_decryption, run_decryption },
	{ "wrap", 0, prepare_wrap, run_wrap },
	{ "sign", 32, prepare_ecdsa, run_ecdsa },
	{ "parts", 64, prepare_hmac, run_hmac_parts },
	{ "find", 0, prepare_nothing, run_find },
};

const struct task *task_find(const char *name)
{
	for (size_t i = 0; i < sizeof tasks / sizeof *tasks; i++)
		if (strcmp(name, tasks[i].name) == 0)
			return &tasks[i];
	return NULL;
}

void task_prepare(const struct task *task, struct task_context *context)
{
	context->session = module_session(context->module);
	context->data = calloc(1, context->options->size + 1);
	context->output = calloc(1, context->options->size + TAG_SIZE);
	if (!context->data || !context->output)
		module_must(CKR_HOST_MEMORY, "buffers");
	task->prepare(context);
}

void task_release(struct task_context *context)
{
	free(context->data);
	free(context->output);
}

void task_fill(struct module *module, long objects)
{
	CK_OBJECT_CLASS class = CKO_DATA;
	CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
	for (long i = 0; i < objects; i++) {
		char label[32];
		data_label(label, i);
		CK_OBJECT_HANDLE object;
		CK_ATTRIBUTE template_[] = { { CKA_CLASS, &class, sizeof class },
			                     { CKA_TOKEN, &yes, 1 },
			                     { CKA_PRIVATE, &no, 1 },
			                     { CKA_LABEL, label, strlen(label) },
			                     { CKA_VALUE, label, strlen(label) } };
		module_must(module->p11->C_CreateObject(module->session, template_, 5, &object),
		            "C_CreateObject");
	}
}

CK_ULONG task_list(struct module *module)
{
	CK_OBJECT_CLASS class = CKO_DATA;
	CK_ATTRIBUTE wanted = { CKA_CLASS, &class, sizeof class };
	CK_OBJECT_HANDLE found[1000];
	CK_ULONG count, all = 0;
	module_must(module->p11->C_FindObjectsInit(module->session, &wanted, 1),
	            "C_FindObjectsInit");
	do {
		module_must(module->p11->C_FindObjects(module->session, found, 1000, &count),
		            "C_FindObjects");
		all += count;
	} while (count);
	module_must(module->p11->C_FindObjectsFinal(module->session), "C_FindObjectsFinal");
	return all;
}
