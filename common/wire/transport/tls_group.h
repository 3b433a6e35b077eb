/* The key exchange of a TLS connection whose handshake is done. It is classical if a quantum
 * computer could decrypt a recording of the connection. */
#pragma once
#include <openssl/types.h>
#include <stdbool.h>

/* OpenSSL's name of the group, such as "X25519MLKEM768" or "x25519". Valid as long as `ssl`.
 * `ssl` is NULL for a Unix socket, which no network carries: its group is "none", and it is not
 * classical. */
const char *tls_group_name(SSL *ssl);
bool tls_is_classical(SSL *ssl);

struct channel;
bool channel_is_classical(const struct channel *channel);
