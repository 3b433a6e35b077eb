/* OpenSSL's default provider without the algorithms that Craton's TLS, hashes and HMAC never use.
 *
 * OpenSSL sets up all ciphers of a provider when the first one is fetched. OpenSSL 3.0 also searches all algorithms and decoders for each key and each
 * certificate, in every handshake. So this provider lists fewer. It has no algorithm of its own: each is the default provider's. */
#pragma once
#include <openssl/types.h>
#include <stdbool.h>

struct lean_provider {
	OSSL_PROVIDER *provider;
	EVP_ASYM_CIPHER *anchor; /* a method of the default provider, which keeps that provider alive */
};

/* Makes it the only active provider of a new context. One thread at a time. False if OpenSSL refuses a step; *lean must be unloaded in any case. */
bool lean_provider_load(OSSL_LIB_CTX *context, struct lean_provider *lean);
/* Before the context is freed. Accepts a zeroed struct. */
void lean_provider_unload(struct lean_provider *lean);
