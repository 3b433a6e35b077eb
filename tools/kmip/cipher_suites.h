/* The cipher suites that the KMIP server accepts with TLS 1.2. */
#pragma once
#include <openssl/types.h>
#include <stdbool.h>

/* The values of [server] cipher_suites. */
enum kmip_suites {
	/* ECDHE with AES-GCM or ChaCha20. */
	KMIP_SUITES_MODERN,

	/* Those, and after them the AES suites with CBC or RSA key exchange, which the KMIP
	 * Profiles demand. Under [crypto] policy = host, only those that the host allows. */
	KMIP_SUITES_LEGACY,
};

/* Sets the suites of `context`. The app data of each SSL made from it must be a struct complaint,
 * which receives the remedy if a client shares no suite. Returns false if OpenSSL has no suite. */
bool kmip_suites_apply(SSL_CTX *context, enum kmip_suites suites);
