/* Finds out which node listens at an address, without becoming its peer. */
#include "raft/peer/peers_private.h"
#include "common/wire/transport/channel.h"
#include <stdio.h>

#define PROBE_MS 3000

/* A node's port for applications passes the TLS handshake too, but sends no hello. */
static enum err exchange_hellos(struct stream *stream, uint64_t self, deadline_ms deadline)
{
	/* a node also answers a hello that is meant for another id */
	struct link_hello hello = link_hello_make(self, UINT64_MAX);
	uint8_t bytes[LINK_HELLO_SIZE];
	link_hello_write(&hello, bytes);
	enum err err = stream_write_all(stream, bytes, sizeof bytes, deadline_left(deadline));
	if (err == ERR_OK)
		err = stream_read_all(stream, bytes, sizeof bytes, deadline);
	return err == ERR_OK ? link_hello_read(bytes, &hello) : err;
}

enum err peers_probe(struct peers *peers, const struct address *address,
                     char name[IDENTITY_NAME_MAX + 1])
{
	deadline_ms deadline = deadline_in(PROBE_MS);
	struct stream stream = { NULL, -1 };
	struct identity peer = { .name = "" };
	enum err err = address_connect(address, deadline, &stream.fd);
	*name = '\0';
	if (err != ERR_OK)
		return err;
	err = tls_handshake(peers->config.tls, false, stream.fd,
	                    &(struct identity){ .kind = IDENTITY_NODE }, deadline, &stream.ssl,
	                    &peer);
	if (err == ERR_OK)
		err = exchange_hellos(&stream, peers->config.self, deadline);
	if (err == ERR_OK)
		snprintf(name, IDENTITY_NAME_MAX + 1, "%s", peer.name);
	stream_close(&stream);
	return err;
}
