/* The key exchange group of a TLS connection whose handshake is complete. A group is called
 * classical if it does not use ML-KEM, so that a quantum computer could decrypt a recording of the
 * connection. */
#pragma once
#include <openssl/types.h>
#include <stdbool.h>

/* Returns OpenSSL's name of the key exchange group of `ssl`, such as "X25519MLKEM768" or "x25519".
 * The string is valid as long as `ssl`. For a Unix socket the caller passes NULL, and gets
 * "none". */
const char *tls_group_name(SSL *ssl);

/* Returns true if the key exchange of `ssl` is not post-quantum. Returns false if `ssl` is NULL,
 * which stands for a Unix socket, because no network carries such a connection. */
bool tls_is_classical(SSL *ssl);

struct channel;

/* Returns true if `channel` uses TLS with a key exchange that is not post-quantum. */
bool channel_is_classical(const struct channel *channel);
