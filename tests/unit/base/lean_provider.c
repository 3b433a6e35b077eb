#include "base/crypto/lean_provider.h"
#include "base/crypto/digest.h"
#include "tests/check.h"
#include <openssl/decoder.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/provider.h>
#include <openssl/rand.h>

static bool refuses_providers;

__typeof__(OSSL_PROVIDER_add_builtin) __wrap_OSSL_PROVIDER_add_builtin, __real_OSSL_PROVIDER_add_builtin;

int __wrap_OSSL_PROVIDER_add_builtin(OSSL_LIB_CTX *context, const char *name, OSSL_provider_init_fn *init)
{
	if (!refuses_providers)
		return __real_OSSL_PROVIDER_add_builtin(context, name, init);
	ERR_raise(ERR_LIB_CRYPTO, ERR_R_UNSUPPORTED);
	return 0;
}

static void count_cipher(EVP_CIPHER *cipher, void *count)
{
	(void)cipher;
	++*(int *)count;
}

static void count_digest(EVP_MD *digest, void *count)
{
	(void)digest;
	++*(int *)count;
}

static void count_decoder(OSSL_DECODER *decoder, void *count)
{
	(void)decoder;
	++*(int *)count;
}

struct algorithm_counts {
	int ciphers, digests, decoders;
};

static struct algorithm_counts count_algorithms(OSSL_LIB_CTX *context)
{
	struct algorithm_counts counts = { 0 };
	EVP_CIPHER_do_all_provided(context, count_cipher, &counts.ciphers);
	EVP_MD_do_all_provided(context, count_digest, &counts.digests);
	OSSL_DECODER_do_all_provided(context, count_decoder, &counts.decoders);
	return counts;
}

static void tls_context_has_five_ciphers_fewer_decoders_and_all_digests(void)
{
	struct algorithm_counts lean = count_algorithms(digest_tls_context()), full = count_algorithms(digest_context());
	CHECK_EQUAL(lean.ciphers, 5);
	CU_ASSERT(full.ciphers > lean.ciphers);
	CU_ASSERT(lean.decoders > 0 && lean.decoders < full.decoders);
	CHECK_EQUAL(lean.digests, full.digests);
	CU_ASSERT_FALSE(OSSL_PROVIDER_available(digest_tls_context(), "default"));
}

static void check_context_works(OSSL_LIB_CTX *context)
{
	unsigned char random[32];
	EVP_PKEY *key = EVP_PKEY_Q_keygen(context, NULL, "EC", "P-256");
	CU_ASSERT_PTR_NOT_NULL(key);
	CHECK_EQUAL(RAND_bytes_ex(context, random, sizeof random, 0), 1);
	EVP_PKEY_free(key);
}

static void context_works_after_an_earlier_one_is_freed(void)
{
	struct lean_provider leans[2];
	OSSL_LIB_CTX *contexts[2] = { OSSL_LIB_CTX_new(), OSSL_LIB_CTX_new() };
	for (size_t i = 0; i < 2; i++)
		CU_ASSERT_FATAL(lean_provider_load(contexts[i], &leans[i]));
	CHECK_EQUAL(ERR_peek_error(), 0);
	for (size_t i = 0; i < 2; i++) {
		check_context_works(contexts[i]);
		lean_provider_unload(&leans[i]);
		OSSL_LIB_CTX_free(contexts[i]);
	}
}

static void default_provider_serves_if_the_lean_one_is_refused(void)
{
	digest_release();
	refuses_providers = true;
	CU_ASSERT_TRUE(OSSL_PROVIDER_available(digest_tls_context(), "default"));
	CU_ASSERT_PTR_EQUAL(digest_tls_context(), digest_context());
	CHECK_EQUAL(ERR_peek_error(), 0);
	check_context_works(digest_tls_context());
	refuses_providers = false;
	digest_release();
}

TESTS("base: lean_provider", SAY(tls_context_has_five_ciphers_fewer_decoders_and_all_digests), SAY(context_works_after_an_earlier_one_is_freed),
      SAY(default_provider_serves_if_the_lean_one_is_refused))
