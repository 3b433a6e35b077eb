#include "node/request/ticket.h"
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "store/slot/ended_logins.h"
#include <assert.h>
#include <string.h>

#define TICKET_VERSION 1
#define TICKET_VERSION_MARKED 2
#define BODY_SIZE (TICKET_SIZE - SHA256_SIZE)
#define NAME_DIGEST_SIZE 16

static void name_digest(const struct identity *client, uint8_t out[NAME_DIGEST_SIZE])
{
	uint8_t digest[SHA256_SIZE];
	sha256(&(struct bytes){ client->name, strlen(client->name) }, 1, digest);
	memcpy(out, digest, NAME_DIGEST_SIZE);
}

static void body_mac(const struct secret *key, const uint8_t *body, uint8_t mac[SHA256_SIZE])
{
	hmac_sha256(key->data, key->size, &(struct bytes){ body, BODY_SIZE }, 1, mac);
}

void ticket_make(const struct secret *key, const struct identity *client, const struct ticket *ticket,
                 uint8_t out[TICKET_SIZE])
{
	struct buf body;
	uint8_t name[NAME_DIGEST_SIZE];

	name_digest(client, name);
	buf_init(&body, BODY_SIZE);
	buf_add_u8(&body, TICKET_VERSION_MARKED);
	buf_add_u8(&body, (uint8_t)ticket->role);
	buf_add_u32(&body, ticket->slot);
	buf_add_u64(&body, ticket->logins);
	buf_add_u8(&body, (uint8_t)client->kind);
	buf_add(&body, name, sizeof name);
	buf_add_u64(&body, ticket->index);
	buf_add_u64(&body, ticket->mark);
	assert(!body.failed && body.size == BODY_SIZE);
	memcpy(out, body.data, BODY_SIZE);
	body_mac(key, out, out + BODY_SIZE);
	buf_finish(&body);
}

static bool same_client(const struct identity *client, enum identity_kind kind, const uint8_t *name)
{
	uint8_t ours[NAME_DIGEST_SIZE];
	if ((client->kind == IDENTITY_LOCAL_USER) != (kind == IDENTITY_LOCAL_USER))
		return true;
	name_digest(client, ours);
	return client->kind == kind && memcmp(ours, name, sizeof ours) == 0;
}

/* A ticket of version 1 has only a local user's id, whose name may differ from host to host. */
static uint64_t derive_mark(enum identity_kind kind, const uint8_t *name)
{
	static const struct identity root = { IDENTITY_LOCAL_USER, "uid:0" };
	if (kind == IDENTITY_LOCAL_USER)
		return same_client(&root, kind, name) ? LOGIN_MARK_OWN : LOGIN_MARK_ANY_USER;

	struct cursor cursor = cursor_over(name, NAME_DIGEST_SIZE);
	return cursor_u64(&cursor);
}

enum err ticket_check(const struct secret *key, const struct identity *client, const void *data, size_t size,
                      struct ticket *out)
{
	uint8_t mac[SHA256_SIZE];
	if (size != TICKET_SIZE)
		return ERR_REFUSED;
	body_mac(key, data, mac);
	if (!secret_equal(mac, sizeof mac, (const uint8_t *)data + BODY_SIZE, SHA256_SIZE))
		return ERR_REFUSED;

	struct cursor cursor = cursor_over(data, BODY_SIZE);
	uint8_t version = cursor_u8(&cursor);
	out->role = (Craton__Role)cursor_u8(&cursor);
	out->slot = cursor_u32(&cursor);
	out->logins = cursor_u64(&cursor);
	enum identity_kind kind = (enum identity_kind)cursor_u8(&cursor);
	const uint8_t *name = cursor_bytes(&cursor, NAME_DIGEST_SIZE);
	bool is_marked = version == TICKET_VERSION_MARKED;
	out->index = is_marked ? cursor_u64(&cursor) : 0;
	out->mark = is_marked ? cursor_u64(&cursor) : derive_mark(kind, name);
	return (is_marked || version == TICKET_VERSION) && same_client(client, kind, name) ? ERR_OK : ERR_REFUSED;
}
