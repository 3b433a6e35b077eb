/* The algorithms of a TLS context. OpenSSL applies the system_default section of the process's openssl.cnf to every new context, so each list is set in
 * full: ours, or with [crypto] policy = host the one that the host's file has. */
#include "base/digest.h"
#include "wire/transport/tls_private.h"
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <string.h>

/* Their ciphers are also listed in base/lean_provider.c. */
static const char own_suites[] = "TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256";
static const char own_signatures[] = "ECDSA+SHA256:ECDSA+SHA384:ECDSA+SHA512:ed25519:ed448:"
                                     "RSA-PSS+SHA256:RSA-PSS+SHA384:RSA-PSS+SHA512:"
                                     "rsa_pss_pss_sha256:rsa_pss_pss_sha384:rsa_pss_pss_sha512:RSA+SHA256:RSA+SHA384:RSA+SHA512";

static const char *choose_list(const struct host_policy *host, const char *name, const char *otherwise)
{
	const char *list = host ? host_policy_tls_setting(host, name) : NULL;
	return list ? list : otherwise;
}

/* OpenSSL leaves out the suites and signatures that its providers lack, but refuses a whole list for one such group. */
static void list_own_groups(SSL_CTX *context, char *out, size_t size)
{
	static const char *const groups[] = { "X25519", "P-256", "P-384", "P-521" };
	*out = '\0';
	ERR_set_mark();
	for (size_t i = 0; i < sizeof groups / sizeof *groups; i++)
		if (SSL_CTX_set1_groups_list(context, groups[i]))
			snprintf(out + strlen(out), size - strlen(out), "%s%s", *out ? ":" : "", groups[i]);
	ERR_pop_to_mark();
}

const char *tls_set_algorithms(SSL_CTX *context)
{
	const struct host_policy *host = digest_host_policy();
	const char *signatures = choose_list(host, "SignatureAlgorithms", own_signatures);
	char own_groups[32];
	list_own_groups(context, own_groups, sizeof own_groups);
	if (!SSL_CTX_set_ciphersuites(context, choose_list(host, "Ciphersuites", own_suites)))
		return "Ciphersuites";
	if (!SSL_CTX_set1_groups_list(context, choose_list(host, "Groups", choose_list(host, "Curves", own_groups))))
		return "Groups";
	if (!SSL_CTX_set1_sigalgs_list(context, signatures))
		return "SignatureAlgorithms";
	return SSL_CTX_set1_client_sigalgs_list(context, choose_list(host, "ClientSignatureAlgorithms", signatures)) ? NULL : "ClientSignatureAlgorithms";
}
