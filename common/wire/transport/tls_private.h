/* The fields of struct tls, and helpers that the TLS source files share. tls.c loads and checks the
 * certificate files, and tls_stream.c runs the handshake and moves the bytes. */
#pragma once
#include "common/cryptoki/key/key_forms.h"
#include "common/base/crypto/digest.h"
#include "common/wire/transport/tls.h"
#include <openssl/bio.h>
#include <openssl/ssl.h>
#include <pthread.h>

/* The number of revoked keys that a TLS context remembers. A further key replaces the oldest. */
#define TLS_REVOKED_KEYS_MAX 512

/* The number of nodes whose reports of revoked keys are told apart. A set of nodes has one bit for
 * each. */
#define TLS_REPORTERS_MAX 64

/* The keys that nodes have reported as revoked. revoked_keys.c maintains them. */
struct revocation_reports {
	/* A ring buffer with each key's SHA-256 hash, and the set of nodes that have reported it.
	 * `key_count` is the number of keys that were ever added. */
	struct reported_key {
		uint8_t hash[SHA256_SIZE];
		uint64_t reporters;
	} keys[TLS_REVOKED_KEYS_MAX];
	size_t key_count;

	/* The nodes that this side has connected to, with the key that each has shown last. */
	struct {
		char name[IDENTITY_NAME_MAX + 1];
		struct key_forms key;
	} nodes[TLS_REPORTERS_MAX];
	size_t node_count;

	/* The set of nodes whose reports do not count. */
	uint64_t ignored;
};

struct tls {
	/* Guards `context`, `chain`, `authorities` and `reports`. */
	pthread_mutex_t lock;

	/* OpenSSL's context for new connections. tls_replace exchanges it when the files are
	 * reloaded. */
	SSL_CTX *context;

	/* This side's own certificate chain, and the certificates of the authorities that it
	 * trusts, as in struct tls_credentials. */
	STACK_OF(X509) * chain, *authorities;

	/* The number of times that tls_replace has exchanged the credentials. */
	_Atomic uint64_t generation;

	/* The result of tls_bio_method, which all connections of this context use. */
	BIO_METHOD *method;

	/* The identity in this side's own certificate. */
	struct identity self;

	/* The mark of this host and of the first certificate's folder (common/base/host_mark.h). */
	uint64_t installation;

	/* An optional callback that runs before each outgoing handshake, and its argument. */
	void (*connect_hook)(void *context);
	void *hook_context;

	/* The number of times that `reports` has changed. */
	_Atomic size_t revoked_count;

	struct revocation_reports reports;
};

/* Makes Craton's own OpenSSL library context the calling thread's default. Returns the previous
 * default, which the caller passes to tls_leave_context. This saves time: OpenSSL looks up a name
 * in the default context for each certificate, and would first have to fill the name table of a
 * context that Craton does not otherwise use. */
OSSL_LIB_CTX *tls_enter_context(void);

/* Restores the thread's default OpenSSL library context to `outer`, which tls_enter_context
 * returned. */
void tls_leave_context(OSSL_LIB_CTX *outer);

/* Logs why a handshake was refused, by this side or by the peer. If `reason` is NULL, the reason
 * comes from OpenSSL, so the caller must not have cleared the thread's error queue. The same
 * refusal of the same host is logged once a minute, and at most five lines are logged in a
 * second. */
void tls_log_refusal(SSL *ssl, const char *reason);

/* Returns a BIO method that works like OpenSSL's socket BIO, but never raises SIGPIPE and never
 * blocks. The caller frees it with BIO_meth_free. Returns NULL if memory runs out. */
BIO_METHOD *tls_bio_method(void);
