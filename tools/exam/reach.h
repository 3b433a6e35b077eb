/*
 * Connects to a member step by step, so that `craton doctor` can say which step fails: the name
 * lookup, the socket or the TLS handshake. The functions may run in any thread.
 */
#pragma once
#include "tools/exam/findings.h"
#include "common/wire/transport/channel.h"
#include "common/wire/client_config.h"
#include "common/wire/transport/socket.h"

#define DAY_S 86400

struct reach {
	const struct client_member *member;
	struct tls *tls;

	/* The time limit for each step. */
	int64_t timeout_ms;

	/* The socket addresses to which the member's host name has resolved. */
	struct resolved where;

	/* The seconds until the node's certificate expires, or 0 if that is not known. */
	int64_t certificate_seconds;

	/* The level, text and remedy of the failure, once a step has failed. */
	struct doctor_finding problem;

	/* True if the failure is no outage: one side does not accept the other. */
	bool is_refused;
};

/*
 * Tries the name lookup, the socket and the TLS handshake on a temporary connection. Returns false,
 * and sets reach->problem, if a step fails.
 */
bool reach_inspect(struct reach *reach);

/*
 * Connects to the member in the same way as the library. Call reach_inspect first. The caller
 * closes the channel. Returns NULL, and sets reach->problem, on failure.
 */
struct channel *reach_connect(struct reach *reach);

/*
 * Sets reach->problem for a peer that did not answer (`err` is ERR_TIMEOUT) or that hung up. Always
 * returns false.
 */
bool reach_fail_silent(struct reach *reach, enum err err);

/*
 * Sets reach->problem for a node that is called `name` instead of the member's name. Always returns
 * false.
 */
bool reach_fail_misnamed(struct reach *reach, const char *name);
