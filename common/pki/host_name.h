/* Whether a server's certificate is valid for a host (RFC 6125, section 6.4). OpenSSL 4.1
 * deprecates its functions for that, and its versions differ in the names that they accept. These
 * are the rules of OpenSSL 3.0. */
#pragma once
#include <openssl/types.h>

/* Returns true if a subjectAltName matches `host`, which is a host name or an IP address. Without a
 * DNS name among them, the subject's common names count too. A name may have a wildcard at the
 * beginning or the end of its first label, if at least two labels follow. */
[[nodiscard]] bool pki_certificate_has_host(const X509 *certificate, const char *host);
