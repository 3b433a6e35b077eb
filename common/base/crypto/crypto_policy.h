/* Applies the host's OpenSSL configuration (openssl.cnf) to Craton's own OpenSSL library context.
 *
 * Loading the whole file would be unsafe. It may name a provider or an engine that loads Craton's
 * PKCS#11 library again, and its other parts change the whole process. So only OpenSSL's own
 * providers, the default properties and the random generator are taken from the file. */
#pragma once
#include "common/base/err.h"
#include <openssl/types.h>

/* The values of the setting [crypto] policy. */
enum crypto_policy {
	/* Craton uses OpenSSL's default provider, and ignores openssl.cnf. */
	CRYPTO_POLICY_OWN,

	/* Craton follows the host's openssl.cnf, for example to use the FIPS provider. */
	CRYPTO_POLICY_HOST,
};

/* The name of each policy in a settings file, indexed by enum crypto_policy. NULL ends the list. */
extern const char *const crypto_policy_names[];

struct host_policy;

/* Reads the file that $OPENSSL_CONF names, or OpenSSL's default file, and applies it to `context`,
 * which must be new. The caller must free *out with host_policy_destroy before it frees the
 * context.
 *
 * Returns ERR_CONFIG if the file cannot be read or applied, or if a provider that it activates
 * cannot be loaded. */
enum err host_policy_load(OSSL_LIB_CTX *context, struct host_policy **out,
                          struct complaint *complaint);

/* Frees the policy, which may be NULL. */
void host_policy_destroy(struct host_policy *policy);

/* Returns the path of the OpenSSL configuration file that was read. The policy owns the string. */
const char *host_policy_file(const struct host_policy *policy);

/* Returns the value of a TLS setting, such as "Ciphersuites", from the system_default section of
 * openssl.cnf. Returns NULL if the setting is absent. The policy owns the string. */
const char *host_policy_tls_setting(const struct host_policy *policy, const char *name);

/* Makes every later call of host_policy_load fail with ERR_CONFIG. A build that contains its own
 * copy of OpenSSL calls this, because it cannot use the host's providers. */
void host_policy_forbid(void);
