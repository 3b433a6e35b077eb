#include "common/base/crypto/crypto_policy.h"
#include <errno.h>
#include <openssl/conf.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/provider.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

const char *const crypto_policy_names[] = { [CRYPTO_POLICY_OWN] = "own",
	                                    [CRYPTO_POLICY_HOST] = "host",
	                                    NULL };

static const char *const modules[] = { "providers", "alg_section", "random", NULL };
static const char *const providers[] = { "fips", "base", "default", "legacy", "null", NULL };

struct host_policy {
	char *file;
	CONF *conf;
	const char *tls_section; /* NULL: there is none */
};

static bool is_forbidden;

void host_policy_forbid(void)
{
	is_forbidden = true;
}

static bool is_listed(const char *const *list, const char *name)
{
	while (*list && strcmp(*list, name) != 0)
		list++;
	return *list;
}

static STACK_OF(CONF_VALUE) * find_section(const CONF *conf, const char *section)
{
	return section ? NCONF_get_section(conf, section) : NULL;
}

/* Unlike NCONF_get_string, this does not fall back to the file's first section. The last value
 * wins. */
static const char *find_value(const CONF *conf, const char *section, const char *name)
{
	STACK_OF(CONF_VALUE) *values = find_section(conf, section);
	for (int i = sk_CONF_VALUE_num(values) - 1; i >= 0; i--)
		if (strcasecmp(sk_CONF_VALUE_value(values, i)->name, name) == 0)
			return sk_CONF_VALUE_value(values, i)->value;
	return NULL;
}

static const char *name_module(const CONF *conf, const CONF_VALUE *entry)
{
	(void)conf;
	return entry->name;
}

static const char *name_provider(const CONF *conf, const CONF_VALUE *entry)
{
	const char *identity = find_value(conf, entry->value, "identity");
	return identity ? identity : entry->name;
}

/* OpenSSL has no function that removes an entry. Others are moved to the file's first section,
 * where they have no effect and are freed with the rest. */
static bool keep_listed(const CONF *conf, const char *section,
                        const char *(*name)(const CONF *, const CONF_VALUE *),
                        const char *const *list)
{
	STACK_OF(CONF_VALUE) *values = find_section(conf, section),
			     *first = find_section(conf, "default");
	for (int i = sk_CONF_VALUE_num(values) - 1; i >= 0; i--) {
		CONF_VALUE *entry = sk_CONF_VALUE_value(values, i);
		if (is_listed(list, name(conf, entry)))
			continue;
		if (values == first || sk_CONF_VALUE_push(first, entry) <= 0)
			return false;
		sk_CONF_VALUE_delete(values, i);
	}
	return true;
}

static bool is_activated(const CONF *conf, const CONF_VALUE *entry)
{
	static const char *const off[] = { "0", "no", "NO", "false", "FALSE", "off", "OFF", NULL };
	const char *activate = find_value(conf, entry->value, "activate");
	return activate && !is_listed(off, activate);
}

static bool activates_any(const CONF *conf, const char *section)
{
	STACK_OF(CONF_VALUE) *values = find_section(conf, section);
	for (int i = 0; i < sk_CONF_VALUE_num(values); i++)
		if (is_activated(conf, sk_CONF_VALUE_value(values, i)))
			return true;
	return false;
}

/* OpenSSL may go on without a provider that failed, and then uses its default provider. */
static const char *find_missing_provider(OSSL_LIB_CTX *context, const CONF *conf,
                                         const char *section)
{
	STACK_OF(CONF_VALUE) *values = find_section(conf, section);
	for (int i = 0; i < sk_CONF_VALUE_num(values); i++) {
		const CONF_VALUE *entry = sk_CONF_VALUE_value(values, i);
		if (is_activated(conf, entry) &&
		    !OSSL_PROVIDER_available(context, name_provider(conf, entry)))
			return name_provider(conf, entry);
	}
	return NULL;
}

static enum err apply_file(OSSL_LIB_CTX *context, struct host_policy *policy,
                           struct complaint *complaint)
{
	const CONF *conf = policy->conf;
	const char *top = find_value(conf, "default", "openssl_conf"),
		   *section = find_value(conf, top, "providers");
	bool has_providers = activates_any(conf, section);
	policy->tls_section = find_value(conf, find_value(conf, top, "ssl_conf"), "system_default");
	if (!keep_listed(conf, top, name_module, modules) ||
	    !keep_listed(conf, section, name_provider, providers))
		return complain(complaint, ERR_CONFIG,
		                "%s: openssl_conf and providers must name sections of their own",
		                policy->file);
	if (has_providers && !activates_any(conf, section))
		return complain(complaint, ERR_CONFIG,
		                "%s activates neither the provider fips nor default, and Craton "
		                "uses no others",
		                policy->file);
	bool is_loaded = CONF_modules_load(conf, NULL, 0) > 0;
	const char *missing = find_missing_provider(context, conf, section);
	if (missing)
		return complain(complaint, ERR_CONFIG,
		                "%s: the provider %s cannot be loaded; check it with `openssl list "
		                "-providers`",
		                policy->file, missing);
	return is_loaded ? ERR_OK
	                 : complain(complaint, ERR_CONFIG,
	                            "%s: OpenSSL refuses this file; check it with `openssl list "
	                            "-providers`",
	                            policy->file);
}

static enum err read_file(OSSL_LIB_CTX *context, struct host_policy *policy,
                          struct complaint *complaint)
{
	long line = 0;
	policy->file = CONF_get1_default_config_file();
	policy->conf = NCONF_new_ex(context, NULL);
	if (!policy->file || !policy->conf)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (access(policy->file, R_OK) != 0)
		return complain(complaint, ERR_CONFIG, "%s: %s; OPENSSL_CONF can name another file",
		                policy->file, strerror(errno));
	if (NCONF_load(policy->conf, policy->file, &line) <= 0)
		return complain(complaint, ERR_CONFIG, "%s:%ld: OpenSSL cannot read this line",
		                policy->file, line);
	return ERR_OK;
}

/* Leaves nothing in the application's error queue. */
enum err host_policy_load(OSSL_LIB_CTX *context, struct host_policy **out,
                          struct complaint *complaint)
{
	*out = NULL;
	if (is_forbidden)
		return complain(complaint, ERR_CONFIG,
		                "the portable library has its own OpenSSL and cannot follow the "
		                "host's; use the packaged library");
	struct host_policy *policy = calloc(1, sizeof *policy);
	if (!policy)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	ERR_set_mark();
	enum err err = read_file(context, policy, complaint);
	if (err == ERR_OK)
		err = apply_file(context, policy, complaint);
	ERR_pop_to_mark();
	if (err == ERR_OK)
		*out = policy;
	else
		host_policy_destroy(policy);
	return err;
}

void host_policy_destroy(struct host_policy *policy)
{
	if (!policy)
		return;
	NCONF_free(policy->conf);
	OPENSSL_free(policy->file);
	free(policy);
}

const char *host_policy_file(const struct host_policy *policy)
{
	return policy->file;
}

const char *host_policy_tls_setting(const struct host_policy *policy, const char *name)
{
	return find_value(policy->conf, policy->tls_section, name);
}
