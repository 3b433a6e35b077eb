#include "tools/kmip/cipher_suites.h"
#include "common/base/array.h"
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <string.h>

#define MODERN_SUITES "ECDHE+AESGCM:ECDHE+CHACHA20"
#define LIST_SIZE_MAX 1024

/* The suites with forward secrecy come first. */
static const char *const legacy_suites[] = {
	"ECDHE-ECDSA-AES256-SHA384",
	"ECDHE-RSA-AES256-SHA384",
	"ECDHE-ECDSA-AES128-SHA256",
	"ECDHE-RSA-AES128-SHA256",
	"ECDHE-ECDSA-AES256-SHA",
	"ECDHE-RSA-AES256-SHA",
	"ECDHE-ECDSA-AES128-SHA",
	"ECDHE-RSA-AES128-SHA",
	"AES256-GCM-SHA384",
	"AES128-GCM-SHA256",
	"AES256-SHA256",
	"AES128-SHA256",
	"AES256-SHA",
	"AES128-SHA",
};

static bool has_suite(const STACK_OF(SSL_CIPHER) * suites, const char *name)
{
	for (int i = 0; i < sk_SSL_CIPHER_num(suites); i++)
		if (strcmp(SSL_CIPHER_get_name(sk_SSL_CIPHER_value(suites, i)), name) == 0)
			return true;
	return false;
}

/* OpenSSL evaluates the host's CipherString, with its security level, on an unused connection. */
static void add_legacy_suites(SSL_CTX *context, struct buf *list)
{
	const struct host_policy *host = digest_host_policy();
	const char *rule = host ? host_policy_tls_setting(host, "CipherString") : NULL;
	STACK_OF(SSL_CIPHER) *allowed = NULL;
	SSL *trial = SSL_new(context);
	if (trial && rule && SSL_set_cipher_list(trial, rule))
		allowed = SSL_get1_supported_ciphers(trial);

	for (size_t i = 0; i < COUNT(legacy_suites); i++)
		if (!rule || has_suite(allowed, legacy_suites[i]))
			buf_add_format(list, ":%s", legacy_suites[i]);

	sk_SSL_CIPHER_free(allowed);
	SSL_free(trial);
	ERR_clear_error();
}

static const char *choose_remedy(enum kmip_suites suites, bool has_rsa_key)
{
	if (suites == KMIP_SUITES_MODERN && has_rsa_key)
		return "for an older appliance, set [server] cipher_suites = legacy, and restart";
	if (suites == KMIP_SUITES_MODERN)
		return "for an older appliance, set [server] cipher_suites = legacy, make an RSA "
		       "certificate with `craton-kmip renew --key-type rsa`, and restart";
	if (!has_rsa_key)
		return "RSA suites need an RSA certificate: "
		       "run `craton-kmip renew --key-type rsa`, and restart";
	return "enable an AES suite with ECDHE or RSA, and SHA-2 signatures, in the client; under "
	       "[crypto] policy = host, this host must allow the suite too";
}

static void explain_failure(const SSL *ssl, int event, enum kmip_suites suites)
{
	unsigned long error = ERR_peek_error();
	if (event != SSL_CB_ACCEPT_EXIT || ERR_GET_LIB(error) != ERR_LIB_SSL)
		return;
	if (ERR_GET_REASON(error) != SSL_R_NO_SHARED_CIPHER &&
	    ERR_GET_REASON(error) != SSL_R_NO_SUITABLE_SIGNATURE_ALGORITHM)
		return;

	bool has_rsa_key = EVP_PKEY_is_a(SSL_CTX_get0_privatekey(SSL_get_SSL_CTX(ssl)), "RSA");
	complaint_set(SSL_get_app_data(ssl), "the handshake failed: %s; %s",
	              ERR_reason_error_string(error), choose_remedy(suites, has_rsa_key));
}

static void watch_modern_handshake(const SSL *ssl, int event, int result)
{
	if (result <= 0)
		explain_failure(ssl, event, KMIP_SUITES_MODERN);
}

static void watch_legacy_handshake(const SSL *ssl, int event, int result)
{
	if (result <= 0)
		explain_failure(ssl, event, KMIP_SUITES_LEGACY);
}

bool kmip_suites_apply(SSL_CTX *context, enum kmip_suites suites)
{
	struct buf list = { .size_max = LIST_SIZE_MAX };
	buf_add_format(&list, MODERN_SUITES);
	if (suites == KMIP_SUITES_LEGACY) {
		/* A client may offer a CBC suite before its better ones. */
		SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE);
		SSL_CTX_set_info_callback(context, watch_legacy_handshake);
		add_legacy_suites(context, &list);
	} else {
		SSL_CTX_set_info_callback(context, watch_modern_handshake);
	}

	bool is_set = !list.failed && SSL_CTX_set_cipher_list(context, (const char *)list.data);
	buf_finish(&list);
	return is_set;
}
