/* KMIP 1.0 to 1.4 over one slot: a request message in, its reply out. The service knows no socket,
 * and stores nothing.
 *
 * While the cluster cannot give an answer that a client may rely on, the service waits for as long
 * as the client's connection lasts. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "common/base/err.h"
#include "common/base/id.h"
#include "tools/keys/interface.h"

#define SERVICE_PREFIX_SIZE 8              /* bytes of a message that give its size */
#define SERVICE_REQUEST_SIZE_MAX (1 << 20) /* bytes */
#define SERVICE_REPLY_SIZE_MAX (8 << 20)   /* bytes; a Locate needs 40 for each object */

struct service;

struct service_settings {
	CK_FUNCTION_LIST *p11; /* initialised for several threads; C_Finalize is the caller's */
	const struct craton_functions *craton; /* not NULL */
	/* read at each login; NULL: $CRATON_PIN, or systemd's credential `pin` */
	const char *pin_file;
	bool closes_keys; /* keys = closed */
};

/* Tries to log in once. ERR_CONFIG if the PIN is missing or wrong. A cluster that does not answer
 * is no error. `settings` outlives the service. */
enum err service_create(const struct service_settings *settings, struct service **out,
                        struct complaint *complaint);
void service_destroy(struct service *service); /* after all its sessions; accepts NULL */

/* The connection of a client. */
struct service_peer {
	/* Returns true after `ms`, which may be 0. Returns false as soon as the connection has
	 * ended or the program stops. */
	bool (*wait)(void *context, int ms);
	void *context;
};

/* The state of one connection, for one thread at a time. NULL without memory. */
struct service_session *service_session_create(struct service *service, struct service_peer peer);
void service_session_destroy(struct service_session *session); /* accepts NULL */

/* The size of the whole request that begins with `prefix`. For a prefix that is not that of a
 * request, or one beyond the limit, it is 0 and `reply` has the refusal; the connection must then
 * be closed. */
size_t service_measure_request(const uint8_t prefix[SERVICE_PREFIX_SIZE], struct buf *reply);
/* Writes the reply into `reply`, which is empty and takes SERVICE_REPLY_SIZE_MAX. Both messages may
 * hold keys. False if the peer has gone or memory has run out: the connection must then be closed
 * without a reply. */
bool service_answer(struct service_session *session, struct bytes request, struct buf *reply);

/* Creates an active AES-256 key with a name, as Create does. ERR_REFUSED; ERR_CLOSED if the peer
 * has stopped waiting. */
enum err service_create_key(struct service_session *session, const char *name,
                            char id[ID_TEXT_SIZE], struct complaint *complaint);
