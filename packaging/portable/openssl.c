/* Setup of the portable library's private copy of OpenSSL. */
#include "common/base/crypto/crypto_policy.h"
#include <openssl/crypto.h>

/* The host's openssl.cnf and OPENSSL_CONF are written for the application's OpenSSL. They may name
 * engines and providers of another version. */
__attribute__((constructor)) static void ignore_host_configuration(void)
{
	OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, NULL);
	host_policy_forbid();
}

/* OpenSSL may bring zstd, which calls these hooks if the process defines them. Hidden, they stay
 * null. */
#define HIDE_HOOK(name) \
	__asm__(".weak " #name "\n.hidden " #name "\n.pushsection .data\n.balign 8\n.quad " #name \
	        "\n.popsection")
HIDE_HOOK(ZSTD_trace_compress_begin);
HIDE_HOOK(ZSTD_trace_compress_end);
HIDE_HOOK(ZSTD_trace_decompress_begin);
HIDE_HOOK(ZSTD_trace_decompress_end);
