#include "common/base/crypto/digest.h"
#include <assert.h>
#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/provider.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define ALGORITHMS_MAX 16

/* Everything fetched, once; the pointer is set when all of it is there. */
struct library {
	struct library *parents; /* kept, for a leak checker's sake */
	OSSL_LIB_CTX *context;
	struct host_policy *host;
	OSSL_PROVIDER *provider; /* the default one; NULL with `host` */
	EVP_MD *sha256;
	EVP_MAC *hmac;
	struct {
		char name[24];
		EVP_MD *md;
	} algorithms[ALGORITHMS_MAX];
	size_t algorithm_count;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static _Atomic(struct library *) library;
static struct library *parents; /* and those that were replaced */
static atomic_bool has_hmac_without_restart; /* in any library so far: its contexts may still be in use */

static void must(bool done)
{
	if (!done)
		abort(); /* no memory, or an OpenSSL without SHA-256 */
}

static void library_destroy(struct library *lib)
{
	if (!lib)
		return;
	for (size_t i = 0; i < lib->algorithm_count; i++)
		EVP_MD_free(lib->algorithms[i].md);
	EVP_MAC_free(lib->hmac);
	EVP_MD_free(lib->sha256);
	if (lib->provider)
		OSSL_PROVIDER_unload(lib->provider);
	host_policy_destroy(lib->host);
	OSSL_LIB_CTX_free(lib->context);
	free(lib);
}

static EVP_MAC_CTX *start_hmac(EVP_MAC *hmac, const void *key, size_t key_size)
{
	char digest[] = "SHA256";
	OSSL_PARAM params[] = {
		OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest, 0),
		OSSL_PARAM_construct_end(),
	};
	EVP_MAC_CTX *mac = EVP_MAC_CTX_new(hmac);
	/* A NULL key would mean "the key of before"; an empty one is a key. */
	if (mac && EVP_MAC_init(mac, key_size ? key : "", key_size, params))
		return mac;
	EVP_MAC_CTX_free(mac);
	return NULL;
}

/* Before OpenSSL 3.0.3, as in Ubuntu 22.04, EVP_MAC_init without a key reports success and does nothing. The provider's version decides, so it is tried. */
static bool can_restart_hmac(EVP_MAC *hmac)
{
	uint8_t key[SHA256_SIZE] = { 0 }, first[SHA256_SIZE], second[SHA256_SIZE];
	size_t size = 0;
	EVP_MAC_CTX *mac = start_hmac(hmac, key, sizeof key);
	bool is_same = mac && EVP_MAC_final(mac, first, &size, sizeof first) && EVP_MAC_init(mac, NULL, 0, NULL) &&
	               EVP_MAC_final(mac, second, &size, sizeof second) && memcmp(first, second, sizeof first) == 0;
	EVP_MAC_CTX_free(mac);
	return is_same;
}

static bool fetch_essentials(struct library *lib)
{
	ERR_set_mark();
	lib->sha256 = EVP_MD_fetch(lib->context, "SHA256", NULL);
	lib->hmac = EVP_MAC_fetch(lib->context, "HMAC", NULL);
	if (lib->hmac && !can_restart_hmac(lib->hmac))
		has_hmac_without_restart = true;
	ERR_pop_to_mark();
	return lib->sha256 && lib->hmac;
}

static struct library *library_create_empty(void)
{
	struct library *made = calloc(1, sizeof *made);
	must(made);
	must((made->context = OSSL_LIB_CTX_new()) != NULL);
	return made;
}

/* A context that is not the process's default reads no configuration; its provider has to be named. */
static struct library *library_create(void)
{
	struct library *made = library_create_empty();
	made->provider = OSSL_PROVIDER_load(made->context, "default");
	must(made->provider && fetch_essentials(made));
	return made;
}

static enum err library_create_for_host(struct library **out, struct complaint *complaint)
{
	struct library *made = library_create_empty();
	enum err err = host_policy_load(made->context, &made->host, complaint);
	if (err == ERR_OK && !fetch_essentials(made))
		err = complain(complaint, ERR_CONFIG, "%s: no provider that it activates has SHA-256 and HMAC with its default_properties", host_policy_file(made->host));
	if (err == ERR_OK)
		*out = made;
	else
		library_destroy(made);
	return err;
}

/* A worker that has given up its rights may be unable to read the host's files. It then takes its parent's context. */
static struct library *library_create_like_parent(void)
{
	struct library *made = parents;
	if (!parents || !parents->host)
		return library_create();
	if (library_create_for_host(&made, &(struct complaint){ "" }) != ERR_OK)
		parents = made->parents;
	return made;
}

static struct library *library_get(void)
{
	struct library *found = library;
	if (found)
		return found;
	pthread_mutex_lock(&lock);
	if (!library)
		library = library_create_like_parent();
	found = library;
	pthread_mutex_unlock(&lock);
	return found;
}

static void library_retire(struct library *old)
{
	if (!old)
		return;
	old->parents = parents;
	parents = old;
}

static bool follows_host_locked(void)
{
	const struct library *latest = library ? library : parents;
	return latest && latest->host;
}

enum err digest_follow_host(struct complaint *complaint)
{
	struct library *made = NULL;
	pthread_mutex_lock(&lock);
	enum err err = follows_host_locked() ? ERR_OK : library_create_for_host(&made, complaint);
	if (made)
		library_retire(atomic_exchange(&library, made));
	pthread_mutex_unlock(&lock);
	return err;
}

/* An application that computes nothing here is spared the context. */
const struct host_policy *digest_host_policy(void)
{
	pthread_mutex_lock(&lock);
	bool follows_host = follows_host_locked();
	pthread_mutex_unlock(&lock);
	return follows_host ? library_get()->host : NULL;
}

