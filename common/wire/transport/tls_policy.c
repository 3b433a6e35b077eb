/* The algorithms of a TLS context. OpenSSL applies the system_default section of the process's
 * openssl.cnf to every new context, so each list is set in full: ours, or with [crypto] policy =
 * host the one that the host's file has. */
#include "common/base/crypto/digest.h"
#include "common/wire/transport/tls_private.h"
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <string.h>

#define HYBRID_GROUP "X25519MLKEM768"

static const char own_suites[] =
	"TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256";
static const char own_signatures[] =
	"ECDSA+SHA256:ECDSA+SHA384:ECDSA+SHA512:ed25519:ed448:"
	"RSA-PSS+SHA256:RSA-PSS+SHA384:RSA-PSS+SHA512:"
	"rsa_pss_pss_sha256:rsa_pss_pss_sha384:rsa_pss_pss_sha512:RSA+SHA256:RSA+SHA384:RSA+SHA512";

static const char *choose_list(const struct host_policy *host, const char *name,
                               const char *otherwise)
{
	const char *list = host ? host_policy_tls_setting(host, name) : NULL;
	return list ? list : otherwise;
}

/* A host's providers may list the group and still lack one of its halves. */
static bool offers_hybrid_group(SSL_CTX *context, const struct host_policy *host)
{
	if (!SSL_CTX_set1_groups_list(context, "*" HYBRID_GROUP))
		return false;
	if (!host)
		return true;
	EVP_PKEY *key = EVP_PKEY_Q_keygen(digest_context(), NULL, HYBRID_GROUP);
	bool is_made = key != NULL;
	EVP_PKEY_free(key);
	return is_made;
}

/* OpenSSL leaves out the suites and signatures that its providers lack, but refuses a whole list
 * for one such group.
 *
 * The marks are those of OpenSSL 3.5, the first version with the hybrid group. A client sends a key
 * share for each group with "*", so a server without ML-KEM needs no second round trip. A server
 * chooses a group before "/" if the client has it, even if it must ask for the share. */
static void list_own_groups(SSL_CTX *context, const struct host_policy *host, char *out,
                            size_t size)
{
	static const char *const groups[] = { "X25519", "P-256", "P-384", "P-521" };
	ERR_set_mark();
	bool is_hybrid = offers_hybrid_group(context, host);
	const char *separator = is_hybrid ? "/*" : "";
	snprintf(out, size, "%s", is_hybrid ? "*" HYBRID_GROUP : "");
	for (size_t i = 0; i < sizeof groups / sizeof *groups; i++) {
		if (!SSL_CTX_set1_groups_list(context, groups[i]))
			continue;
		snprintf(out + strlen(out), size - strlen(out), "%s%s", separator, groups[i]);
		separator = ":";
	}
	ERR_pop_to_mark();
}

const char *tls_set_algorithms(SSL_CTX *context)
{
	const struct host_policy *host = digest_host_policy();
	const char *signatures = choose_list(host, "SignatureAlgorithms", own_signatures);
	char own_groups[64];
	list_own_groups(context, host, own_groups, sizeof own_groups);
	if (!SSL_CTX_set_ciphersuites(context, choose_list(host, "Ciphersuites", own_suites)))
		return "Ciphersuites";
	if (!SSL_CTX_set1_groups_list(
		    context, choose_list(host, "Groups", choose_list(host, "Curves", own_groups))))
		return "Groups";
	if (!SSL_CTX_set1_sigalgs_list(context, signatures))
		return "SignatureAlgorithms";
	return SSL_CTX_set1_client_sigalgs_list(
		       context, choose_list(host, "ClientSignatureAlgorithms", signatures))
	               ? NULL
	               : "ClientSignatureAlgorithms";
}
