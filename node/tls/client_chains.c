#include "node/tls/client_chains.h"
#include "common/base/crypto/asn1_string.h"
#include "node/message.h"
#include "common/wire/transport/pem.h"
#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#define CHAIN_SIZE_MAX (32u << 10) /* bytes in PEM form */

struct client_chain {
	char identity[IDENTITY_TEXT_SIZE];
	uint8_t issuer[SHA256_SIZE];
	struct buf text;      /* the PEM chain of the latest connection */
	int64_t connected_ms; /* the wall clock time of that connection */
	/* The number of open connections. It is incremented only under the lock. */
	atomic_uint connections;
};

struct client_chains {
	pthread_mutex_t lock;
	size_t count;
	struct client_chain entries[CLIENT_CHAINS_MAX];
};

struct client_chains *client_chains_create(void)
{
	struct client_chains *chains = calloc(1, sizeof *chains);
	if (chains)
		pthread_mutex_init(&chains->lock, NULL);
	return chains;
}

void client_chains_destroy(struct client_chains *chains)
{
	if (!chains)
		return;

	for (size_t i = 0; i < chains->count; i++)
		buf_finish(&chains->entries[i].text);
	pthread_mutex_destroy(&chains->lock);
	free(chains);
}

/* Computes a hash that identifies the certificate's issuer. It covers the issuer's key identifier
 * as well as its name, because two authorities may have the same name. */
static void hash_issuer(X509 *certificate, uint8_t out[SHA256_SIZE])
{
	const ASN1_OCTET_STRING *key = X509_get0_authority_key_id(certificate);
	const unsigned char *name = NULL;
	size_t name_size = 0;
	X509_NAME_get0_der(X509_get_issuer_name(certificate), &name, &name_size);

	struct bytes parts[] = { { name, name_size },
		                 key ? asn1_string_get_bytes(key) : (struct bytes){} };
	sha256(parts, key ? 2 : 1, out);
}

/* Returns the entry for this identity and issuer. If there is none, returns an unused entry, or
 * else the oldest without an open connection, or NULL. */
static struct client_chain *find_entry_locked(struct client_chains *chains, const char *identity,
                                              const uint8_t issuer[SHA256_SIZE])
{
	struct client_chain *oldest = NULL;
	for (size_t i = 0; i < chains->count; i++) {
		struct client_chain *entry = &chains->entries[i];
		if (strcmp(entry->identity, identity) == 0 &&
		    memcmp(entry->issuer, issuer, SHA256_SIZE) == 0)
			return entry;
		if (!entry->connections && (!oldest || entry->connected_ms < oldest->connected_ms))
			oldest = entry;
	}

	return chains->count < CLIENT_CHAINS_MAX ? &chains->entries[chains->count++] : oldest;
}

static void fill_entry_locked(struct client_chain *entry, const struct peer_certificate *peer,
                              const uint8_t issuer[SHA256_SIZE])
{
	STACK_OF(X509) *chain = peer->sent ? sk_X509_dup(peer->sent) : sk_X509_new_null();
	memcpy(entry->identity, peer->summary.identity, sizeof entry->identity);
	memcpy(entry->issuer, issuer, SHA256_SIZE);

	buf_finish(&entry->text);
	buf_init(&entry->text, CHAIN_SIZE_MAX);
	if (chain && sk_X509_unshift(chain, peer->certificate))
		pem_write_certificates(&entry->text, chain);
	sk_X509_free(chain);
}

struct client_chain *client_chains_open(struct client_chains *chains,
                                        const struct peer_certificate *peer)
{
	uint8_t issuer[SHA256_SIZE];
	if (!chains || !peer)
		return NULL;

	hash_issuer(peer->certificate, issuer);
	pthread_mutex_lock(&chains->lock);
	struct client_chain *entry = find_entry_locked(chains, peer->summary.identity, issuer);
	if (entry) {
		fill_entry_locked(entry, peer, issuer);
		entry->connected_ms = clock_wall_ms();
		entry->connections++;
	}
	pthread_mutex_unlock(&chains->lock);
	return entry;
}

void client_chains_close(struct client_chain *entry)
{
	if (entry)
		entry->connections--;
}

static bool report_entry_locked(const struct client_chain *entry, Craton__TlsState *out)
{
	Craton__TlsClient *client = MESSAGE_APPEND(out, clients);
	if (!client)
		return false;

	client->connections = entry->connections;
	client->connected_ms = entry->connected_ms;
	client->chain = strndup((const char *)entry->text.data, entry->text.size);
	return client->chain != NULL;
}

bool client_chains_report(struct client_chains *chains, Craton__TlsState *out)
{
	bool has_memory = true;
	pthread_mutex_lock(&chains->lock);
	for (size_t i = 0; has_memory && i < chains->count; i++)
		has_memory = !chains->entries[i].text.size ||
		             report_entry_locked(&chains->entries[i], out);
	pthread_mutex_unlock(&chains->lock);
	return has_memory;
}
