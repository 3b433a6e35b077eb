/* Where a node listens: "unix:/path", "host:port", "[::1]:port". */
#pragma once
#include "common/base/err.h"
#include <stdbool.h>
#include <stdint.h>

#define RAFT_PORT 7410
#define CLIENT_PORT 7400

struct address {
	bool is_unix;
	char host[256]; /* or the socket's path */
	uint16_t port;
};
/* ERR_CONFIG with a complaint that shows the forms. */
enum err address_parse(struct address *address, const char *text, struct complaint *complaint);
/* For every option and setting: the same forms, and also "host", "::1" and "[::1]", which get
 * `port`. */
enum err address_parse_given(struct address *address, const char *text, uint16_t port,
                             struct complaint *complaint);
/* 0 to 65535. */
bool address_parse_port(const char *text, uint16_t *out);
/* The text that address_parse reads. */
#define ADDRESS_TEXT_SIZE 272
void address_text(const struct address *address, char text[ADDRESS_TEXT_SIZE]);
