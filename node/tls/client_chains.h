/* The authorities under which clients have connected since the node started: one entry for each
 * identity and issuer. `craton` reads them to name the clients that a change of authority would cut
 * off.
 *
 * Safe from many threads. */
#pragma once
#include "common/wire/transport/peer_certificate.h"

/* entries; beyond it the oldest one without an open connection is replaced */
#define CLIENT_CHAINS_MAX 1024

struct client_chains;
struct client_chain;

struct client_chains *client_chains_create(void);         /* NULL without memory */
void client_chains_destroy(struct client_chains *chains); /* accepts NULL */

/* Counts an open connection. NULL if it is not counted: there is no room, or an argument is
 * NULL. */
struct client_chain *client_chains_open(struct client_chains *chains,
                                        const struct peer_certificate *peer);
void client_chains_close(struct client_chain *entry); /* accepts NULL */

/* Sets out->clients, which the caller frees also after a failure. False without memory. */
bool client_chains_report(struct client_chains *chains, Craton__TlsState *out);
