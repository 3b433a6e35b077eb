/* Connecting to a member step by step, to find the step that fails: name lookup, socket, TLS
 * handshake. Any thread. */
#pragma once
#include "tools/cli/doctor/findings.h"
#include "common/wire/transport/channel.h"
#include "common/wire/client_config.h"
#include "common/wire/transport/socket.h"

#define DAY_S 86400

struct reach {
	const struct client_member *member;
	struct tls *tls;
	int64_t timeout_ms; /* for each step */
	struct resolved where;
	int64_t certificate_seconds;   /* until the node's certificate expires; 0: not known */
	struct doctor_finding problem; /* level, text and remedy, after a failure */
};

/* Tries every step on a connection of its own, which it closes. False with `problem`. */
bool reach_inspect(struct reach *reach);
/* After reach_inspect: connects as the library does. NULL with `problem`. */
struct channel *reach_connect(struct reach *reach);
/* Set `problem` for a peer that was silent or hung up, and for a node with another name. Both
 * return false. */
bool reach_fail_silent(struct reach *reach, enum err err);
bool reach_fail_misnamed(struct reach *reach, const char *name);
