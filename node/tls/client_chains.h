/* The certificate chains with which clients have connected since the node started, with one entry
 * for each pair of client identity and issuer. `craton` reads them to name the clients that a
 * change of the certificate authority would lock out. Any thread may call these functions. */
#pragma once
#include "common/wire/transport/peer_certificate.h"

/* The largest number of entries. A further entry replaces the oldest one that has no open
 * connection. */
#define CLIENT_CHAINS_MAX 1024

struct client_chains;
struct client_chain;

/* Creates an empty table of chains. Returns NULL if memory runs out. */
struct client_chains *client_chains_create(void);

/* Frees the table with all its entries. Accepts NULL. */
void client_chains_destroy(struct client_chains *chains);

/* Records the certificate chain of a new connection, and counts the connection as open. Returns the
 * entry, which the connection later passes to client_chains_close. Returns NULL if an argument is
 * NULL, or if the table is full and every entry has an open connection. */
struct client_chain *client_chains_open(struct client_chains *chains,
                                        const struct peer_certificate *peer);

/* Counts one connection of `entry` as closed. The entry stays in the table. Accepts NULL. */
void client_chains_close(struct client_chain *entry);

/* Appends every recorded chain, with its number of open connections, to out->clients. Returns false
 * if memory runs out. The caller frees the message in either case. */
bool client_chains_report(struct client_chains *chains, Craton__TlsState *out);
