/* An OpenSSL provider that stands in for the FIPS module, which Debian 12 lacks. It hands on the
 * default provider's algorithms with the property fips=yes, except some that FIPS 140-3 does not
 * approve. */
#include <openssl/core.h>
#include <openssl/core_dispatch.h>
#include <openssl/crypto.h>
#include <openssl/provider.h>
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#define ALGORITHMS_MAX 512 /* of one operation */

static OSSL_PROVIDER *inner;
static OSSL_ALGORITHM approved[OSSL_OP__HIGHEST + 1][ALGORITHMS_MAX];

static bool is_approved(const char *names)
{
	static const char *const others[] = { "MD5",  "ChaCha20", "POLY1305", "X25519",
		                              "X448", "ED25519",  "ED448",    "RIPEMD",
		                              "SM2",  "SM3",      "SM4",      "DSA:dsa" };
	for (size_t i = 0; i < sizeof others / sizeof *others; i++)
		if (strncmp(names, others[i], strlen(others[i])) == 0)
			return false;
	return true;
}

static void list_approved(int operation)
{
	int is_uncached = 0;
	size_t count = 0;
	const OSSL_ALGORITHM *all = OSSL_PROVIDER_query_operation(inner, operation, &is_uncached);
	for (; all && all->algorithm_names && count + 1 < ALGORITHMS_MAX; all++)
		if (is_approved(all->algorithm_names))
			approved[operation][count++] =
				(OSSL_ALGORITHM){ all->algorithm_names, "provider=fips,fips=yes",
				                  all->implementation, NULL };
}

/* Encoders and decoders come from the base provider, as with the real module. */
static void load_inner(void)
{
	inner = OSSL_PROVIDER_load(OSSL_LIB_CTX_new(), "default");
	for (int operation = OSSL_OP_DIGEST; inner && operation < OSSL_OP_ENCODER; operation++)
		list_approved(operation);
}

static const OSSL_ALGORITHM *query_operation(void *context, int operation, int *is_uncached)
{
	(void)context;
	*is_uncached = 0;
	return operation > 0 && operation < OSSL_OP_ENCODER ? approved[operation] : NULL;
}

static int get_capabilities(void *context, const char *name, OSSL_CALLBACK *callback,
                            void *argument)
{
	(void)context;
	return OSSL_PROVIDER_get_capabilities(inner, name, callback, argument);
}

__attribute__((visibility("default"))) int OSSL_provider_init(const OSSL_CORE_HANDLE *handle,
                                                              const OSSL_DISPATCH *in,
                                                              const OSSL_DISPATCH **out,
                                                              void **provctx)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	static const OSSL_DISPATCH functions[] = {
		{ OSSL_FUNC_PROVIDER_QUERY_OPERATION, (void (*)(void))query_operation },
		{ OSSL_FUNC_PROVIDER_GET_CAPABILITIES, (void (*)(void))get_capabilities },
		{ 0, NULL },
	};
	(void)handle, (void)in;
	pthread_once(&once, load_inner);
	*out = functions;
	*provctx = inner ? OSSL_PROVIDER_get0_provider_ctx(inner) : NULL;
	return inner != NULL;
}
