/* The node's doors: listening sockets, and a thread for each connection that came through one. */
#pragma once
#include "common/base/clock.h"
#include "common/base/err.h"
#include <stdbool.h>

struct connection;
struct node;
struct node_config;
struct server;

/* Binds what [listen] names; connections before server_start are refused. ERR_CONFIG with a line (address in use …), unless `is_patient`:
 * then a started server retries what can't be bound yet. */
enum err server_open(const struct node_config *config, bool is_patient, struct server **out, struct complaint *complaint);
/* Lets clients in. */
enum err server_start(struct server *server, struct node *node, struct complaint *complaint);
/* Lets no more in, closes the idle, waits for calls in progress and open multi-part operations until the deadline and then cuts them off. false if
 * a call was still in the token's hands a little later: then nothing it may touch may be freed. */
bool server_stop(struct server *server, deadline_ms deadline);
/* The connection has said who it is: is there a place for one more client, or has the one that has asked nothing for longest given it up? Some
 * more places are kept for administrators. From the connection's own thread. */
bool server_accept_client(struct server *server, struct connection *connection, bool may_administer);
void server_close(struct server *server); /* accepts NULL; only after server_stop, or before server_start */