OSSL_LIB_CTX *digest_context(void)
{
	return library_get()->context;
}

void digest_release(void)
{
	pthread_mutex_lock(&lock);
	struct library *old = atomic_exchange(&library, NULL);
	pthread_mutex_unlock(&lock);
	library_destroy(old);
}

void digest_leave_to_parent(void)
{
	library_retire(atomic_exchange(&library, NULL));
	pthread_mutex_init(&lock, NULL);
}

static EVP_MD *algorithm_find_locked(struct library *lib, const char *name)
{
	for (size_t i = 0; i < lib->algorithm_count; i++)
		if (strcasecmp(lib->algorithms[i].name, name) == 0)
			return lib->algorithms[i].md;
	return NULL;
}

/* An unknown name must leave no trace in the application's error queue. */
static EVP_MD *algorithm_fetch_locked(struct library *lib, const char *name)
{
	if (lib->algorithm_count == ALGORITHMS_MAX || strlen(name) >= sizeof lib->algorithms[0].name)
		return NULL;
	ERR_set_mark();
	EVP_MD *md = EVP_MD_fetch(lib->context, name, NULL);
	ERR_pop_to_mark();
	if (!md)
		return NULL;
	memcpy(lib->algorithms[lib->algorithm_count].name, name, strlen(name) + 1);
	lib->algorithms[lib->algorithm_count++].md = md;
	return md;
}

const EVP_MD *digest_algorithm(const char *name)
{
	struct library *lib = library_get();
	pthread_mutex_lock(&lock);
	EVP_MD *md = algorithm_find_locked(lib, name);
	if (!md)
		md = algorithm_fetch_locked(lib, name);
	pthread_mutex_unlock(&lock);
	return md;
}

void sha256(const struct bytes *parts, size_t count, uint8_t out[SHA256_SIZE])
{
	EVP_MD_CTX *md = EVP_MD_CTX_new();
	must(md && EVP_DigestInit_ex2(md, library_get()->sha256, NULL));
	for (size_t i = 0; i < count; i++)
		must(EVP_DigestUpdate(md, parts[i].data, parts[i].size));
	must(EVP_DigestFinal_ex(md, out, NULL));
	EVP_MD_CTX_free(md);
}

/* No more than OpenSSL's own object, under a name of ours. */
static EVP_MAC_CTX *context_of(const struct hmac *hmac)
{
	return (EVP_MAC_CTX *)(uintptr_t)hmac;
}

struct hmac *hmac_create(const void *key, size_t key_size)
{
	EVP_MAC_CTX *mac = start_hmac(library_get()->hmac, key, key_size);
	must(mac);
	return (struct hmac *)mac;
}

struct hmac *hmac_copy(const struct hmac *hmac)
{
	EVP_MAC_CTX *copy = EVP_MAC_CTX_dup(context_of(hmac));
	must(copy);
	return (struct hmac *)copy;
}

void hmac_destroy(struct hmac *hmac)
{
	EVP_MAC_CTX_free(context_of(hmac));
}

static void finish(EVP_MAC_CTX *mac, const struct bytes *parts, size_t count, uint8_t out[SHA256_SIZE])
{
	size_t size = 0;
	for (size_t i = 0; i < count; i++)
		must(EVP_MAC_update(mac, parts[i].data, parts[i].size));
	must(EVP_MAC_final(mac, out, &size, SHA256_SIZE) && size == SHA256_SIZE);
}

void hmac_make(struct hmac *hmac, const struct bytes *parts, size_t count, uint8_t out[SHA256_SIZE])
{
	struct hmac *copy = has_hmac_without_restart ? hmac_copy(hmac) : NULL;
	EVP_MAC_CTX *mac = context_of(copy ? copy : hmac);
	must(EVP_MAC_init(mac, NULL, 0, NULL));
	finish(mac, parts, count, out);
	hmac_destroy(copy);
}

void hmac_sha256(const void *key, size_t key_size, const struct bytes *parts, size_t count,
                 uint8_t out[SHA256_SIZE])
{
	struct hmac *hmac = hmac_create(key, key_size);
	finish(context_of(hmac), parts, count, out);
	hmac_destroy(hmac);
}

/* RFC 5869: PRK = HMAC-Hash(salt, IKM); T(n) = HMAC-Hash(PRK, T(n-1) | info | n) */
void hkdf_sha256(const void *key, size_t key_size, const void *salt, size_t salt_size,
                 const char *info, uint8_t *out, size_t out_size)
{
	uint8_t prk[SHA256_SIZE], block[SHA256_SIZE];
	assert(out_size <= 255 * SHA256_SIZE);
	/* HMAC pads a short key with zeros (RFC 2104). A FIPS provider refuses one, although a salt is no secret. */
	uint8_t padded[SHA256_SIZE] = { 0 };
	bool is_short = salt_size < sizeof padded;
	if (is_short && salt_size)
		memcpy(padded, salt, salt_size);
	hmac_sha256(is_short ? padded : salt, is_short ? sizeof padded : salt_size, &(struct bytes){ key, key_size }, 1, prk);
	for (unsigned n = 1; out_size; n++) {
		uint8_t number = (uint8_t)n;
		struct bytes parts[] = {
			{ block, n == 1 ? 0 : sizeof block }, { info, strlen(info) }, { &number, 1 },
		};
		hmac_sha256(prk, sizeof prk, parts, 3, block);
		size_t size = out_size < sizeof block ? out_size : sizeof block;
		memcpy(out, block, size);
		out += size;
		out_size -= size;
	}
	OPENSSL_cleanse(prk, sizeof prk);
	OPENSSL_cleanse(block, sizeof block);
}
