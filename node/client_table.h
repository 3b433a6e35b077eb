/* A table of the clients that have connected to this node with a certificate, for
 * `craton client list`. Each node has its own table, and no decision depends on it.
 *
 * Connections change the table only in memory. A thread writes it to the file `clients` in the
 * state folder. It saves a new client, library or certificate within seconds, and other changes
 * within a minute. If the file is lost or damaged, only this history is lost. Any thread may call
 * these functions, and all of them accept NULL for the table. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/wire/transport/peer_certificate.h"
#include "node/sightings.h"

/* The largest number of clients in the table. A further client replaces the one that has been
 * disconnected for the longest time. */
#define CLIENT_TABLE_MAX 4096

struct client_table;
struct client_entry;

/* Creates an empty table. Returns NULL if memory runs out. */
struct client_table *client_table_create(const char *state_folder);

/* Loads the saved clients from the state folder, and starts the thread that saves changes. Returns
 * false if the thread cannot be started. */
bool client_table_start(struct client_table *table);

/* Stops the thread, saves the last changes and frees the table. All client connections must have
 * ended before. */
void client_table_destroy(struct client_table *table);

/* Returns the sightings of certificates, which are saved and freed with the table. */
struct sightings *client_table_get_sightings(struct client_table *table);

/* Records a connection that the node has accepted from `origin`. Returns the client's entry, which
 * the connection later passes to client_table_disconnect. Returns NULL if the certificate is not a
 * client's, or if the table is full and every entry has an open connection. */
struct client_entry *client_table_connect(struct client_table *table,
                                          const struct certificate_summary *certificate,
                                          const Craton__Hello *hello, const char *origin);

/* Records that one of the client's connections has ended. `entry` may be NULL. */
void client_table_disconnect(struct client_table *table, struct client_entry *entry);

/* Adds all clients of the table to the empty message `out`. Returns false if memory runs out. The
 * caller frees the message in either case. */
bool client_table_list(struct client_table *table, Craton__ClientListReply *out);

/* Adds the clients from the contents of a saved `file` to the table, as disconnected clients.
 * Returns false if the contents cannot be parsed. */
bool client_table_parse(struct client_table *table, struct bytes file);
