/* The address at which a node listens, and its text forms: "unix:/path", "host:port" and
 * "[::1]:port". */
#pragma once
#include "common/base/err.h"
#include <stdbool.h>
#include <stdint.h>

/* The default TCP port for connections between nodes. */
#define RAFT_PORT 7410

/* The default TCP port for connections from clients. */
#define CLIENT_PORT 7400

struct address {
	bool is_unix;

	/* The host's name or IP address. If `is_unix` is true, this is the path of the socket. */
	char host[256];

	uint16_t port;
};

/* Parses `text`, which must be "unix:/path", "host:port" or "[::1]:port". For any other text it
 * returns ERR_CONFIG, and writes a message to `complaint` that shows the valid forms. */
enum err address_parse(struct address *address, const char *text, struct complaint *complaint);

/* Parses an address that a user gave in an option or a setting. It accepts the forms of
 * address_parse, and also a host without a port ("host", "::1" or "[::1]"), which gets the default
 * `port`. */
enum err address_parse_given(struct address *address, const char *text, uint16_t port,
                             struct complaint *complaint);

/* Parses `text` as a decimal port number. Returns false unless it is a number from 0 to 65535. */
bool address_parse_port(const char *text, uint16_t *out);

#define ADDRESS_TEXT_SIZE 272

/* Writes `address` into `text`, in the form that address_parse reads. */
void address_text(const struct address *address, char text[ADDRESS_TEXT_SIZE]);
