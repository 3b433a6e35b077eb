#include "node/request/binding.h"
#include "common/base/array.h"
#include "common/wire/shared_id.h"
#include "node/request/context.h"
#include "store/bound_key.h"
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

/* This prefix keeps the HMAC's input apart from a ticket's, which begins with a version number. */
#define PURPOSE "request"

/* A sink for protobuf-c that hashes the packed bytes, so that no copy of a secret is made. */
struct hashing_buffer {
	ProtobufCBuffer base;
	EVP_MD_CTX *hash;
};

/* Like the functions of digest.h, this aborts if OpenSSL has no memory. */
static void require_success(bool has_succeeded)
{
	if (!has_succeeded)
		abort();
}

static void hash_bytes(ProtobufCBuffer *base, size_t size, const uint8_t *data)
{
	struct hashing_buffer *buffer = (struct hashing_buffer *)base;
	require_success(EVP_DigestUpdate(buffer->hash, data, size));
}

/* Hashes the fields of `request` that every attempt repeats. */
static void hash_content(const Craton__Request *request, uint8_t out[SHA256_SIZE])
{
	Craton__Request content = CRATON__REQUEST__INIT;
	content.slot = request->slot;
	content.kmip_claim = request->kmip_claim;
	content.body_case = request->body_case;
	content.hello = request->hello; /* all bodies share one pointer */

	struct hashing_buffer buffer = { { hash_bytes }, EVP_MD_CTX_new() };
	require_success(buffer.hash &&
	                EVP_DigestInit_ex2(buffer.hash, digest_algorithm("SHA256"), NULL));
	craton__request__pack_to_buffer(&content, &buffer.base);
	require_success(EVP_DigestFinal_ex(buffer.hash, out, NULL));
	EVP_MD_CTX_free(buffer.hash);
}

static void compute_digest(const struct context *context, uint8_t out[SHA256_SIZE])
{
	uint8_t hash[SHA256_SIZE];
	const struct bytes parts[] = { { PURPOSE, strlen(PURPOSE) }, { hash, sizeof hash } };
	hash_content(context->request, hash);

	if (request_type(context->request)->needs & NEEDS_SERVING) {
		/* A node serves only after its token has derived this key. */
		const struct secret *key = domain_ticket_key(context->node->domain);
		hmac_sha256(key->data, key->size, parts, COUNT(parts), out);
	} else {
		sha256(parts, COUNT(parts), out);
	}
	secret_wipe(hash, sizeof hash);
}

static const struct binding *fill_binding(struct context *context)
{
	struct binding *binding = &context->binding;
	if (binding->is_filled)
		return binding;

	binding->is_filled = true;
	binding->is_shared = shared_id_is_used(context->request);
	binding->is_in_force = directory_level(context->node->directory) >= BOUND_KEY_LEVEL;
	if (!binding->is_shared)
		compute_digest(context, binding->digest);
	return binding;
}

/* Writes the part of a bound key that names the client. */
static void mark_client(const struct identity *client, struct id *key)
{
	uint8_t *mark = key->bytes + BOUND_KEY_DIGEST_SIZE;
	uint8_t kind = (uint8_t)client->kind;
	uint8_t hash[SHA256_SIZE];

	sha256((struct bytes[]){ { &kind, 1 }, { client->name, strlen(client->name) } }, 2, hash);
	memcpy(mark, hash, ID_SIZE - BOUND_KEY_DIGEST_SIZE);

	mark[0] &= (uint8_t)~BOUND_KEY_LOCAL;
	if (client->kind == IDENTITY_LOCAL_USER)
		mark[0] |= BOUND_KEY_LOCAL;
}

struct id binding_bind(struct context *context, const struct id *key)
{
	const struct binding *binding = fill_binding(context);
	uint8_t hash[SHA256_SIZE];
	struct id bound = { { 0 } };

	sha256((struct bytes[]){ { binding->digest, SHA256_SIZE }, { key->bytes, ID_SIZE } }, 2,
	       hash);
	memcpy(bound.bytes, hash, BOUND_KEY_DIGEST_SIZE);
	if (!binding->is_shared)
		mark_client(&context->client->identity, &bound);
	return bound;
}

struct id binding_apply(struct context *context, const struct id *key)
{
	return fill_binding(context)->is_in_force ? binding_bind(context, key) : *key;
}
