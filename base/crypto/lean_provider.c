#include "base/crypto/lean_provider.h"
#include <openssl/core_dispatch.h>
#include <openssl/evp.h>
#include <openssl/provider.h>
#include <string.h>
#include <strings.h>

#define PROVIDER_NAME "craton-lean"
#define SELECTED_MAX 64

/* ---- the selection */

#define WORDS(...) (const char *const[]){ __VA_ARGS__, NULL }

/* Finite-field groups, and MACs and KDFs in the guise of keys. All types of signing keys stay, also those of a later OpenSSL. */
static const char *const unused_keys[] = { "DH", "DHX", "TLS1-PRF", "HKDF", "SCRYPT", "HMAC", "SIPHASH", "POLY1305", "CMAC", NULL };

/* Each list may be NULL. Operations without a rule keep all their algorithms. */
static const struct selection_rule {
	int operation;
	const char *const *only_names, *const *except_names, *const *only_properties;
} rules[] = {
	/* The suites of wire/transport/tls_policy.c, and the ciphers of OpenSSL's random generator. */
	{ OSSL_OP_CIPHER, .only_names = WORDS("AES-256-GCM", "AES-128-GCM", "ChaCha20-Poly1305", "AES-256-CTR", "AES-256-ECB") },
	{ OSSL_OP_MAC, .only_names = WORDS("HMAC") },
	{ OSSL_OP_KDF, .only_names = WORDS("TLS13-KDF", "HKDF") },
	{ OSSL_OP_KEYMGMT, .except_names = unused_keys },
	{ OSSL_OP_KEYEXCH, .except_names = unused_keys },
	{ OSSL_OP_SIGNATURE, .except_names = unused_keys },
	/* Signing keys: in certificates, in PKCS #8 and in the traditional form. */
	{ OSSL_OP_DECODER, .except_names = WORDS("DH", "DHX", "X25519", "X448"),
	  .only_properties = WORDS("input=pem", "structure=SubjectPublicKeyInfo", "structure=PrivateKeyInfo", "structure=type-specific") },
};
#define RULE_COUNT (sizeof rules / sizeof *rules)

static bool has_any_word(const char *text, const char *separator, const char *const *words)
{
	while (*text) {
		size_t size = strcspn(text, separator);
		for (const char *const *word = words; *word; word++)
			if (strlen(*word) == size && strncasecmp(text, *word, size) == 0)
				return true;
		text += text[size] ? size + 1 : size;
	}
	return false;
}

static bool is_selected(const struct selection_rule *rule, const OSSL_ALGORITHM *algorithm)
{
	return (!rule->only_names || has_any_word(algorithm->algorithm_names, ":", rule->only_names)) &&
	       (!rule->except_names || !has_any_word(algorithm->algorithm_names, ":", rule->except_names)) &&
	       (!rule->only_properties || has_any_word(algorithm->property_definition, ",", rule->only_properties));
}

/* The default provider's functions and lists are the same in every context, so these are set once and never change. */
static OSSL_FUNC_provider_query_operation_fn *query_default;
static OSSL_FUNC_provider_get_capabilities_fn *get_default_capabilities;
static const OSSL_ALGORITHM *lists[RULE_COUNT];
static OSSL_ALGORITHM selected[RULE_COUNT][SELECTED_MAX + 1];
/* The default provider's own state in the context that is being set up. Its algorithms get it as ours. */
static void *loading_state;

/* Returns `out`, or the whole list if the selection does not fit. */
static const OSSL_ALGORITHM *select_algorithms(const struct selection_rule *rule, OSSL_ALGORITHM *out)
{
	int no_cache = 0;
	size_t count = 0;
	const OSSL_ALGORITHM *all = query_default(loading_state, rule->operation, &no_cache);
	for (const OSSL_ALGORITHM *algorithm = all; algorithm && algorithm->algorithm_names; algorithm++) {
		if (!is_selected(rule, algorithm))
			continue;
		if (count == SELECTED_MAX)
			return all;
		out[count++] = *algorithm;
	}
	return out;
}

static bool read_default_provider(const OSSL_PROVIDER *provider)
{
	loading_state = OSSL_PROVIDER_get0_provider_ctx(provider);
	if (lists[RULE_COUNT - 1])
		return true;
	for (const OSSL_DISPATCH *entry = OSSL_PROVIDER_get0_dispatch(provider); entry->function_id; entry++) {
		if (entry->function_id == OSSL_FUNC_PROVIDER_QUERY_OPERATION)
			query_default = OSSL_FUNC_provider_query_operation(entry);
		if (entry->function_id == OSSL_FUNC_PROVIDER_GET_CAPABILITIES)
			get_default_capabilities = OSSL_FUNC_provider_get_capabilities(entry);
	}
	if (!query_default || !get_default_capabilities)
		return false;
	for (size_t i = 0; i < RULE_COUNT; i++)
		lists[i] = select_algorithms(&rules[i], selected[i]);
	return true;
}

/* ---- the provider (provider-base(7)) */

static const OSSL_ALGORITHM *query_operation(void *state, int operation, int *no_cache)
{
	const OSSL_ALGORITHM *all = query_default(state, operation, no_cache);
	for (size_t i = 0; i < RULE_COUNT; i++)
		if (rules[i].operation == operation)
			return lists[i];
	return all;
}

static int get_capabilities(void *state, const char *capability, OSSL_CALLBACK *callback, void *argument)
{
	return get_default_capabilities(state, capability, callback, argument);
}

static int init_provider(const OSSL_CORE_HANDLE *handle, const OSSL_DISPATCH *core, const OSSL_DISPATCH **out, void **state)
{
	static const OSSL_DISPATCH functions[] = {
		{ OSSL_FUNC_PROVIDER_QUERY_OPERATION, (void (*)(void))query_operation },
		{ OSSL_FUNC_PROVIDER_GET_CAPABILITIES, (void (*)(void))get_capabilities },
		{ 0, NULL },
	};
	(void)handle;
	(void)core;
	*out = functions;
	*state = loading_state;
	return 1;
}

/* The default provider is loaded into the same context, because its algorithms fetch others from there. Once unloaded it is no longer searched, but it
 * works as long as one of its methods is held. */
bool lean_provider_load(OSSL_LIB_CTX *context, struct lean_provider *lean)
{
	*lean = (struct lean_provider){ .provider = NULL };
	OSSL_PROVIDER *whole = OSSL_PROVIDER_load(context, "default");
	if (!whole)
		return false;
	lean->anchor = EVP_ASYM_CIPHER_fetch(context, "RSA", NULL);
	bool is_read = lean->anchor && read_default_provider(whole);
	OSSL_PROVIDER_unload(whole);
	if (is_read && OSSL_PROVIDER_add_builtin(context, PROVIDER_NAME, init_provider))
		lean->provider = OSSL_PROVIDER_load(context, PROVIDER_NAME);
	return lean->provider != NULL;
}

void lean_provider_unload(struct lean_provider *lean)
{
	if (lean->provider)
		OSSL_PROVIDER_unload(lean->provider);
	EVP_ASYM_CIPHER_free(lean->anchor);
}
