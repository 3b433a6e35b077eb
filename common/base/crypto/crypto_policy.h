/* The host's OpenSSL configuration (openssl.cnf), applied to a library context of our own.
 *
 * The whole file cannot be loaded: it may name a provider or an engine that loads this module
 * again, and its other parts change the whole process. So only OpenSSL's own providers, the default
 * properties and the random generator are taken from it. */
#pragma once
#include "common/base/err.h"
#include <openssl/types.h>

/* The setting [crypto] policy. */
enum crypto_policy {
	CRYPTO_POLICY_OWN, /* OpenSSL's default provider, whatever openssl.cnf says */
	CRYPTO_POLICY_HOST,
};
extern const char *const crypto_policy_names[]; /* ends with NULL */

struct host_policy;

/* Reads $OPENSSL_CONF or OpenSSL's default file, and applies it to a new context. *out is freed
 * before the context. ERR_CONFIG: the file cannot be read, or a provider that it activates cannot
 * be loaded. */
enum err host_policy_load(OSSL_LIB_CTX *context, struct host_policy **out,
                          struct complaint *complaint);
void host_policy_destroy(struct host_policy *policy); /* accepts NULL */
const char *host_policy_file(const struct host_policy *policy);
/* A value of the file's system_default section for TLS, such as "Ciphersuites"; NULL if it has
 * none. */
const char *host_policy_tls_setting(const struct host_policy *policy, const char *name);

/* For a build with its own copy of OpenSSL, which cannot use the host's providers: host_policy_load
 * fails from now on. */
void host_policy_forbid(void);
