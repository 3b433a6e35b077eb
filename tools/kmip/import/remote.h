/* The client's side of KMIP 1.0 to 1.4 (sections 6 and 7). It writes requests with one batch item,
 * and checks the replies. A callback carries the messages, so this file uses no socket. */
#pragma once
#include "common/base/secret.h"
#include "tools/kmip/service/message/protocol.h"
#include "tools/kmip/service/message/ttlv.h"

/* The sizes of the largest request and of the largest reply, in bytes. */
#define REMOTE_REQUEST_SIZE_MAX (1 << 20)
#define REMOTE_REPLY_SIZE_MAX (32 << 20)

/* A KMIP server, as its client sees it. The caller sets the fields up to `password`, zeroes the
 * others, and finally calls remote_finish. */
struct kmip_remote {
	/* Sends `request`, and appends the whole reply to the empty `reply`. Returns ERR_CLOSED if
	 * the server closed the connection instead of replying, and may accept another request.
	 * Never returns ERR_REFUSED. */
	enum err (*exchange)(void *context, struct bytes request, struct buf *reply,
	                     struct complaint *complaint);

	void *context;

	/* The minor number x of the KMIP version 1.x of the requests. */
	int minor;

	/* The credential for each request. Each part may be NULL. */
	const char *username;
	const struct secret *password;

	/* The last reply, which is wiped at the next call. */
	struct buf reply;

	/* The Protocol Version and the Response Payload of the last reply. They point into `reply`.
	 * The payload is absent after a failure. */
	struct ttlv version, payload;

	/* The Result Reason if the last call was refused, and otherwise 0. */
	int64_t reason;

	/* The description of the last failure. */
	struct complaint failure;
};

/* Performs `operation` with the fields in `payload`, and frees that buffer. Returns ERR_REFUSED if
 * the server reports a failure, ERR_MALFORMED for an invalid reply, or the error of the exchange.
 */
enum err remote_call(struct kmip_remote *remote, enum operation_number operation,
                     struct buf *payload);

/* Works like remote_call for the object `id`. `fields` are the payload's further fields, or NULL.
 * A reply about another object gives ERR_MALFORMED. */
enum err remote_call_on(struct kmip_remote *remote, enum operation_number operation, const char *id,
                        const struct buf *fields);

/* Returns true if a call with the result `err` leaves no hope for other calls. */
bool remote_is_lost(enum err err);

/* Sets remote->minor to the highest version that both sides speak. */
enum err remote_negotiate(struct kmip_remote *remote);

/* Wipes and frees the last reply. */
void remote_finish(struct kmip_remote *remote);

struct remote_text {
	char text[400];
};

/* Returns a server's `text` in a form that is safe to print. A long text is cut. */
struct remote_text remote_escape_text(struct bytes text);
