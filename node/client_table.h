/* The clients that have connected to this node with a certificate, for `craton client list`. The
 * table is the node's own, and decides nothing.
 *
 * Connections change it only in memory. A thread writes it to the file `clients` in the state
 * folder: a new client, library or certificate within seconds, other times within a minute. A lost
 * or damaged file costs only the history. All functions are for any thread, and accept NULL for the
 * table. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/wire/transport/peer_certificate.h"

/* clients; a further one replaces the client that has been disconnected longest */
#define CLIENT_TABLE_MAX 4096

struct client_table;
struct client_entry;

/* An empty table. NULL without memory. */
struct client_table *client_table_create(const char *state_folder);
/* Reads the file, and starts the thread. False: there is no thread. */
bool client_table_start(struct client_table *table);
/* Ends the thread, and writes the last changes. All connections have ended by now. */
void client_table_destroy(struct client_table *table);

/* Notes a connection that was accepted. The result is for the next two functions, which accept
 * NULL: the certificate is not a client's, or all entries have connections. */
struct client_entry *client_table_connect(struct client_table *table,
                                          const struct certificate_summary *certificate,
                                          const Craton__Hello *hello, const char *origin);
/* The client has asked for the list of members, which a library of 0.1.0 cannot. */
void client_table_note_member_list(struct client_table *table, struct client_entry *entry);
void client_table_disconnect(struct client_table *table, struct client_entry *entry);

/* Fills an empty message, which the caller frees also after false: no memory. */
bool client_table_list(struct client_table *table, Craton__ClientListReply *out);
/* Adds the clients in the bytes of a file, without connections. False if they do not parse. */
bool client_table_parse(struct client_table *table, struct bytes file);
