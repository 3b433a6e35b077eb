/* The first exchange on a client's connection: the node decides whether it accepts the client. */
#pragma once
#include "node/server/connection.h"

/* Receives the client's first message, which must be a short Hello and arrive before the deadline,
 * and replies to it. Returns ERR_OK if the client is accepted, and has been told so. */
enum err greeting_await(struct connection *connection, struct client *client, deadline_ms deadline);

/* Returns the number under which the client takes its turns in the node's queues. Connections with
 * the same certificate name, or of the same local user, are one client. */
uint64_t greeting_number_client(const struct client *client);
