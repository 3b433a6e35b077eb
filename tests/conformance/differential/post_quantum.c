/* The families of ML-DSA and ML-KEM. OpenSSL may lack both, so the slot generates their keys, and
 * the members are compared with each other only: by deterministic signatures and by decapsulation.
 * tests/interop/post-quantum checks such results against OpenSSL. */
#include "tests/conformance/differential/call.h"
#include <dlfcn.h>

/* ---- ML-DSA */

static CK_HEDGE_TYPE draw_context(struct call *call)
{
	CK_HEDGE_TYPE hedge = DRAW(CKH_DETERMINISTIC_REQUIRED, CKH_HEDGE_PREFERRED,
	                           CKH_HEDGE_REQUIRED);
	if (!call->key)
		call->key = key_get_pair((enum pair_name)DRAW(ML_DSA_65, ML_DSA_44, ML_DSA_87));
	draw_bytes(&call->extra, DRAW(0, 1, 16, 255));
	call_note(call, " hedge=%lu context=%zu", hedge, call->extra.size);
	call->is_randomised = hedge != CKH_DETERMINISTIC_REQUIRED;
	return hedge;
}

static void draw_message_signature(struct call *call)
{
	CK_HEDGE_TYPE hedge = draw_context(call);
	draw_bytes(&call->input, draw_message_size());
	if (hedge != CKH_HEDGE_PREFERRED || call->extra.size || draw_once_in(2))
		CALL_SET_PARAMETER(call, context,
		                   { hedge, blob_pointer(&call->extra), call->extra.size });
}

const struct family ml_dsa_family = { .rounds = 30,
	                              .has_parts = true,
	                              .draw = draw_message_signature };
const struct family hashed_ml_dsa_family = { .rounds = 6,
	                                     .has_parts = true,
	                                     .draw = draw_message_signature };

static void draw_digest_signature(struct call *call)
{
	CK_HEDGE_TYPE hedge = draw_context(call);
	const struct hash *hash = hash_draw("SHA512");
	draw_bytes(&call->input, DRAW(hash->size, hash->size, hash->size - 1, 0));
	CALL_SET_PARAMETER(call, hash_context,
	                   { hedge, blob_pointer(&call->extra), call->extra.size, hash->type });
	call_note(call, " hash=%s", hash->name);
	if (call->input.size != hash->size)
		call->verdict = VERDICT_WRONG;
}

const struct family ml_dsa_digest_family = { .rounds = 20, .draw = draw_digest_signature };

/* ---- ML-KEM */

/* A decapsulation gets any bytes as its ciphertext, and gives the secret of implicit rejection
 * (FIPS 203, 6.3). */
static void draw_kem(struct call *call)
{
	static const size_t ciphertext_sizes[] = { [CKP_ML_KEM_512] = 768,
		                                   [CKP_ML_KEM_768] = 1088,
		                                   [CKP_ML_KEM_1024] = 1568 };
	if (!call->key)
		call->key = key_get_pair((enum pair_name)DRAW(ML_KEM_768, ML_KEM_512, ML_KEM_1024));
	call->made = (struct key){ .type = DRAW(CKK_GENERIC_SECRET, CKK_AES) };
	call->stated_size = DRAW(KEM_SECRET_SIZE, 0);
	call->is_randomised = call->use == CKF_ENCAPSULATE;
	if (call->use == CKF_DECAPSULATE)
		draw_bytes(&call->input, ciphertext_sizes[call->key->kind->parameter_set]);
}

const struct family ml_kem_family = { .rounds = 20, .draw = draw_kem };

/* Each route has its own copy of the library. */
static const CK_FUNCTION_LIST_3_2 *find_interface(const struct module *module)
{
	Dl_info found;
	CK_INTERFACE *interface = NULL;
	CU_ASSERT_FATAL(dladdr(module->p11, &found) != 0);
	void *library = dlopen(found.dli_fname, RTLD_NOW | RTLD_NOLOAD);
	CU_ASSERT_PTR_NOT_NULL_FATAL(library);
	CK_C_GetInterface get_interface = (CK_C_GetInterface)dlsym(library, "C_GetInterface");
	CU_ASSERT_EQUAL_FATAL(get_interface(NULL, &(CK_VERSION){ 3, 2 }, &interface, 0), CKR_OK);
	dlclose(library);
	return interface->pFunctionList;
}

CK_RV kem_make_key(struct call *call, size_t route, struct template *template,
                   CK_OBJECT_HANDLE *handle)
{
	const struct module *module = &routes[route].module;
	const CK_FUNCTION_LIST_3_2 *p11 = find_interface(module);
	CK_OBJECT_HANDLE key = key_find(call->key, route, call->use == CKF_ENCAPSULATE);
	if (call->use == CKF_DECAPSULATE)
		return p11->C_DecapsulateKey(module->session, &call->mechanism, key, template->list,
		                             template->count, call->input.data, call->input.size,
		                             handle);
	CK_ULONG size = BLOB_SIZE_MAX;
	CK_RV rv = p11->C_EncapsulateKey(module->session, &call->mechanism, key, template->list,
	                                 template->count, call->input.data, &size, handle);
	call->input.size = rv == CKR_OK ? size : 0;
	return rv;
}
