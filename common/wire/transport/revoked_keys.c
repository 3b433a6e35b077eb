#include "common/wire/transport/revoked_keys.h"
#include "common/wire/transport/channel_private.h"
#include "common/wire/transport/peer_certificate.h"
#include "common/wire/transport/tls_private.h"
#include <stdio.h>
#include <string.h>

/* ---- the reports. The caller holds the lock of their struct tls. */

static uint64_t node_bit(size_t node)
{
	return UINT64_C(1) << node;
}

/* Returns the number of the node `name`. If the table is full, further nodes share its last row. */
static size_t add_node(struct revocation_reports *reports, const char *name)
{
	for (size_t i = 0; i < reports->node_count; i++)
		if (strcmp(reports->nodes[i].name, name) == 0)
			return i;

	if (reports->node_count < TLS_REPORTERS_MAX)
		reports->node_count++;

	size_t node = reports->node_count - 1;
	snprintf(reports->nodes[node].name, sizeof reports->nodes[node].name, "%s", name);
	return node;
}

static struct reported_key *find_key(struct revocation_reports *reports, const uint8_t *hash)
{
	for (size_t i = 0; i < reports->key_count && i < TLS_REVOKED_KEYS_MAX; i++)
		if (memcmp(reports->keys[i].hash, hash, SHA256_SIZE) == 0)
			return &reports->keys[i];
	return NULL;
}

/* Returns true if the report is new. The list is a ring, so made-up keys cannot keep later ones
 * out. */
static bool add_report(struct revocation_reports *reports, size_t node, const uint8_t *hash)
{
	struct reported_key *key = find_key(reports, hash);
	if (!key) {
		key = &reports->keys[reports->key_count++ % TLS_REVOKED_KEYS_MAX];
		memcpy(key->hash, hash, SHA256_SIZE);
		key->reporters = 0;
	}

	bool is_new = !(key->reporters & node_bit(node));
	key->reporters |= node_bit(node);
	return is_new;
}

/* Returns the nodes that have reported the key which `node` has shown last. */
static uint64_t find_reporters(struct revocation_reports *reports, size_t node)
{
	const struct key_forms *forms = &reports->nodes[node].key;
	uint64_t reporters = 0;

	for (size_t i = 0; i < forms->count; i++) {
		const struct reported_key *key = find_key(reports, forms->hashes[i]);
		if (key)
			reporters |= key->reporters;
	}
	return reporters & ~reports->ignored;
}

/* ---- channels */

void revoked_keys_learn(struct channel *channel, const ProtobufCBinaryData *keys)
{
	struct tls *tls = channel->dialled_with;
	if (!tls || !keys->len)
		return;
	if (revoked_keys_check_peer(channel))
		return; /* a revoked peer's list is not trusted */

	pthread_mutex_lock(&tls->lock);
	size_t node = add_node(&tls->reports, channel->peer.name);
	for (size_t i = 0; i < keys->len / SHA256_SIZE && i < REVOKED_KEYS_MAX; i++)
		if (add_report(&tls->reports, node, keys->data + i * SHA256_SIZE))
			atomic_fetch_add(&tls->revoked_count, 1);
	pthread_mutex_unlock(&tls->lock);
}

bool revoked_keys_check_peer(struct channel *channel)
{
	struct tls *tls = channel->dialled_with;
	size_t count = tls ? atomic_load(&tls->revoked_count) : 0;
	struct certificate_summary peer;
	if (count == channel->revoked_count)
		return channel->is_peer_revoked;

	const X509 *certificate = channel->ssl ? SSL_get0_peer_certificate(channel->ssl) : NULL;
	if (!tls || !certificate)
		return false;
	if (!certificate_summarise(certificate, &peer))
		return true;

	channel->revoked_count = count;
	pthread_mutex_lock(&tls->lock);
	size_t node = add_node(&tls->reports, channel->peer.name);
	tls->reports.nodes[node].key = peer.forms;
	channel->is_peer_revoked = find_reporters(&tls->reports, node) != 0;
	pthread_mutex_unlock(&tls->lock);
	return channel->is_peer_revoked;
}

bool revoked_keys_has_lone_report(struct tls *tls, const char *name)
{
	struct revocation_reports *reports = &tls->reports;
	bool has_one = false;

	pthread_mutex_lock(&tls->lock);
	size_t node = add_node(reports, name);
	for (size_t i = 0; i < reports->node_count; i++)
		has_one |= i != node && find_reporters(reports, i) == node_bit(node);
	pthread_mutex_unlock(&tls->lock);
	return has_one;
}

void revoked_keys_ignore_node(struct tls *tls, const char *name)
{
	pthread_mutex_lock(&tls->lock);
	tls->reports.ignored |= node_bit(add_node(&tls->reports, name));
	atomic_fetch_add(&tls->revoked_count, 1);
	pthread_mutex_unlock(&tls->lock);
}
