#include "base/lean_provider.h"
#include "base/digest.h"
#include "tests/check.h"
#include <openssl/decoder.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/provider.h>
#include <openssl/rand.h>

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

TESTS("base: lean_provider", SAY(tls_context_has_five_ciphers_fewer_decoders_and_all_digests), SAY(context_works_after_an_earlier_one_is_freed))
