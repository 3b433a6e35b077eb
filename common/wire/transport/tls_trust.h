/* The certificate authorities that one side of a TLS connection trusts, which are the certificates
 * in its authority file. A peer's chain must end at a root certificate in that file, or at an
 * intermediate authority in the file whose own issuer is not in it. */
#pragma once
#include <openssl/x509.h>
#include <stdbool.h>

/* Makes `store` trust the certificates in `authorities`. Returns false if memory runs out. */
bool tls_trust_add(X509_STORE *store, const STACK_OF(X509) * authorities);

/* Returns true if `chain` leads to one of `authorities`. `chain` has the certificate to check
 * first, followed by any intermediate certificates. Validity dates and certificate purposes are not
 * checked. */
bool tls_trust_covers(const STACK_OF(X509) * authorities, STACK_OF(X509) * chain);
