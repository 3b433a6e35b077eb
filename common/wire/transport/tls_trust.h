/* The authorities that one side trusts: the certificates of its authority file. A chain must end at
 * one of its roots, or at an intermediate authority whose own issuer is not in the file. */
#pragma once
#include <openssl/x509.h>
#include <stdbool.h>

/* Makes `store` trust them. False without memory. */
bool tls_trust_add(X509_STORE *store, const STACK_OF(X509) * authorities);
/* Whether these authorities accept `chain`: a certificate, then any intermediate ones. Dates and
 * purposes are not checked. */
bool tls_trust_covers(const STACK_OF(X509) * authorities, STACK_OF(X509) * chain);
