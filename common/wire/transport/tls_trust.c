#include "common/wire/transport/tls_trust.h"
#include "common/base/crypto/digest.h"
#include <openssl/err.h>
#include <openssl/x509v3.h>

/* A root is its own issuer. */
static bool has_issuer(const STACK_OF(X509) * authorities, X509 *certificate)
{
	for (int i = 0; i < sk_X509_num(authorities); i++)
		if (X509_check_issued(sk_X509_value(authorities, i), certificate) == X509_V_OK)
			return true;
	return false;
}

/* Partial chains are allowed only where they are needed: with them OpenSSL ends each chain at the
 * first trusted certificate, and a root's dates and constraints no longer count. */
bool tls_trust_add(X509_STORE *store, const STACK_OF(X509) * authorities)
{
	for (int i = 0; i < sk_X509_num(authorities); i++) {
		X509 *authority = sk_X509_value(authorities, i);
		if (!X509_STORE_add_cert(store, authority))
			return false;
		if (X509_self_signed(authority, 0) != 1 && X509_check_ca(authority) &&
		    !has_issuer(authorities, authority))
			X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
	}
	return true;
}

bool tls_trust_covers(const STACK_OF(X509) * authorities, STACK_OF(X509) * chain)
{
	ERR_set_mark();
	X509_STORE *store = X509_STORE_new();
	X509_STORE_CTX *check = X509_STORE_CTX_new_ex(digest_context(), NULL);
	bool is_covered = store && check && sk_X509_num(chain) > 0 &&
	                  tls_trust_add(store, authorities) &&
	                  X509_STORE_set_flags(store, X509_V_FLAG_NO_CHECK_TIME) &&
	                  X509_STORE_CTX_init(check, store, sk_X509_value(chain, 0), chain) &&
	                  X509_verify_cert(check) == 1;
	X509_STORE_CTX_free(check);
	X509_STORE_free(store);
	ERR_pop_to_mark();
	return is_covered;
}
