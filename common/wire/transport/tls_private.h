/* What tls.c (files and checks) and tls_stream.c (bytes) share. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/wire/transport/tls.h"
#include <openssl/bio.h>
#include <openssl/ssl.h>
#include <pthread.h>

#define TLS_REVOKED_KEYS_MAX 512

struct tls {
	pthread_mutex_t lock; /* guards */
	SSL_CTX *context;
	STACK_OF(X509) * chain, *authorities; /* as in struct tls_credentials */
	_Atomic uint64_t generation;
	BIO_METHOD *method;
	struct identity self;
	void (*connect_hook)(void *context);
	void *hook_context;
	_Atomic size_t revoked_count; /* revoked_keys.c */
	uint8_t revoked_keys[TLS_REVOKED_KEYS_MAX][SHA256_SIZE];
};

/* Makes our library context the thread's default one, and returns the one before, for
 * tls_leave_context. OpenSSL looks up a name in the default context for each certificate, and would
 * first fill that context's table of names. */
OSSL_LIB_CTX *tls_enter_context(void);
void tls_leave_context(OSSL_LIB_CTX *outer);

/* tls_refusal.c: logs why the peer is refused, or refuses us: `reason`, or what OpenSSL says
 * (NULL), which is in the thread's error queue still. Not more often than is useful. */
void tls_log_refusal(SSL *ssl, const char *reason);

/* A socket as OpenSSL's own, but without SIGPIPE and without ever waiting; BIO_meth_free. */
BIO_METHOD *tls_bio_method(void);
