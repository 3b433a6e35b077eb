#include "tests/unit/node/through_library.h"
#include "node/server/dispatch.h"
#include <dlfcn.h>

#define TEMPLATE_MAX 12

CK_FUNCTION_LIST *p11;
CK_SESSION_HANDLE session;
CK_BBOOL yes = CK_TRUE, no = CK_FALSE;

void require_ok(CK_RV rv, const char *call)
{
	if (rv == CKR_OK)
		return;
	fprintf(stderr, "FAILED: %s is 0x%lx\n", call, rv);
	abort();
}

/* ---- the token */

static CK_FUNCTION_LIST real;

#define FUNCTION(name, kind, parameters, arguments) \
	static CK_RV intercept_##name parameters \
	{ \
		CK_RV rv = intercept_token_call(#name); \
		return rv == CKR_OK ? real.name arguments : rv; \
	}
#include "tests/fault/token/functions.h"
#undef FUNCTION

CK_FUNCTION_LIST *__real_p11_kit_module_load(const char *path, int flags);
CK_FUNCTION_LIST *__wrap_p11_kit_module_load(const char *path, int flags);

CK_FUNCTION_LIST *__wrap_p11_kit_module_load(const char *path, int flags)
{
	CK_FUNCTION_LIST *module = __real_p11_kit_module_load(path, flags);
	if (!module || module->C_Sign == intercept_C_Sign)
		return module;
	real = *module;
#define FUNCTION(name, kind, parameters, arguments) module->name = intercept_##name;
#include "tests/fault/token/functions.h"
#undef FUNCTION
	/* p11-kit knows its own lists by these two */
	module->C_GetFunctionStatus = real.C_GetFunctionStatus;
	module->C_CancelFunction = real.C_CancelFunction;
	return module;
}

void restart_token(void)
{
	struct complaint complaint = { "" };
	library_await_idle();
	token_shut(house.node->token);
	CU_ASSERT_TRUE_FATAL(token_is_left(house.node->token, deadline_in(PATIENCE_MS)));
	CU_ASSERT_EQUAL_FATAL(token_reopen(house.node->token, false, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(domain_find(house.node->domain, &complaint), ERR_OK);
	token_admit(house.node->token);
}

/* ---- the node */

static _Thread_local bool is_dispatching;
static atomic_int unfinished; /* requests of connections */

Craton__Reply *__real_dispatch_request(struct node *node, struct client *client,
                                       const Craton__Request *request);
Craton__Reply *__wrap_dispatch_request(struct node *node, struct client *client,
                                       const Craton__Request *request);
void __real_key_cache_tidy(struct key_cache *cache);
void __wrap_key_cache_tidy(struct key_cache *cache);

Craton__Reply *__wrap_dispatch_request(struct node *node, struct client *client,
                                       const Craton__Request *request)
{
	unfinished += client != &talk.client;
	is_dispatching = true;
	Craton__Reply *reply = __real_dispatch_request(node, client, request);
	is_dispatching = false;
	return reply;
}

/* The last step of a connection's thread for each request. */
void __wrap_key_cache_tidy(struct key_cache *cache)
{
	__real_key_cache_tidy(cache);
	unfinished--;
}

bool is_before_reply(void)
{
	return is_dispatching;
}

void library_await_idle(void)
{
	AWAIT("the node to finish its requests", unfinished == 0);
}

/* ---- the library */

static void *library;

static void write_settings(void)
{
	char text[512];
	snprintf(text, sizeof text,
	         "[member a]\naddress = unix:%s\n[members]\nlearn = no\n[slot]\nid = "
	         "%u\n[timeouts]\ncommand = %dms\n[hedge]\nleast = %dms\nmost = %dms\n",
	         house_file(&house, "socket"), talk.slot, 2 * PATIENCE_MS, PATIENCE_MS,
	         PATIENCE_MS);
	house_write(&house, "craton.conf", text, 0600);
	setenv("CRATON_CONF", house_file(&house, "craton.conf"), 1);
}

CK_SESSION_HANDLE library_open_session(void)
{
	CK_SESSION_HANDLE opened;
	MUST(p11->C_OpenSession(talk.slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL,
	                        &opened));
	return opened;
}

void library_open(void)
{
	CK_C_GetFunctionList get_functions;
	house_prepare_surveyed(&house);
	house.config.keys = CACHED_KEYS;
	house_start(&house, true);
	begin();
	write_settings();
	library = dlopen(getenv("CRATON_LIBRARY"), RTLD_NOW | RTLD_LOCAL);
	CU_ASSERT_PTR_NOT_NULL_FATAL(library);
	*(void **)&get_functions = dlsym(library, "C_GetFunctionList");
	MUST(get_functions(&p11));
	MUST(p11->C_Initialize(&(CK_C_INITIALIZE_ARGS){ .flags = CKF_OS_LOCKING_OK }));
	session = library_open_session();
	MUST(p11->C_Login(session, CKU_USER, (CK_BYTE *)USER_PIN, strlen(USER_PIN)));
}

void library_close(void)
{
	MUST(p11->C_Finalize(NULL));
	house_close(&house);
}

/* ---- keys */

static CK_OBJECT_CLASS secret_class = CKO_SECRET_KEY;
static CK_ULONG key_size = 32;

static CK_ULONG add_attributes(CK_ATTRIBUTE list[TEMPLATE_MAX], size_t used,
                               const CK_ATTRIBUTE *more, size_t count)
{
	for (size_t i = 0; i < count && used < TEMPLATE_MAX; i++)
		list[used++] = more[i];
	return used;
}

CK_OBJECT_HANDLE generate_secret(CK_SESSION_HANDLE own, CK_MECHANISM_TYPE mechanism,
                                 const CK_ATTRIBUTE *more, size_t count)
{
	CK_ATTRIBUTE list[TEMPLATE_MAX] = { { CKA_VALUE_LEN, &key_size, sizeof key_size } };
	CK_OBJECT_HANDLE key;
	MUST(p11->C_GenerateKey(own, &(CK_MECHANISM){ mechanism, NULL, 0 }, list,
	                        add_attributes(list, 1, more, count), &key));
	return key;
}

struct wrapped_key wrap_secret(CK_MECHANISM_TYPE mechanism, CK_OBJECT_HANDLE wrapping_key,
                               CK_OBJECT_HANDLE key)
{
	struct wrapped_key wrapped = { mechanism, wrapping_key, .size = sizeof wrapped.bytes };
	MUST(p11->C_WrapKey(session, &(CK_MECHANISM){ mechanism, NULL, 0 }, wrapping_key, key,
	                    wrapped.bytes, &wrapped.size));
	return wrapped;
}

CK_RV unwrap_secret(CK_SESSION_HANDLE own, struct wrapped_key *wrapped, CK_KEY_TYPE type,
                    const CK_ATTRIBUTE *more, size_t count, CK_OBJECT_HANDLE *out)
{
	CK_ATTRIBUTE list[TEMPLATE_MAX] = { { CKA_CLASS, &secret_class, sizeof secret_class },
		                            { CKA_KEY_TYPE, &type, sizeof type } };
	return p11->C_UnwrapKey(own, &(CK_MECHANISM){ wrapped->mechanism, NULL, 0 },
	                        wrapped->wrapping_key, wrapped->bytes, wrapped->size, list,
	                        add_attributes(list, 2, more, count), out);
}

CK_RV import_secret(CK_KEY_TYPE type, const void *value, size_t size, const CK_ATTRIBUTE *more,
                    size_t count, CK_OBJECT_HANDLE *out)
{
	CK_ATTRIBUTE list[TEMPLATE_MAX] = {
		{ CKA_CLASS, &secret_class, sizeof secret_class },
		{ CKA_KEY_TYPE, &type, sizeof type },
		{ CKA_VALUE, (void *)(uintptr_t)value, size },
	};
	return p11->C_CreateObject(session, list, add_attributes(list, 3, more, count), out);
}

CK_OBJECT_HANDLE derive_secret(CK_SESSION_HANDLE own, CK_OBJECT_HANDLE base,
                               const CK_ATTRIBUTE *more, size_t count)
{
	CK_KEY_TYPE type = CKK_AES;
	CK_BYTE data[32] = "input of a derivation";
	CK_KEY_DERIVATION_STRING_DATA parameter = { data, sizeof data };
	CK_ATTRIBUTE list[TEMPLATE_MAX] = {
		{ CKA_CLASS, &secret_class, sizeof secret_class },
		{ CKA_KEY_TYPE, &type, sizeof type },
		{ CKA_VALUE_LEN, &key_size, sizeof key_size },
	};
	CK_OBJECT_HANDLE key;
	MUST(p11->C_DeriveKey(
		own, &(CK_MECHANISM){ CKM_AES_ECB_ENCRYPT_DATA, &parameter, sizeof parameter },
		base, list, add_attributes(list, 3, more, count), &key));
	return key;
}

void encrypt_zeros(CK_SESSION_HANDLE own, CK_OBJECT_HANDLE key, CK_BYTE out[BLOCK_SIZE])
{
	CK_BYTE zeros[BLOCK_SIZE] = { 0 };
	CK_ULONG size = BLOCK_SIZE;
	MUST(p11->C_EncryptInit(own, &(CK_MECHANISM){ CKM_AES_ECB, NULL, 0 }, key));
	MUST(p11->C_Encrypt(own, zeros, sizeof zeros, out, &size));
}
