#include "common/wire/transport/revoked_keys.h"
#include "common/wire/transport/channel_private.h"
#include "common/wire/transport/peer_certificate.h"
#include "common/wire/transport/tls_private.h"
#include <string.h>

/* The list is a ring, so made-up keys cannot keep later ones out. `count` is the number of keys
 * that were ever added. */
static bool has_key_locked(const struct tls *tls, size_t count, const uint8_t *key)
{
	for (size_t i = 0; i < count && i < TLS_REVOKED_KEYS_MAX; i++)
		if (memcmp(tls->revoked_keys[i], key, SHA256_SIZE) == 0)
			return true;
	return false;
}

void revoked_keys_learn(struct channel *channel, const ProtobufCBinaryData *keys)
{
	struct tls *tls = channel->dialled_with;
	if (!tls || !keys->len)
		return;
	if (revoked_keys_check_peer(channel))
		return; /* a revoked peer's list is not trusted */

	pthread_mutex_lock(&tls->lock);
	size_t count = atomic_load(&tls->revoked_count);
	for (size_t i = 0; i < keys->len / SHA256_SIZE && i < REVOKED_KEYS_MAX; i++) {
		const uint8_t *key = keys->data + i * SHA256_SIZE;
		if (has_key_locked(tls, count, key))
			continue;
		memcpy(tls->revoked_keys[count % TLS_REVOKED_KEYS_MAX], key, SHA256_SIZE);
		count++;
	}
	atomic_store(&tls->revoked_count, count);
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
	if (!certificate)
		return false;
	if (!certificate_summarise(certificate, &peer))
		return true;

	channel->revoked_count = count;
	pthread_mutex_lock(&tls->lock);
	for (size_t i = 0; i < peer.forms.count; i++)
		if (has_key_locked(tls, count, peer.forms.hashes[i]))
			channel->is_peer_revoked = true;
	pthread_mutex_unlock(&tls->lock);
	return channel->is_peer_revoked;
}
